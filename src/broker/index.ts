export { ReferenceBroker, type BrokerLog, type ReferenceBrokerOptions } from './broker.ts';
export { openBrokerDirectory } from './store/data-directory.ts';
export { inspectBrokerDirectory, type BrokerContent } from './store/inspect.ts';
export { COPY_PATH } from './copy/protocol.ts';
export { DATA_ADDRESS, DATA_PATH, DATA_SUBPROTOCOL, MAX_DATA_FRAME_BYTES } from './data-api.ts';
export { undropCopies } from './store/undrop.ts';
