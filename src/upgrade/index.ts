export { upgradeNodeDirectory } from './3a7cf9e/node-directory.ts';
