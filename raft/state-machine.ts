import type { Entry } from './types.ts';

/**
 * The application behind the log. Each member applies the entries in index order, each exactly once between
 * restores.
 */
export interface StateMachine {
  /**
   * Applies committed entries of every kind (a no-op has empty data). Must be pure: no I/O, no clock.
   * @returns the results of the entries it finished, in order. It may finish fewer than it got, to keep a
   *   turn short: the next call starts with the first unfinished entry and continues it.
   * @throws only if the node must stop
   */
  apply(entries: readonly Entry[]): unknown[];
  /** Whether the first unfinished entry is partly applied. The node takes no snapshot then. */
  readonly isPartWay?: boolean;
  /** Returns the whole state at the last applied index, in its canonical encoding. */
  snapshot(): Uint8Array;
  /**
   * Returns the same bytes in parts, for a state too large to encode in one turn. All parts show the state at
   * the time of this call, even if entries are applied in between. Each part takes a few milliseconds at
   * most, and the node may keep it.
   */
  snapshotParts?(): Iterator<Uint8Array>;
  /**
   * Replaces the whole state.
   * @param index the last entry the snapshot covers
   */
  restore(data: Uint8Array, index: number): void;
  /**
   * Does the same in steps of a few milliseconds, for a state too large to have its bytes in memory as well. Only the
   * last step replaces the state; abandoning the steps changes nothing.
   */
  restoreInSteps?(index: number): RestoreSteps;
}

/**
 * The steps of a restore. After `chunk`, pass the next chunk of the data to `next`, or null after the last one. After
 * `turn`, pass null in a later turn.
 */
export type RestoreSteps = Generator<'chunk' | 'turn', void, Uint8Array | null>;
