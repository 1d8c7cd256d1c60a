export { continues, readDescent, isRestoredFrom, type Descent } from './descent.ts';
export { checkedParts, decodeBackup, type Backup } from './file.ts';
export { recoverDirectory, restoreDirectory } from './new-group.ts';
export { serveBackups } from './serve.ts';
export { backupOfDirectory, replayStorage, type Place } from './stopped-node.ts';
