export { shardOfKey } from './jump-hash.ts';
export * from './messages.ts';
export * from './admin.ts';
export { shareAddress } from './shared-address.ts';
export * from './request-counts.ts';
export * from './keys.ts';
export * from './links.ts';
export { deadlineFor, DEFAULT_FAILOVER_MS } from './failover.ts';
export { linkLines, shardLinkLines } from './link-text.ts';
