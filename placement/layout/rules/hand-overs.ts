// Chooses the leaders again once the copies are final, so that no hand-over is made that these copies do not need.
// Example: the search has chosen a copy for b4 of a shard that b1 leads. b1 hands that shard to b4 directly, where
// the earlier leaders went by way of b2.
import type { LayoutInput } from '../input/input.ts';
import type { Sets } from '../input/sets.ts';
import { chooseLeaders, NO_PENALTY } from './leaders.ts';
import { compareObjectives, leaderParts, leadersMoved, objectiveOf, type Places } from './objective.ts';
import type { Targets } from './targets.ts';

/** The most level leaders among the copies, and of those the ones that move least. */
export function leadersAmong(cluster: LayoutInput, targets: Targets, copies: Sets): Int32Array {
  return chooseLeaders(cluster, targets, NO_PENALTY, { copies, isFixed: true });
}

/** Returns the copies with leaders that are as level and move least; `null` if the flow finds none as good as the given. */
export function withFewestHandOvers(cluster: LayoutInput, targets: Targets, given: Places): Places | null {
  const next = { leader: leadersAmong(cluster, targets, given.copies), copies: given.copies };
  // A leader that cannot leave its draining broker has its copy there.
  if (!next.leader.every((b, s) => b === given.leader[s] || given.copies.has(s, b))) return null;
  const rank = (places: Places): number[] => [
    ...leaderParts(objectiveOf(cluster, targets, places)),
    leadersMoved(cluster, places),
  ];
  const order = compareObjectives(rank(next), rank(given));
  return order > 0 ? null : order < 0 ? next : given;
}
