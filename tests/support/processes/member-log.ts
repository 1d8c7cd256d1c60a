import { cp, mkdtemp } from 'node:fs/promises';
import { join } from 'node:path';
import type { Entry, StoredState } from '../../../raft/index.ts';
import { createLevelDisk } from '../../../src/platform/disk/leveldb-disk.ts';
import { openDataDirectory } from '../../../src/log/index.ts';
import { createSystemRandom } from '../../../src/platform/random.ts';
import type { Cluster } from './cluster.ts';

/**
 * Reads the log of a stopped member from its disk. It is complete, because no test writes enough for a
 * snapshot.
 */
export async function memberLog(cluster: Cluster, member: string): Promise<readonly Entry[]> {
  const { snapshot, entries } = await memberDisk(cluster, member);
  if (snapshot !== null) throw new Error(`${member} has a snapshot: its log begins after it`);
  return entries;
}

/** Reads what a member has on its disk. That can fail while it writes. */
export async function memberDisk(cluster: Cluster, member: string): Promise<StoredState> {
  const directory = await mkdtemp(join(cluster.directory, `${member}-copy-`));
  await cp(join(cluster.directory, member), directory, { recursive: true });
  const opened = await openDataDirectory({
    disk: createLevelDisk(),
    random: createSystemRandom(),
    directory,
    clusterId: cluster.clusterId,
    memberId: member,
  });
  const state = await opened.storage.load();
  await opened.storage.close();
  return state;
}
