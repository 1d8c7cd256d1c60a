import type { Random } from '../../platform/random.ts';
import { ShardLogs } from '../../client/kit/index.ts';
import { EvenkeelError } from '../../errors.ts';
import type { Disk } from '../../platform/disk/disk.ts';
import { openBrokerDirectory } from './data-directory.ts';
import { parseIdentity } from './identity.ts';

/**
 * Takes the copies that a stopped broker has set aside back into use, so that a recovery finds them. A shard whose
 * present copy has records keeps that copy.
 *
 * @returns the ids of the shards that got a copy back.
 * @throws `not_found` if the directory is not a broker's, and what a start of the broker throws.
 */
export async function undropCopies(disk: Disk, path: string, random: Random): Promise<string[]> {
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
    const records = new ShardLogs(directory.records, directory.records.found);
    const restored: string[] = [];
    for (const shard of new Set(records.dropped.map((log) => log.shard)))
      if (await records.undrop(shard)) restored.push(shard);
    return restored;
  } finally {
    await directory.close();
  }
}
