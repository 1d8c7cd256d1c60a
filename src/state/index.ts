export { ClusterState } from './cluster-state.ts';
export { asMap, asString, Fields, Malformed } from './read/fields.ts';
export { createRowReader } from './read/table.ts';
export { hashRow } from './hash/hash.ts';
export { countBytes } from './hash/row-encoder.ts';
export { EMPTY_HEADER, strandedOf } from './header.ts';
export {
  GROUP_EVENTS,
  HISTORY_EVENTS,
  historyEventFields,
  type HistoryEvent,
  type HistoryRow,
  type Phrase,
} from './tables/history-row.ts';
export { atOnce } from './snapshot/sequence-reader.ts';
export { assignmentWithId, resourceWithId, shardIdOf } from './tables/resource-ids.ts';
export { errorOf, readResult } from './read/result.ts';
export { canonicalValue, hashAssignment } from './hash/rows.ts';
export { MAX_SESSION_BYTES, MAX_SESSIONS, SESSION_WINDOW } from './tables/sessions.ts';
export { decodeInSteps, decodeSnapshot, encodeSnapshot } from './snapshot/snapshot.ts';
export { ShardMap, type ShardRows } from './tables/shard-map.ts';
export { inShardOrder } from './tables/shard-order.ts';
export { captureRows, encodeRows, snapshotParts, type Captured } from './snapshot/parts.ts';
export { IMPORT_EXPIRY_MS, MAX_STAGED_IMPORTS, type ImportPart } from './tables/staged-imports.ts';
export { isOnlyMeasured } from './measured.ts';
export { storeOf } from './store-of.ts';
export { tokenFields, type TokenRow } from './tables/tokens.ts';
export * from './types.ts';
export { liveView } from './view/live-view.ts';
export { discontinuity, positionAt } from './stamp.ts';
export { hasUnparkedCopy, rowsWithCopyOn } from './view/broker-rows.ts';
export { FOUND, RESTORED, UNPLACED, waitsForDisks } from './waiting.ts';
export { hasClockEpochs, hasNarrowEpochs } from './epochs.ts';
