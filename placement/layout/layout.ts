import type { Cost, Findings, LayoutHeader, Objective, PlacementSnapshot } from '../model/index.ts';
import { levelDisks, sizeConflicts } from './disks/stage.ts';
import { LayoutInput, type LateReports, type LayoutLocks } from './input/input.ts';
import type { Places } from './input/sets.ts';
import type { LoadRatios } from './load/findings.ts';
import { levelLoad } from './load/stage.ts';
import { pricesOf, type Prices } from './price/price.ts';
import { keepToBudget } from './price/stage.ts';
import { aimsOf, firstLeaders, type ShardAim } from './report/aims.ts';
import { conflictsOf, ruleConflictsOf } from './report/conflicts.ts';
import { figuresOf, type FinalPlaces, type LayoutFigures } from './report/figures.ts';
import { Reasons } from './report/reasons.ts';
import { listUnmet } from './report/unmet.ts';
import { makesCopies, snapshotWithoutAbsence, withAbsence } from './rules/absence.ts';
import { admit, type AdmissionResult } from './rules/admission.ts';
import { fitsInTheEnd, misplacedAboveCaps } from './rules/caps.ts';
import { touchedShards } from './rules/classes.ts';
import { fitLeaders } from './rules/hand-overs.ts';
import { improves, objectiveOf } from './rules/objective.ts';
import { evenPairs, spreadNewShards } from './rules/pairs.ts';
import { search, shouldRegain } from './rules/search.ts';
import { memoized, regaining, targetsOf } from './rules/targets.ts';
import { wholeSets } from './rules/whole-sets.ts';
import type { Stage, Staged } from './stage.ts';

/** What follows the search by count, in order. */
const STAGES: readonly Stage[] = [evenPairs, levelDisks, keepToBudget, fitLeaders, levelLoad];

/** Where every shard should be. */
export interface ComputedLayout extends Findings, LayoutFigures, Prices {
  /** By resource, then by shard number. A shard without an aim stays as it is after its move in flight. */
  readonly aims: readonly ShardAim[];
  /** The shards that have a `home`. */
  readonly awayFromHome: readonly string[];
  /** The brokers whose leaderships are away for a while. */
  readonly absent: readonly string[];
  readonly reasons: Reasons;
  readonly objective: { readonly before: Objective; readonly after: Objective };
  /** Absent unless the policy has a `loadTolerance` and some shard has a load. */
  readonly load?: LoadRatios;
  /** What `copyBudget` or `copyBudgetBytes` leaves for later layouts, if anything. */
  readonly deferred?: Cost;
  readonly skipBalancingCopies: LayoutHeader['sparesCopies'];
  /**
   * The cluster time (ms) at which time alone asks for a new layout: re-replication is due, a failure stops
   * counting, or a new cluster stops waiting for brokers. `null`: never.
   */
  readonly expiresAtMs: number | null;
}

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
  const input = new LayoutInput(snapshot, reports, locks);
  return layoutOf(admit(input, { reserves: true })) ?? layoutOf(admit(input))!;
}

/** `null` if the reserved shards do not fit after all. They must not take capacity from shards that exist. */
function layoutOf(
  { admitted, waits }: AdmissionResult,
  targets = targetsOf(admitted),
): ComputedLayout | null {
  const before = objectiveOf(admitted, targets, admitted);
  let start = withAbsence(admitted, targets);
  // An absence must not stall a join, which a second layout detects. Nobody is absent in that one, so it needs no third.
  const allPresent = snapshotWithoutAbsence(start, before);
  if (allPresent !== null && makesCopies(start, layout(allPresent).aims))
    start = start.with({ skipBalancingCopies: undefined });
  const found = search(start, targets);
  if (shouldRegain(found, targets)) return layoutOf({ admitted, waits }, regaining(admitted, targets));
  const { cluster, places, proofs } = found;
  if (cluster.reserved.size > 0 && !fitsInTheEnd(cluster, targets, places)) return null;
  spreadNewShards(cluster, targets, places);
  const whole = { leader: places.leader, copies: wholeSets(cluster, targets, places) };
  if (cluster.reserved.size > 0 && misplacedAboveCaps(cluster, whole.copies).some((count) => count > 0))
    return null;
  const measured = memoized((own: Places) => (own === cluster ? before : objectiveOf(cluster, targets, own)));
  const returns = [...cluster.preferredLeaders].some(
    ([s, b]) => whole.leader[s] === b && cluster.leader[s] !== b,
  );
  // Nothing else moves for the sake of a tie-break.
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
  return {
    aims: aimsOf(cluster, targets, end, load?.handedOver),
    awayFromHome: [...cluster.preferredLeaders.keys()].map((s) => cluster.shards.key(s)),
    absent: cluster.absent.map((b) => cluster.brokers.id(b)),
    reasons: new Reasons(cluster, targets),
    ...figuresOf(cluster, targets, end, staged.proofs),
    ...pricesOf(cluster, targets, end),
    ...(deferred && { deferred }),
    objective: { before, after: end.objective },
    ...(load && { load: load.ratios }),
    unspread: listUnmet(cluster, targets, end, waits),
    waiting: waits.waiting,
    unplaceable: waits.unplaceable,
    conflicts: [
      ...conflictsOf(cluster, targets),
      ...ruleConflictsOf(cluster, targets, end, waits),
      ...(load?.conflicts ?? []),
      ...sizeConflicts(cluster, targets, end),
    ],
    skipBalancingCopies: cluster.skipBalancingCopies,
    expiresAtMs: cluster.expiresAtMs === Infinity ? null : cluster.expiresAtMs,
  };
}
