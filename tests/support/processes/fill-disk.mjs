// Preloaded into a process (NODE_OPTIONS=--import). While the file that TEST_FULL names exists, its disk reports a
// mebibyte of free space, as if another program had taken the rest.
import { existsSync, promises } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';

const { statfs } = promises;
promises.statfs = async (path) => {
  const found = await statfs(path);
  return existsSync(process.env.TEST_FULL) ? Object.assign(found, { bavail: 2 ** 20 / found.bsize }) : found;
};
syncBuiltinESMExports();
