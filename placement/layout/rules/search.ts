// Combines the flow of leaders and the flow of copies. Leaders and copies depend on each other, so one flow
// cannot choose both. But each flow is exact once the other's result is fixed, so the search alternates
// between them (block coordinate descent).
// The search begins with the balanced leaders that move least. It then replaces copies by hand-overs
// (`copies-first.ts`), and under caps it tries further leaders (`steering.ts`).
import type { LayoutInput } from '../input/input.ts';
import type { Places } from '../input/sets.ts';
import type { Proofs, Staged } from '../stage.ts';
import { Attempts } from './attempts.ts';
import { fitsToday, misplacedAboveCaps, placeToday } from './caps.ts';
import { beginWithCopies, replaceCopiesByHandOvers } from './copies-first.ts';
import { isSmall } from './costs.ts';
import { compareObjectives, copiesMade, copyParts, measureObjective } from './objective.ts';
import { steerToBalance, completeSets, saveCopies } from './steering.ts';
import { changeTargets, type Targets } from './targets.ts';
import { defersBalance, wholeSets } from './whole-sets.ts';
import { relievesZone, wastesZones } from './regain.ts';

/**
 * The result of a search: leaders and copies on live brokers. `cluster` is the input that they start from, in
 * which the search may have placed new shards.
 */
interface Found extends Staged {
  readonly cluster: LayoutInput;
}

/**
 * Finds the leaders and copies that balance the counts.
 *
 * A copy that breaks a constraint and has nowhere to go uses capacity, but has no position in the flow. If
 * such copies put a broker above its cap, the search runs again with a lower cap.
 *
 * @param taken - the capacity that such copies use on each broker
 */
export function search(input: LayoutInput, targets: Targets, taken = input.brokers.counts()): Found {
  const less = (most: Int32Array): Int32Array => most.map((count, b) => Math.max(0, count - taken[b]!));
  const found = searchOnce(
    input,
    changeTargets(targets, { cap: less(targets.cap), hardCap: less(targets.hardCap) }),
  );
  const { cluster, places } = found;
  if (cluster.pools.every(({ excluded }) => excluded.length === 0)) return found;
  const stuck = misplacedAboveCaps(cluster, wholeSets(cluster, targets, places));
  const needed = stuck.map((count, b) => Math.max(count, taken[b]!));
  return needed.every((count, b) => count === taken[b]) ? found : search(cluster, targets, needed);
}

/**
 * Whether a search that only kept the current zones must run again to win zones back, which the next layout
 * would otherwise do. A cluster that makes copies anyway also runs again if that may save copies. A small one then
 * always does, because it has time to find the best result.
 */
export function shouldRegain({ cluster, places }: Found, targets: Targets): boolean {
  if (!targets.tradesZones || targets.regainsZones || defersBalance(cluster)) return false;
  // In a new cluster, every zone that a shard lacks already counts as lost, so there is nothing to win back.
  if (cluster.snapshot.assignments.length === 0) return false;
  if (wastesZones(cluster, targets.zones, places.copies)) return true;
  if (cluster.shards.rows.includes(undefined) || copiesMade(cluster, targets, places) === 0) return false;
  return isSmall(cluster) || relievesZone(cluster, targets.zones, places.copies);
}

function searchOnce(input: LayoutInput, targets: Targets): Found {
  const first = begin(input, targets);
  const cluster = fitsToday(input, first.best) ? input : placeToday(input, targets, first.best);
  const attempts = cluster === input ? first : begin(cluster, targets);
  if (!cluster.keepsLeaders) replaceCopiesByHandOvers(attempts);
  // Other leaders cannot improve on `fewestCopies`, unless a late leader has forced that flow to keep its copy.
  const mayImprove =
    attempts.best.copies !== attempts.fewestCopies || cluster.brokers.late.some((late) => late > 0);
  if (mayImprove && !cluster.keepsLeaders && hasCaps(cluster, targets) && isSmall(cluster)) {
    saveCopies(attempts);
    steerToBalance(attempts);
  }
  return { cluster, places: attempts.best, proofs: collectProofs(attempts) };
}

function begin(cluster: LayoutInput, targets: Targets): Attempts {
  // New shards must fit at once, which only the rounds of `chooseWithinCaps` ensure.
  const mayOverfill = hasCaps(cluster, targets) && targets.classless.some((s) => cluster.isNew(s));
  const isPlain = !mayOverfill && !cluster.keepsLeaders && !defersBalance(cluster);
  // A large cluster starts with the copies. It has no time to choose copies for the leaders that move least,
  // only to replace those copies later.
  if (isPlain && !isSmall(cluster)) return new Attempts(cluster, targets, beginWithCopies);
  const attempts = new Attempts(cluster, targets);
  if (hasCaps(cluster, targets)) completeSets(attempts);
  return attempts;
}

function hasCaps({ shards }: LayoutInput, { cap }: Targets): boolean {
  return cap.some((most) => most < shards.count);
}

function collectProofs(attempts: Attempts): Proofs {
  const { cluster, targets, best, fewestCopies: copies = null } = attempts;
  const partsOf = (places: Places): number[] => {
    const objective = measureObjective(cluster, targets, places);
    return [objective.unmet, ...copyParts(targets, objective)];
  };
  const isAsBalanced =
    copies !== null &&
    (copies === best.copies || compareObjectives(partsOf({ ...best, copies }), partsOf(best)) === 0);
  return {
    fewestMoves: attempts.fewestMoves,
    fewestCopies: isAsBalanced ? attempts.copiesMadeNow({ ...best, copies }) : 0,
    leadersFit: attempts.leadersFit,
  };
}
