// The parts of the kit that the reference broker and its storage use, beyond the public `evenkeel/client`.
export { COPY_PATH } from './copy/protocol.ts';
export { DATA_ADDRESS, DATA_PATH, DATA_SUBPROTOCOL, MAX_DATA_FRAME_BYTES } from './data-api.ts';
export type { BrokerLog } from '../replica/log.ts';
export type { OpenedShard, ReplicatedBrokerOptions } from './broker-options.ts';
export { ownerProblem } from './port/certificates.ts';
export { DATA_TLS_ADDRESS } from './port/data-access.ts';
export { ReplicatedBroker } from './replicated-broker.ts';
export { epochBefore, epochsBelow, epochsFrom, epochsWith } from './storage/epochs.ts';
export { checkOwner, newIdentity, type Identity, type StoreOwner } from '../replica/identity.ts';
export type { StoredPosition } from '../replica/seen.ts';
export { ShardLogs } from './storage/shard-logs.ts';
export type {
  BrokerStorage,
  DiskSpace,
  EpochStarts,
  FoundLog,
  LogId,
  LogStorage,
  NoteName,
  RunningCheck,
  StoredRecord,
} from './storage/storage.ts';
export { SerialQueue } from '../replica/serial-queue.ts';
