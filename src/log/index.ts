export { damageError } from './damage.ts';
export {
  loadIdentity,
  openDataDirectory,
  voidIfOld,
  type DataDirectory,
  type UpgradeParts,
} from './data-directory.ts';
export { inspectDataDirectory, type MemberContent } from './inspect.ts';
export { chunkKey, ENTRIES_END, entryKey, HARD_STATE_KEY, SNAPSHOT_KEY } from './keys.ts';
export { missingFrom } from './mark.ts';
export {
  decodeEntry,
  decodeHardState,
  encodeChunk,
  encodeEntry,
  encodeSnapshotRecord,
  type StoredEntry,
} from './records.ts';
