// Chooses the leaders again once the copies are final, so that no hand-over is made that these copies do not need.
// Example: the search has chosen a copy for b4 of a shard that b1 leads. b1 hands that shard to b4 directly, where
// the earlier leaders went by way of b2.
import type { LayoutInput } from '../input/input.ts';
import type { Places, Sets } from '../input/sets.ts';
import type { Stage, Staged } from '../stage.ts';
import { chooseLeaders, NO_PENALTY } from './leaders.ts';
import { compareObjectives, leaderParts, leadersMoved, objectiveOf } from './objective.ts';
import type { Targets } from './targets.ts';

/** The most level leaders among the copies, and of those the ones that move least. */
export function leadersAmong(cluster: LayoutInput, targets: Targets, copies: Sets): Int32Array {
  return chooseLeaders(cluster, targets, NO_PENALTY, { copies, isFixed: true });
}

/** Gives the copies the leaders that are as level and move least, unless they have them, or the flow finds none as good. */
export const fitLeaders: Stage = (cluster, targets, given) => {
  const { places, proofs } = given;
  const fitted = (own: Places): Staged => ({
    ...given,
    places: own,
    proofs: { ...proofs, leadersFit: true },
  });
  if (proofs.leadersFit || leadersMoved(cluster, places) === proofs.fewestMoves) return fitted(places);
  const next = { leader: leadersAmong(cluster, targets, places.copies), copies: places.copies };
  // A leader that cannot leave its draining broker has its copy there.
  if (!next.leader.every((b, s) => b === places.leader[s] || places.copies.has(s, b))) return given;
  const rank = (own: Places): number[] => [
    ...leaderParts(objectiveOf(cluster, targets, own)),
    leadersMoved(cluster, own),
  ];
  const order = compareObjectives(rank(next), rank(places));
  return order > 0 ? given : fitted(order < 0 ? next : places);
};
