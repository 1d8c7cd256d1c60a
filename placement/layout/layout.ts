/**
 * Computes a layout: the leader and the copies that every shard should have.
 *
 * Balancing only the totals is not enough, because brokers with equal totals can still lead 1, 1 and 10
 * shards of one stream. Greedy swaps are not enough either: they get stuck, and they move more than they
 * must. So the layout is an optimisation with a fixed order of goals (`rules/objective.ts`), and is solved as
 * a minimum-cost flow.
 *
 * Example: three brokers lead 1, 1 and 10 shards of a stream.
 *
 * 1. `input/` splits off the services, and turns the rows into arrays.
 *    `rules/admission.ts` decides which shards take part.
 * 2. `rules/targets.ts` computes each broker's share. Here all three should lead 4 shards.
 * 3. `rules/search.ts` solves one flow for the leaders and one for the copies (`flow/`). A leadership above
 *    or below a share costs far more than a move, and a move to a broker that has a copy costs less than a
 *    new copy. So the cheapest flow hands 3 leaderships of the third broker to each of the others, and ends
 *    at 4, 4 and 4.
 * 4. The `STAGES` refine the result without making the counts worse.
 * 5. `report/aims.ts` gives each of the six shards an *aim*. The walk (`../walk/`) then moves the shards
 *    there.
 */
import type { PlacementSnapshot } from '../model/index.ts';
import type { ComputedLayout } from './computed.ts';
import { balanceDisks, sizeConflicts } from './disks/stage.ts';
import { LayoutInput, type LateReports, type LayoutLocks } from './input/input.ts';
import { partsOf } from './input/parts.ts';
import type { Places } from './input/sets.ts';
import { joinLayouts } from './join.ts';
import { balanceLoad } from './load/stage.ts';
import { computePrices } from './price/price.ts';
import { keepToBudget } from './price/stage.ts';
import { listAims, firstLeaders } from './report/aims.ts';
import { cutOffConflict, findZoneConflicts, findRuleConflicts } from './report/conflicts.ts';
import { computeFigures, type FinalPlaces } from './report/figures.ts';
import { PartReasons } from './report/reasons.ts';
import { listUnmet } from './report/unmet.ts';
import { makesCopies, snapshotWithoutAbsence, withAbsence } from './rules/absence.ts';
import { admit, type AdmissionResult } from './rules/admission.ts';
import { fitsInTheEnd, misplacedAboveCaps } from './rules/caps.ts';
import { touchedShards } from './rules/classes.ts';
import { fitLeaders } from './rules/hand-overs.ts';
import { improves, measureObjective, measureStreams } from './rules/objective.ts';
import { evenPairs, spreadNewShards } from './rules/pairs.ts';
import { search, shouldRegain } from './rules/search.ts';
import { memoized, regaining, computeTargets } from './rules/targets.ts';
import { wholeSets } from './rules/whole-sets.ts';
import type { Stage, Staged } from './stage.ts';

/** The stages that refine the result of the search by count, in the order in which they run. */
const STAGES: readonly Stage[] = [evenPairs, balanceDisks, keepToBudget, fitLeaders, balanceLoad];

/**
 * Decides where every shard should be. The function is pure: the same rows give the same layout on every
 * machine, in whatever order they come.
 *
 * @param snapshot The cluster's rows and the cluster time.
 * @param reports Brokers and leaders that are late; none by default. They are not made leaders at once.
 * @param locks What may not change; nothing by default.
 * @returns An aim for each shard that must change, the moves that this takes, and what cannot be met.
 */
export function layout(
  snapshot: PlacementSnapshot,
  reports?: LateReports,
  locks?: LayoutLocks,
): ComputedLayout {
  const parts = partsOf(snapshot);
  const made = parts.map((part) => {
    const input = new LayoutInput(part, reports, locks);
    return computeLayout(admit(input, { reserves: true })) ?? computeLayout(admit(input))!;
  });
  return made.length === 1 ? made[0]! : joinLayouts(parts, made);
}

