import type { Assignment } from '../model/index.ts';
import type { Pass } from './pass.ts';

/** A shard's stored size is renewed once the shard has grown by a quarter. */
const MARGIN = 1.25;
const MIB = 2 ** 20;

/** Why the broker's disk cannot take a copy of the shard beside those on their way; `null` if it can, or nobody knows. */
export function lackOfSpace(pass: Pass, { shard, sizeBytes = 0 }: Assignment, to: string): string | null {
  const reported = pass.reports.freeBytes?.get(to) ?? null;
  if (reported === null || !pass.cluster.resourceOf(shard).durable) return null;
  const free = reported - MARGIN * pass.bytesComingTo(to);
  const needed = MARGIN * sizeBytes;
  if (free > needed) return null;
  const need = sizeBytes === 0 ? '' : `, and this one needs ${Math.ceil(needed / MIB)} MiB`;
  return `${to} has ${Math.max(0, Math.floor(free / MIB))} MiB of disk space for new copies${need}`;
}
