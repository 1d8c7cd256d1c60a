import type { Assignment } from '../model/index.ts';
import type { Pass } from './pass.ts';

/**
 * The factor by which a shard may be larger than its stored size. The stored size is updated only once the
 * shard has grown by a quarter.
 */
const MARGIN = 1.25;
const MIB = 2 ** 20;

/**
 * Returns why the broker's disk cannot take a copy of the shard beside the copies that are on their way
 * there. Returns `null` if the copy fits, or if the free space is unknown.
 */
export function lackOfSpace(pass: Pass, { shard, sizeBytes = 0 }: Assignment, to: string): string | null {
  const reported = pass.reports.freeBytes?.get(to) ?? null;
  if (reported === null || !pass.cluster.resourceOf(shard).durable) return null;
  const free = reported - MARGIN * pass.bytesComingTo(to);
  const needed = MARGIN * sizeBytes;
  if (free > needed) return null;
  const need = sizeBytes === 0 ? '' : `, and this one needs ${Math.ceil(needed / MIB)} MiB`;
  return `${to} has ${Math.max(0, Math.floor(free / MIB))} MiB of disk space for new copies${need}`;
}

/**
 * Whether the shard's leader is to hand over only because its disk is full, although `minInSync` needs its copy. No other
 * leader could take appends either. They would hang there until the full copy has left the in-sync set, whereas a full
 * leader refuses them at once.
 */
export function needsItsFullLeader(
  { cluster, reports }: Pass,
  { shard, leader, inSync }: Assignment,
): boolean {
  const broker = cluster.brokers.get(leader);
  if (broker?.disk !== 'slow' || broker.drain || broker.maintenance !== undefined) return false;
  // The space is `null` until a new Raft leader gets a heartbeat, and `undefined` if the broker reports none.
  const freeBytes = reports.freeBytes?.get(leader);
  const mayBeFull = freeBytes !== undefined && (freeBytes ?? 0) <= 0;
  const { minInSync = 1 } = cluster.resourceOf(shard);
  return mayBeFull && minInSync > 1 && inSync.length <= minInSync;
}
