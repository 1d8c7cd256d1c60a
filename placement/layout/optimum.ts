import { chooseWithinCaps, fitsToday, placeToday } from './caps.ts';
import type { Cluster } from './cluster.ts';
import { chooseCopies } from './copies.ts';
import { copiesMade, leadersMoved } from './figures.ts';
import { compareObjectives, objectiveOf, type Places } from './objective.ts';
import type { Targets } from './targets.ts';
import { minorFor } from './weights.ts';

/** How often a small cluster tries other leaders for the sake of its copies. */
const MOST_TRIES = 4;
/** The most shards of all tries together: a lost leader waits for them. */
const MOST_SHARDS = 600;

/**
 * Finds the leaders and the copies on live brokers. Each flow is exact, but many choices of leaders are
 * equally good, and some suit the copies better. A flow of copies that ignores leaders shows what could be
 * gained; leaders that it leaves without a copy then cost more in another try.
 */
export function optimum(cluster: Cluster, targets: Targets): Places {
  let best = chooseWithinCaps(cluster, targets, () => 0);
  if (!fitsToday(cluster, best)) {
    placeToday(cluster, targets, best);
    best = chooseWithinCaps(cluster, targets, () => 0);
  }
  if (!minorFor(cluster, cluster.shards.count).scored) return best;
  const rank = (places: Places): number[] => [
    ...objectiveOf(cluster, targets, places).toSpliced(3, 0, leadersMoved(cluster, places)),
    copiesMade(cluster, places),
  ];
  const mostTries = Math.min(MOST_TRIES, Math.floor(MOST_SHARDS / cluster.shards.count));
  const width = cluster.brokers.nowhere;
  const penalties = new Uint8Array(cluster.shards.count * width);
  for (let tries = 0, { leader } = best; tries < mostTries; tries++) {
    const isLoose = (s: number): boolean => leader[s] !== cluster.leader[s];
    if (leader.every((b, s) => b === cluster.leader[s])) break;
    const copies = chooseCopies(cluster, targets, { leader, isLoose });
    if (compareObjectives(rank({ leader, copies }), rank(best)) >= 0) break;
    leader.forEach((b, s) => b >= 0 && !copies.has(s, b) && penalties[s * width + b]!++);
    const next = chooseWithinCaps(
      cluster,
      targets,
      (s, b) => penalties[s * width + b]! + (copies.has(s, b) ? 0 : 2),
    );
    if (fitsToday(cluster, next) && compareObjectives(rank(next), rank(best)) < 0) best = next;
    leader = next.leader;
  }
  return best;
}
