// Joins the two flows. Each is exact for the other's result, so the search alternates between them. It begins with the
// leaders that move least, replaces copies by hand-overs (`copies-first.ts`), and under caps tries further
// leaders (`steering.ts`).
import type { LayoutInput } from '../input/input.ts';
import type { Places } from '../input/sets.ts';
import type { Proofs, Staged } from '../stage.ts';
import { Attempts } from './attempts.ts';
import { fitsToday, misplacedAboveCaps, placeToday } from './caps.ts';
import { beginWithCopies, replaceCopiesByHandOvers } from './copies-first.ts';
import { isSmall } from './costs.ts';
import { compareObjectives, copiesMade, copyParts, objectiveOf } from './objective.ts';
import { balanceCopies, completeSets, saveCopies } from './steering.ts';
import { changeTargets, type Targets } from './targets.ts';
import { defersBalance, wholeSets } from './whole-sets.ts';
import { wastesZones } from './regain.ts';

/** Leaders and copies on live brokers, and the input that they start from: new shards may have been placed in it. */
interface Found extends Staged {
  readonly cluster: LayoutInput;
}

/**
 * A copy that breaks a constraint and has nowhere to go takes capacity, but no position of the flow. If that puts its
 * broker above the cap, the search runs again with a lower cap.
 *
 * @param taken By broker: the capacity that such copies take.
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
 * Whether a search that only kept today's zones must run again and win zones back. Otherwise the next layout would. A small
 * cluster that copies anyway has the time to find the very fewest.
 */
export function shouldRegain({ cluster, places }: Found, targets: Targets): boolean {
  if (!targets.tradesZones || targets.regainsZones || defersBalance(cluster)) return false;
  // A new shard counts every zone that it lacks already.
  if (cluster.snapshot.assignments.length === 0) return false;
  const copiesAnyway =
    isSmall(cluster) && !cluster.shards.rows.includes(undefined) && copiesMade(cluster, targets, places) > 0;
  return copiesAnyway || wastesZones(cluster, targets.zones, places.copies);
}

function searchOnce(input: LayoutInput, targets: Targets): Found {
  const first = begin(input, targets);
  const cluster = fitsToday(input, first.best) ? input : placeToday(input, targets, first.best);
  const attempts = cluster === input ? first : begin(cluster, targets);
  if (!cluster.keepsLeaders) replaceCopiesByHandOvers(attempts);
  if (!cluster.keepsLeaders && hasCaps(cluster, targets) && isSmall(cluster)) {
    saveCopies(attempts);
    balanceCopies(attempts);
  }
  return { cluster, places: attempts.best, proofs: proofsOf(attempts) };
}

function begin(cluster: LayoutInput, targets: Targets): Attempts {
  const isPlain = !hasCaps(cluster, targets) && !cluster.keepsLeaders && !defersBalance(cluster);
  // A large cluster has no time to choose copies for the leaders that move least, only to replace them.
  if (isPlain && !isSmall(cluster)) return new Attempts(cluster, targets, beginWithCopies);
  const attempts = new Attempts(cluster, targets);
  if (hasCaps(cluster, targets)) completeSets(attempts);
  return attempts;
}

function hasCaps({ shards }: LayoutInput, { cap }: Targets): boolean {
  return cap.some((most) => most < shards.count);
}

function proofsOf(attempts: Attempts): Proofs {
  const { cluster, targets, best, fewestCopies: copies = null } = attempts;
  const partsOf = (places: Places): number[] => {
    const objective = objectiveOf(cluster, targets, places);
    return [objective.unmet, ...copyParts(targets, objective)];
  };
  const isAsLevel =
    copies !== null &&
    (copies === best.copies || compareObjectives(partsOf({ ...best, copies }), partsOf(best)) === 0);
  return {
    fewestMoves: attempts.fewestMoves,
    fewestCopies: isAsLevel ? attempts.copiesMadeNow({ ...best, copies }) : 0,
    leadersFit: attempts.leadersFit,
  };
}
