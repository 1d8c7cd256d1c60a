// Opens what earlier releases have stored. The folder `3a7cf9e` is named after the commit of release 0.0.0.
export { upgradeNodeDirectory } from './3a7cf9e/node-directory.ts';