/**
 * Computes the layout for the admitted shards. Returns `null` if the reserved shards do not fit after all,
 * because they must not take capacity from shards that exist.
 */
function computeLayout(
  { admitted, waits }: AdmissionResult,
  targets = computeTargets(admitted),
): ComputedLayout | null {
  const before = measureObjective(admitted, targets, admitted);
  let start = withAbsence(admitted, targets);
  // While a broker is absent, copies for balance are skipped, but that must not stall a join. A second layout
  // without the absence, and without the reports of lateness, shows whether copies are due anyway. No broker
  // is absent in that layout, so the recursion ends there.
  const allPresent = snapshotWithoutAbsence(start, before);
  if (allPresent !== null && makesCopies(start, layout(allPresent).aims))
    start = start.with({ skipBalancingCopies: undefined });
  start.effort.renew();
  const found = search(start, targets);
  const regained = shouldRegain(found, targets) ? regaining(admitted, targets) : null;
  // If no shard lacks a zone today, a second search would solve the same problem.
  if (regained?.mayDouble.some((most, s) => most !== targets.mayDouble[s]))
    return computeLayout({ admitted, waits }, regained);
  const { cluster, places, proofs } = found;
  if (cluster.reserved.size > 0 && !fitsInTheEnd(cluster, targets, places)) return null;
  spreadNewShards(cluster, targets, places);
  const whole = { leader: places.leader, copies: wholeSets(cluster, targets, places) };
  if (cluster.reserved.size > 0 && misplacedAboveCaps(cluster, whole.copies).some((count) => count > 0))
    return null;
  const measured = memoized((own: Places) =>
    own === cluster ? before : measureObjective(cluster, targets, own),
  );
  const returns = [...cluster.preferredLeaders].some(
    ([s, b]) => whole.leader[s] === b && cluster.leader[s] !== b,
  );
  // The new places are used only if they improve the objective, or bring a leadership home. Nothing moves for
  // a mere tie-break.
  const isWorthIt = returns || improves(targets, measured(whole), before);
  const counted: Staged = isWorthIt
    ? { places: whole, proofs }
    : { places: cluster, proofs: { ...proofs, leadersFit: true } };
  const staged = STAGES.reduce((given, stage) => stage(cluster, targets, given), counted);
  const { places: chosen, load, deferred } = staged;
  const end: FinalPlaces = {
    leader: chosen.leader,
    copies: chosen.copies,
    firstLeader: firstLeaders(cluster, targets, chosen),
    touched: touchedShards(cluster, targets, chosen),
    objective: measured(chosen),
  };
  const aims = listAims(cluster, targets, end, load?.handedOver);
  const objectiveOfStreams = measureStreams(cluster, targets, chosen);
  return {
    aims,
    awayFromHome: [...cluster.preferredLeaders.keys()].map((s) => cluster.shards.key(s)),
    absent: cluster.absent.map((b) => cluster.brokers.id(b)),
    reasons: new PartReasons(cluster, targets),
    ...computeFigures(cluster, targets, end, staged.proofs),
    ...computePrices(cluster, targets, end),
    ...(deferred && { deferred }),
    objective: { before, after: end.objective },
    ...(objectiveOfStreams && { objectiveOfStreams }),
    ...(load && { load: load.ratios }),
    unspread: listUnmet(cluster, targets, end, waits),
    waiting: waits.waiting,
    unplaceable: waits.unplaceable,
    conflicts: [
      ...findZoneConflicts(cluster, targets),
      ...findRuleConflicts(cluster, targets, end, waits),
      ...(load?.conflicts ?? []),
      ...sizeConflicts(cluster, targets, end),
      ...(cluster.effort.isCutOff ? [cutOffConflict(aims.length > 0)] : []),
    ],
    skipBalancingCopies: cluster.skipBalancingCopies,
    expiresAtMs: cluster.expiresAtMs === Infinity ? null : cluster.expiresAtMs,
  };
}
