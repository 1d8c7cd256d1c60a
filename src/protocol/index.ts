export { MAX_RPC_MESSAGE_BYTES } from './admin.ts';
export { shardOfKey } from './jump-hash.ts';
export * from './messages.ts';
export * from './roles.ts';
