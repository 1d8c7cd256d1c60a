import type { Snapshot } from '../model/index.ts';
import { admit, reserve } from './admission.ts';
import { aimsOf, firstLeaders } from './aims.ts';
import { fitsInTheEnd } from './caps.ts';
import { Cluster, type LateReports } from './cluster.ts';
import { conflictsOf } from './conflicts.ts';
import { figuresOf } from './figures.ts';
import { awaitedBrokers, wholeSets } from './leaving.ts';
import { compareObjectives, objectiveOf } from './objective.ts';
import { optimum } from './optimum.ts';
import { evenPairs } from './pairs.ts';
import { targetsOf } from './targets.ts';
import type { Layout } from './types.ts';
import { listUnmet } from './unmet.ts';

/**
 * Decides where every shard should be. The function is pure: the same rows give the same layout on every
 * machine, in whatever order they come. It reads no earlier layout.
 *
 * @param snapshot The cluster's rows and the cluster time.
 * @param reports Brokers and leaders that are late; none by default. They are not made leaders at once.
 * @returns An aim for each shard that must change, the moves that this takes, and what cannot be met.
 */
export function layout(snapshot: Snapshot, reports?: LateReports): Layout {
  const cluster = new Cluster(snapshot, reports);
  reserve(cluster, admit(cluster));
  const made = layoutOf(cluster);
  if (made !== null) return made;
  const unreserved = new Cluster(snapshot, reports);
  admit(unreserved);
  return layoutOf(unreserved)!;
}

/** `null` if the reserved shards do not fit after all. They must not take capacity from shards that exist. */
function layoutOf(cluster: Cluster): Layout | null {
  const awaited = awaitedBrokers(cluster);
  const targets = targetsOf(cluster);
  const before = objectiveOf(cluster, targets, cluster);
  const planned = optimum(cluster, targets);
  if (cluster.reserved.size > 0 && !fitsInTheEnd(cluster, targets, planned)) return null;
  evenPairs(cluster, targets, planned);
  const whole = { leader: planned.leader, copies: wholeSets(cluster, targets, planned, awaited) };
  const reached = objectiveOf(cluster, targets, whole);
  // Nothing moves for the sake of parts 8 to 11 alone.
  const [{ leader, copies }, after] =
    compareObjectives(reached, before) < 0 ? [whole, reached] : [cluster, before];
  const outcome = {
    leader,
    copies,
    firstLeader: firstLeaders(cluster, { leader, copies }),
    objective: after,
  };
  return {
    aims: aimsOf(cluster, targets, outcome),
    ...figuresOf(cluster, targets, outcome),
    objective: { before, after },
    unspread: listUnmet(cluster, targets, outcome, awaited),
    waiting: cluster.waiting,
    unplaceable: cluster.unplaceable,
    conflicts: conflictsOf(cluster, targets),
    expiresAtMs: cluster.expiresAtMs === Infinity ? null : cluster.expiresAtMs,
  };
}
