export type { Clock, Random, Timer } from './clock.ts';
export {
  decodeConfiguration,
  encodeConfiguration,
  newGroup,
  NO_MEMBERS,
  type ConfigurationChange,
} from './core/configuration.ts';
export { RaftError, RaftInvariantError, type RaftErrorCode } from './errors.ts';
export { DEFAULT_LIMITS, checkedLimits, type RaftLimits } from './limits.ts';
export { MemoryStorage } from './memory-storage.ts';
export { RaftNode, type RaftNodeOptions } from './node/node.ts';
export { isQuorum } from './core/quorum.ts';
export type { Applied } from './node/proposals.ts';
export type { RestoreSteps, StateMachine } from './state-machine.ts';
export type { ProgressState, ProgressStatus, RaftState, RaftStatus } from './status.ts';
export { isSameSnapshot } from './snapshot-data.ts';
export type { RaftStorage, SnapshotWriter, StorageWrite, StoredState } from './storage.ts';
export type { Transport, TransportHandler } from './transport.ts';
export type {
  Configuration,
  Entry,
  EntryKind,
  HardState,
  MemberId,
  MemberRecord,
  Message,
  Role,
  Snapshot,
  SnapshotMeta,
} from './types.ts';
