/** The public interface for programs that embed a node or read its errors. */
export { EvenkeelError, ERRORS, type ErrorCode } from './errors.ts';
export { readServeConfig, type ServeConfig } from './config.ts';
export { startNode, type NodeOptions, type RunningNode } from './server.ts';
export { createSystemClock } from './platform/clock.ts';
export { createSystemRandom } from './platform/random.ts';
export { createWebSocketNet } from './platform/net/websocket-net.ts';
export { createLevelDisk } from './platform/disk/leveldb-disk.ts';
export { createLogger, type Logger } from './platform/logging/logger.ts';
export { VERSION } from './version.ts';
