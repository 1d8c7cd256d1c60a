import { existsSync } from 'node:fs';
import { join } from 'node:path';

/**
 * Test data that other projects publish. This repository has none of them: `PEER_DATA` names a folder that holds
 * them, and the tests that need one are skipped without it.
 */
const PEER_DATA = process.env['PEER_DATA'];

/** Where the data of one project should be, and whether they are there. */
export function peerData(folder: string): {
  readonly path: string;
  readonly isThere: boolean;
  readonly note: string;
} {
  const path = join(PEER_DATA ?? '', folder);
  const isThere = PEER_DATA !== undefined && existsSync(path);
  return { path, isThere, note: isThere ? '' : ` (skipped: set PEER_DATA to a folder that has ${folder})` };
}
