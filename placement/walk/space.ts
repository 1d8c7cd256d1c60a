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
 * Whether the shard's leader is to hand over only because its disk is full, although the copies with room are too few for
 * `minInSync`. Under another leader, appends would soon hang until the full copies have left the in-sync set. A full
 * leader refuses them at once, and all copies stay in sync.
 */
export function needsItsFullLeader(pass: Pass, { shard, leader, inSync }: Assignment): boolean {
  const broker = pass.cluster.brokers.get(leader);
  if (broker?.disk !== 'slow' || broker.drain || broker.maintenance !== undefined) return false;
  const { minInSync = 1 } = pass.cluster.resourceOf(shard);
  return mayBeFull(pass, leader) && inSync.filter((id) => !mayBeFull(pass, id)).length < minInSync;
}

/** A new Raft leader cannot tell a full disk from a slow one until it gets the broker's heartbeat. */
function mayBeFull({ cluster, reports }: Pass, id: string): boolean {
  if (reports.freeBytes?.get(id) === null) return cluster.brokers.get(id)?.disk === 'slow';
  return reports.fullDisks?.has(id) === true;
}
