import type { Cost } from '../model/index.ts';
import type { LayoutInput } from './input/input.ts';
import type { Places } from './input/sets.ts';
import type { LoadFindings } from './load/findings.ts';
import type { Targets } from './rules/targets.ts';

/** What is proven about all layouts that are as balanced as the current layout. */
export interface Proofs {
  /**
   * The fewest hand-overs that such a layout needs. It is `null` once leaders have been chosen by something
   * other than counts.
   */
  readonly fewestMoves: number | null;
  /** The fewest copies that such a layout makes, with any leaders; 0 if that is not known. */
  readonly fewestCopies: number;
  /** Whether the leaders were chosen for exactly these copies, so that no hand-over can be saved. */
  readonly leadersFit: boolean;
}

/** A layout between two stages. */
export interface Staged {
  readonly places: Places;
  readonly proofs: Proofs;
  /** The copies and bytes that the budget leaves for later layouts, if any. */
  readonly deferred?: Cost;
  readonly load?: LoadFindings;
}

/**
 * One step that refines a layout. A stage does not modify its arguments. If it changes no place, it returns
 * the same `places` object.
 */
export type Stage = (cluster: LayoutInput, targets: Targets, given: Staged) => Staged;

/**
 * Returns the layout with other copies, which must be equally balanced and equally few. The leaders then no
 * longer count as fitted to the copies.
 */
export function withOtherCopies(given: Staged, places: Places): Staged {
  return places === given.places
    ? given
    : { ...given, places, proofs: { ...given.proofs, leadersFit: false } };
}
