export { continues, readDescent, isRestoredFrom, type Descent } from './descent.ts';
export { checkedParts, decodeBackup, decodeKnownPart, type Backup } from './file.ts';
export { recoverDirectory, restoreDirectory } from './new-group.ts';
export { serveBackups } from './serve.ts';
export { backupOfDirectory, type Place } from './stopped-node.ts';
