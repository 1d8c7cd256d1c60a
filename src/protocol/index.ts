export { shardOfKey } from './jump-hash.ts';
export * from './messages.ts';
export * from './limits.ts';
export * from './admin.ts';
export { shareAddress } from './shared-address.ts';
// Only the types, so that a client does not load zod.
export type * from './heartbeat.ts';
export type * from './requests.ts';
export { deadlineFor, DEFAULT_FAILOVER_MS } from './failover.ts';
export { linkLines, shardLinkLines } from './link-text.ts';
export { FOLLOW_NODES_HEADERS, GROUP_PATH, type NodeList } from './nodes.ts';
export { TypicalTime } from './typical-time.ts';
