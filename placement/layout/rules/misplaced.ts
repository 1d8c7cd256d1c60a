import { IDLE, type LayoutInput } from '../input/input.ts';
import { wholeSets } from './whole-sets.ts';
import type { Places } from './objective.ts';
import { optimum } from './search.ts';
import type { Sets } from '../input/sets.ts';
import type { Targets } from './targets.ts';

/** A copy that breaks a constraint and has nowhere to go takes capacity, but no seat of the flow. Its broker gets fewer. */
export function besideMisplaced(
  cluster: LayoutInput,
  targets: Targets,
  taken = cluster.brokers.counts(),
): Places {
  const less = (most: Int32Array): Int32Array => most.map((count, b) => Math.max(0, count - taken[b]!));
  const planned = optimum(cluster, { ...targets, cap: less(targets.cap), wall: less(targets.wall) });
  if (cluster.pools.every(({ excluded }) => excluded.length === 0)) return planned;
  const stuck = misplacedAboveCaps(cluster, wholeSets(cluster, targets, planned));
  if (stuck.every((count, b) => count <= taken[b]!)) return planned;
  return besideMisplaced(
    cluster,
    targets,
    stuck.map((count, b) => Math.max(count, taken[b]!)),
  );
}

/** By broker that is above its cap: its copies that break a constraint. */
export function misplacedAboveCaps(cluster: LayoutInput, sets: Sets): Int32Array {
  const { brokers, state } = cluster;
  const [total, misplaced] = [sets.tally(brokers.counts()), brokers.counts()];
  const over = brokers.liveList.filter((b) => total[b]! > brokers.cap[b]!);
  state.forEach((own, s) => {
    for (const b of over)
      if (own !== IDLE && cluster.pool(s).live[b] === 0 && sets.has(s, b)) misplaced[b]!++;
  });
  return misplaced;
}
