export { ClusterState } from './cluster-state.ts';
export { asMap, asString, Fields, Malformed } from './fields.ts';
export { readerOf } from './read-table.ts';
export { hashRow } from './hash.ts';
export {
  GROUP_EVENTS,
  HISTORY_EVENTS,
  historyEventFields,
  type HistoryEvent,
  type HistoryRow,
  type Phrase,
} from './history-row.ts';
export { atOnce } from './sequence-reader.ts';
export { assignmentWithId, resourceWithId, shardIdOf } from './resource-ids.ts';
export { errorOf, readResult } from './result.ts';
export { canonicalValue } from './rows.ts';
export { MAX_SESSION_BYTES, MAX_SESSIONS, SESSION_WINDOW } from './sessions.ts';
export { decodeInSteps, decodeSnapshot, encodeSnapshot } from './snapshot.ts';
export { ShardMap, type ShardRows } from './shard-map.ts';
export { inShardOrder } from './shard-order.ts';
export { snapshotParts } from './snapshot-parts.ts';
export {
  IMPORT_EXPIRY_MS,
  MAX_STAGED_IMPORTS,
  type ImportPart,
  type StagedImport,
} from './staged-imports.ts';
export { storeOf } from './store-of.ts';
export { tokenFields, type TokenRow } from './tokens.ts';
export * from './types.ts';
export { discontinuity, positionAt, STAMP_PATTERN } from './stamp.ts';
