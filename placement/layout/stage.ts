import type { Cost } from '../model/index.ts';
import type { LayoutInput } from './input/input.ts';
import type { Places } from './input/sets.ts';
import type { LoadFindings } from './load/findings.ts';
import type { Targets } from './rules/targets.ts';

/** What is known about all layouts that are as level as the one in hand. */
export interface Proofs {
  /** The hand-overs of the leaders that move least; `null` once leaders have been chosen by more than counts. */
  readonly fewestMoves: number | null;
  /** The fewest copies for any leaders; 0 if it is not known. */
  readonly fewestCopies: number;
  /** Whether the leaders were chosen for these very copies. */
  readonly leadersFit: boolean;
}

/** A layout between two stages. */
export interface Staged {
  readonly places: Places;
  readonly proofs: Proofs;
  /** What the budget leaves for later layouts, if anything. */
  readonly deferred?: Cost;
  readonly load?: LoadFindings;
}

/** A stage writes to nothing that it is given. If it changes no place, it returns the very same `places`. */
export type Stage = (cluster: LayoutInput, targets: Targets, given: Staged) => Staged;

/** The layout with other copies that are as level and as few. Its leaders may no longer be the ones that move least. */
export function withOtherCopies(given: Staged, places: Places): Staged {
  return places === given.places
    ? given
    : { ...given, places, proofs: { ...given.proofs, leadersFit: false } };
}
