// Chooses the copies as if any copy could lead, and then looks for balanced leaders among those copies. If
// such leaders exist, no equally balanced layout makes fewer copies.
//
// In this example, broker 4 leads two shards and broker 1 leads none. Each cell lists a shard's brokers, the leader first.
//
//   shard        before   leaders first   copies first
//   a            4, 3     1, 3            3, 4
//   b            4, 2     4, 2            4, 2
//   c            3, 1     3, 4            1, 3
//   d            2, 1     2, 1            2, 1
//   hand-overs            1               2
//   new copies            2               0
import { objectiveList } from '../../model/index.ts';
import type { Sets } from '../input/sets.ts';
import type { Attempts, Beginning } from './attempts.ts';
import { chooseBeyondCaps } from './beyond-caps.ts';
import { fitsInTheEnd } from './caps.ts';
import type { CopyTerms } from './copies.ts';
import { leadersAmong } from './hand-overs.ts';
import { chooseLeaders } from './leaders.ts';
import { copiesMade, copyParts, leadersHaveCopies, measureObjective } from './objective.ts';
import { defersBalance } from './whole-sets.ts';
import { isSmall } from './costs.ts';
import { wastesZones } from './regain.ts';

/**
 * While some leader lacks a copy, the two flows alternate for at most `most` rounds, and stop after `misses`
 * rounds in a row without an improvement.
 */
const ROUNDS = { most: 6, misses: 2 };

/**
 * Makes the first attempt for a large cluster, by choosing the copies before the final leaders.
 * New shards keep their first leaders, which makes the flow of copies much faster.
 */
export const beginWithCopies: Beginning = (attempts) => {
  const { cluster, targets, bar } = attempts;
  const leader = chooseLeaders(cluster, targets, bar);
  // The only copy of an ephemeral shard costs nothing and follows the leadership, so such a cluster usually
  // needs no flow of copies.
  if (
    cluster.shards.resources.every(({ durable, replicationFactor }) => !durable && replicationFactor === 1)
  ) {
    const places = { leader, copies: attempts.chooseCopies(targets, { leader, keepsPositions: true }) };
    if (objectiveList(measureObjective(cluster, targets, places)).every((part) => part === 0))
      return { places, nearest: places };
  }
  const nearest = { leader, copies: fewestCopies(attempts, leader, { isLoose: (s) => !cluster.isNew(s) }) };
  if (!targets.classless.some((s) => cluster.isNew(s))) attempts.fewestCopies = nearest.copies;
  if (attempts.fewestCopies !== undefined && !fitsInTheEnd(cluster, targets, nearest)) {
    attempts.isBeyondCaps = true;
    const without = (closed: ReadonlySet<number>): Sets => fewestCopies(attempts, leader, { closed });
    return { places: chooseBeyondCaps(attempts, nearest.copies, without), nearest };
  }
  if (leadersHaveCopies(cluster, nearest)) return { places: nearest, nearest };
  const places = attempts.choose({ planned: nearest.copies });
  if (fitsInTheEnd(cluster, targets, places) || !fitsInTheEnd(cluster, targets, nearest))
    return { places, nearest };
  // Copies for the best leaders do not fit the caps, and a missing copy is worse than uneven leaders.
  return {
    places: { leader: leadersAmong(cluster, targets, nearest.copies), copies: nearest.copies },
    nearest,
  };
};

export function replaceCopiesByHandOvers(attempts: Attempts): void {
  const { cluster, targets, best } = attempts;
  if (attempts.isBeyondCaps || best.copies === attempts.fewestCopies) return;
  const today = cluster.copies;
  if (defersBalance(cluster)) {
    if (!leadersHaveCopies(cluster, { ...best, copies: today })) attempts.attempt({ planned: today });
    return;
  }
  if (copiesMade(cluster, targets, best) === 0 && hasBalancedCopies(attempts)) return;
  let { leader } = best;
  for (let rounds = 0, misses = 0; rounds < ROUNDS.most && misses < ROUNDS.misses; rounds++) {
    // The first round often saves a tenth of the copies, and later rounds only a few.
    if (!cluster.effort.allowsMore(rounds === 0 ? 'large' : 'small')) return;
    const copies = (attempts.fewestCopies = fewestCopies(attempts, leader));
    if (!attempts.isBetter({ ...attempts.best, copies })) return;
    const next = attempts.attempt({ planned: copies });
    if (attempts.best.copies === copies) return;
    if (next.leader.every((b, s) => b === leader[s])) break;
    misses = attempts.best === next ? 0 : misses + 1;
    leader = next.leader;
  }
  // The fewest copies allow no balanced leaders. The current copies may still be as good as any copies that
  // do, so try them too.
  if (cluster.effort.allowsMore()) attempts.attempt({ planned: today });
}

/**
 * Whether the copies of the best result leave nothing to improve. A large cluster ignores lost zones that
 * only the rounding of shares could win back.
 */
function hasBalancedCopies({ cluster, targets, best }: Attempts): boolean {
  const parts = copyParts(targets, measureObjective(cluster, targets, best));
  const losesNoMoreThanNeeded =
    targets.tradesZones && !isSmall(cluster) && !wastesZones(cluster, targets.zones, best.copies);
  return (losesNoMoreThanNeeded ? parts.slice(0, -1) : parts).every((part) => part === 0);
}

/**
 * Returns the most balanced copies, with the fewest copies made. The given leaders get a copy wherever that
 * costs nothing.
 */
function fewestCopies(
  attempts: Attempts,
  leader: Int32Array,
  terms: Pick<CopyTerms, 'isLoose' | 'closed'> = {},
): Sets {
  const { cluster, targets } = attempts;
  const isFixed = (s: number): boolean => {
    const move = cluster.moves.size > 0 ? cluster.moves.get(s) : undefined;
    return (
      cluster.pins[s]?.leader === true ||
      (move?.reason === 'operator' && move.role === 'leader') ||
      (leader[s] === cluster.leader[s] && cluster.pool(s).ranksLate(leader[s]!))
    );
  };
  return attempts.chooseCopies(targets, {
    ...terms,
    leader,
    isLoose: (s) => terms.isLoose?.(s) !== false && !isFixed(s),
    fewest: true,
  });
}
