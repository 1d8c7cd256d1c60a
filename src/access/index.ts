export { mintToken } from './token.ts';
