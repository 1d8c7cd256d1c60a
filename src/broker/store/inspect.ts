import type { LogPosition } from '../../../placement/model/index.ts';
import type { Random } from '../../platform/random.ts';
import type { Disk } from '../../platform/disk/disk.ts';
import { openBrokerDirectory } from './data-directory.ts';
import { epochBefore } from '../../client/kit/index.ts';
import type { DroppedLog } from './record-store.ts';
import { parseIdentity, type IdentityRecord } from './identity.ts';

/** The contents of a broker's data directory that has passed its checks. */
export interface BrokerContent {
  readonly shards: number;
  readonly records: number;
  readonly storeId: string;
  readonly starts: number;
  readonly lineage: number | null;
  /** Where each log with records ends. A rebuild from an export compares them. */
  readonly logs: readonly (LogPosition & { readonly shard: string; readonly resourceRevision: number })[];
  /** The copies that the cluster has taken away, and that the broker has not deleted yet. */
  readonly dropped: readonly DroppedLog[];
  /** Set if an earlier release wrote the directory, and the next start will migrate it. */
  readonly migrates?: true;
}

/** A broker's data directory whose identity was read, and a function that checks all the rest. */
export interface BrokerInspection {
  readonly identity: IdentityRecord;
  /** @throws EvenkeelError like a start of the broker on this directory */
  check(): Promise<BrokerContent>;
}

/**
 * Prepares to read everything in a broker's data directory, as a broker without a checkpoint does when it starts.
 *
 * @param disk - a disk that drops the changes of a start.
 * @returns null if the directory is not a broker's.
 * @throws `corrupt` or `newer_format` if its identity cannot be read.
 */
export async function inspectBrokerDirectory(
  disk: Disk,
  path: string,
  random: Random,
): Promise<BrokerInspection | null> {
  const file = `${path}/broker.json`;
  const bytes = await disk.readFile(file);
  if (bytes === null) return null;
  const identity = parseIdentity(file, bytes);
  return {
    identity,
    async check() {
      const { clusterId, broker: id, storeId, starts, lineage = null } = identity;
      const directory = await openBrokerDirectory(disk, path, { random, clusterId, id });
      try {
        const { found, dropped } = directory.records;
        const logs = found
          .filter(({ start, end }) => end > start)
          .map(({ shard, resourceRevision, epochs, start, end }) => ({
            shard,
            resourceRevision,
            lastEpoch: epochBefore(epochs, end),
            ...(start > 0 && { start }),
            end,
          }));
        const records = logs.reduce((sum, { start = 0, end }) => sum + end - start, 0);
        return {
          shards: found.length,
          records,
          storeId,
          starts,
          lineage,
          logs,
          dropped,
          ...(identity.isOld && { migrates: true }),
        };
      } finally {
        await directory.close();
      }
    },
  };
}
