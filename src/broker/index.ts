export {
  COPY_PATH,
  DATA_ADDRESS,
  DATA_PATH,
  DATA_SUBPROTOCOL,
  MAX_DATA_FRAME_BYTES,
} from '../client/kit/index.ts';
export { ReferenceBroker, type ReferenceBrokerOptions } from './broker.ts';
export { openBrokerDirectory } from './store/data-directory.ts';
export { inspectBrokerDirectory, type BrokerContent } from './store/inspect.ts';
export { recordKey } from './store/record-codec.ts';
export type { DroppedLog, RecordStore } from './store/record-store.ts';
export { undropCopies, withRecords } from './store/set-aside.ts';
