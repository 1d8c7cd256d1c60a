// A stage that chooses the leaders again once the copies are final, so that the layout has no hand-over that
// these copies do not need.
// Example: the search has given b4 a copy of a shard that b1 leads. b1 now hands that shard to b4 directly,
// where the earlier leaders went by way of b2.
import type { LayoutInput } from '../input/input.ts';
import type { Places, Sets } from '../input/sets.ts';
import type { Stage, Staged } from '../stage.ts';
import { chooseLeaders, NO_PENALTY } from './leaders.ts';
import { compareObjectives, leaderParts, leadersMoved, measureObjective } from './objective.ts';
import type { Targets } from './targets.ts';

/** Returns the most balanced leaders among the given copies, with the fewest hand-overs. */
export function leadersAmong(cluster: LayoutInput, targets: Targets, copies: Sets): Int32Array {
  return chooseLeaders(cluster, targets, NO_PENALTY, { copies, isFixed: true });
}

/** Replaces the leaders by equally balanced leaders with fewer hand-overs, if the final copies allow that. */
export const fitLeaders: Stage = (cluster, targets, given) => {
  const { places, proofs } = given;
  const fitted = (own: Places): Staged => ({
    ...given,
    places: own,
    proofs: { ...proofs, leadersFit: true },
  });
  if (proofs.leadersFit || leadersMoved(cluster, places) === proofs.fewestMoves) return fitted(places);
  const next = { leader: leadersAmong(cluster, targets, places.copies), copies: places.copies };
  // A leader that cannot leave its draining broker needs its copy there. If the copies lack that broker, keep
  // the earlier leaders.
  if (!next.leader.every((b, s) => b === places.leader[s] || places.copies.has(s, b))) return given;
  const rank = (own: Places): number[] => [
    ...leaderParts(measureObjective(cluster, targets, own)),
    leadersMoved(cluster, own),
  ];
  const order = compareObjectives(rank(next), rank(places));
  return order > 0 ? given : fitted(order < 0 ? next : places);
};
