import type { PlacementSnapshot } from '../model/index.ts';
import { admit, reserve } from './rules/admission.ts';
import { aimsOf, firstLeaders } from './report/aims.ts';
import { fitsInTheEnd } from './rules/caps.ts';
import { LayoutInput, type LateReports, type LayoutLocks } from './input/input.ts';
import { conflictsOf, ruleConflictsOf } from './report/conflicts.ts';
import { figuresOf } from './report/figures.ts';
import { wholeSets } from './rules/whole-sets.ts';
import { besideMisplaced, misplacedAboveCaps } from './rules/misplaced.ts';
import { compareObjectives, objectiveOf } from './rules/objective.ts';
import { evenPairs } from './rules/pairs.ts';
import { Reasons } from './report/reasons.ts';
import { spareCopies } from './rules/absence.ts';
import { targetsOf } from './rules/targets.ts';
import type { ComputedLayout } from './types.ts';
import { listUnmet } from './report/unmet.ts';

/**
 * Decides where every shard should be. The function is pure: the same rows give the same layout on every
 * machine, in whatever order they come. Of the layout that stands it reads only whether that spares copies.
 *
 * @param snapshot The cluster's rows and the cluster time.
 * @param reports Brokers and leaders that are late; none by default. They are not made leaders at once.
 * @param options What may not change; nothing by default.
 * @returns An aim for each shard that must change, the moves that this takes, and what cannot be met.
 */
export function layout(
  snapshot: PlacementSnapshot,
  reports?: LateReports,
  options?: LayoutLocks,
): ComputedLayout {
  const cluster = new LayoutInput(snapshot, reports, options);
  reserve(cluster, admit(cluster));
  const made = layoutOf(cluster);
  if (made !== null) return made;
  const unreserved = new LayoutInput(snapshot, reports, options);
  admit(unreserved);
  return layoutOf(unreserved)!;
}

/** `null` if the reserved shards do not fit after all. They must not take capacity from shards that exist. */
function layoutOf(cluster: LayoutInput): ComputedLayout | null {
  const targets = targetsOf(cluster);
  const before = objectiveOf(cluster, targets, cluster);
  spareCopies(cluster, targets, layout);
  const planned = besideMisplaced(cluster, targets);
  if (cluster.reserved.size > 0 && !fitsInTheEnd(cluster, targets, planned)) return null;
  evenPairs(cluster, targets, planned);
  const whole = { leader: planned.leader, copies: wholeSets(cluster, targets, planned) };
  if (cluster.reserved.size > 0 && misplacedAboveCaps(cluster, whole.copies).some((count) => count > 0))
    return null;
  const reached = objectiveOf(cluster, targets, whole);
  const comesHome = [...cluster.homes].some(([s, b]) => whole.leader[s] === b && cluster.leader[s] !== b);
  // Nothing else moves for the sake of parts 8 to 11 alone.
  const [{ leader, copies }, after] =
    comesHome || compareObjectives(reached, before) < 0 ? [whole, reached] : [cluster, before];
  const outcome = {
    leader,
    copies,
    firstLeader: firstLeaders(cluster, { leader, copies }),
    objective: after,
  };
  return {
    aims: aimsOf(cluster, targets, outcome),
    awayFromHome: [...cluster.homes.keys()].map((s) => cluster.shards.key(s)),
    resting: cluster.resting.map((b) => cluster.brokers.id(b)),
    reasons: new Reasons(cluster, targets),
    ...figuresOf(cluster, targets, outcome),
    objective: { before, after },
    unspread: listUnmet(cluster, targets, outcome),
    waiting: cluster.waiting,
    unplaceable: cluster.unplaceable,
    conflicts: [...conflictsOf(cluster, targets), ...ruleConflictsOf(cluster, targets, outcome)],
    sparesCopies: cluster.sparesCopies,
    expiresAtMs: cluster.expiresAtMs === Infinity ? null : cluster.expiresAtMs,
  };
}
