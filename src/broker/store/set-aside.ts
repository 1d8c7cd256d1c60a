import type { Random } from '../../platform/random.ts';
import { ShardLogs } from '../../client/kit/index.ts';
import { EvenkeelError } from '../../errors.ts';
import type { Disk } from '../../platform/disk/disk.ts';
import { openBrokerDirectory } from './data-directory.ts';
import { parseIdentity } from './identity.ts';
import type { RecordStore } from './record-store.ts';

/**
 * Opens the records in a stopped broker's data directory, runs a task on them, and closes them.
 *
 * @throws `not_found` if the directory is not a broker's, and what a start of the broker throws.
 */
export async function withRecords<T>(
  { disk, path, random }: { readonly disk: Disk; readonly path: string; readonly random: Random },
  task: (records: RecordStore) => Promise<T>,
): Promise<T> {
  const file = `${path}/broker.json`;
  const bytes = await disk.readFile(file);
  if (bytes === null)
    throw new EvenkeelError(
      'not_found',
      `${path} is not the data directory of a broker: it has no broker.json`,
    );
  const { clusterId, broker: id } = parseIdentity(file, bytes);
  const directory = await openBrokerDirectory(disk, path, { random, clusterId, id });
  try {
    return await task(directory.records);
  } finally {
    await directory.close();
  }
}

/**
 * Restores the copies that a stopped broker has set aside, so that a rebuild from an export finds them. A
 * shard whose present copy has records keeps that copy. A copy that was kept for an operator is kept again if
 * no shard takes it.
 *
 * @returns The ids of the shards that got a copy back.
 */
export function undropCopies(disk: Disk, path: string, random: Random): Promise<string[]> {
  return withRecords({ disk, path, random }, async (store) => {
    const records = new ShardLogs(store, store.found);
    const restored: string[] = [];
    for (const shard of new Set(records.dropped.map((log) => log.shard)))
      if (await records.undrop(shard)) restored.push(shard);
    return restored;
  });
}
