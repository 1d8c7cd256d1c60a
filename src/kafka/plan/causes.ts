import type { CopyCause } from '../../../placement/model/index.ts';
import { withCordonedRemoved, type Brokers } from '../brokers.ts';
import { rackCount } from '../levels.ts';
import { nameOf, type Sizes } from '../model.ts';
import { copiesOf, type Change, type Cost } from './change.ts';

/** A number of copies, and their total bytes. */
export type Copies = Pick<Cost, 'copies' | 'bytes'>;

/**
 * Splits the copies of a plan by cause. The planner's own split does not do here: a plan may combine several
 * layouts, and only the plan knows whether a removed broker is down.
 *
 * - `repair` replaces a replica on a broker that is down, or raises the factor.
 * - `drain` replaces a replica on a live broker that is removed or cordoned.
 * - `zones` puts a partition on more racks, and `levelling` is any other copy for balance. These two are
 *   optional.
 */
export function splitCopiesByCause(
  changes: readonly Change[],
  brokers: Brokers,
  sizes: Sizes | undefined,
): Record<CopyCause, Copies> {
  const { live, removed, racks } = withCordonedRemoved(brokers);
  const none = (): { copies: number; bytes: number | null } => ({
    copies: 0,
    bytes: sizes === undefined ? null : 0,
  });
  const causes = { repair: none(), drain: none(), zones: none(), levelling: none() };
  for (const change of changes) {
    const { partition, to } = change;
    const made = copiesOf(change);
    if (made === 0) continue;
    const size = sizes?.get(nameOf(partition)) ?? 0;
    const count = (cause: CopyCause, copies: number): void => {
      causes[cause].copies += copies;
      if (causes[cause].bytes !== null) causes[cause].bytes += copies * size;
    };
    const staying = partition.replicas.filter((id) => live.has(id) && !removed.has(id));
    const needed = Math.max(0, to.length - staying.length);
    const drain = Math.min(needed, partition.replicas.filter((id) => removed.has(id) && live.has(id)).length);
    // A required copy can go to a new rack at no extra cost, so only racks gained beyond those count as
    // `zones`.
    const mended = racks.size === 0 ? 0 : rackCount(to, brokers) - rackCount(staying, brokers) - needed;
    const zones = Math.max(0, Math.min(made - needed, mended));
    count('repair', needed - drain);
    count('drain', drain);
    count('zones', zones);
    count('levelling', made - needed - zones);
  }
  return causes;
}
