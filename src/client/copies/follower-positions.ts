import type { Position } from './copy.ts';

/** A position that the leader's copy has had. */
interface Sample {
  readonly end: number;
  /** Whether the work that ran while the position was read has ended. Only then does the engine's next offset cover the position. */
  readonly isSettled: () => boolean;
  /** An offset that covers the position, or `null` until the engine has been asked. */
  offset: number | null;
}

/** The leader that a copy has last followed, and the position that the copy has reached there. */
export interface Source {
  readonly broker: string;
  readonly position: Position;
}

/** The leader reads its position once a second, and a follower in sync lags by at most ten. */
const KEPT_SAMPLES = 16;

/**
 * Knows a position that each follower has reached, so that the leader can tell when a follower has lost writes. A follower
 * that takes a snapshot is missing from `progress`, so its offsets cannot show that. Offsets and positions have different units,
 * and the leader pairs its own.
 */
export class FollowerPositions {
  readonly #samples: Sample[] = [];
  /** By broker: the highest offset that the leader has counted, and the end of a position that the offset covers. */
  readonly #reached = new Map<string, { offset: number; end: number }>();

  /** @param source The earlier leader from which this copy has its writes, and which therefore had them too. */
  constructor(source: Source | null) {
    if (source !== null) this.#reached.set(source.broker, { offset: 0, end: source.position.end });
  }

  /** Takes the leader's own position. */
  sample({ end }: Position, isSettled: () => boolean): void {
    if (end === this.#samples.at(-1)?.end) return;
    if (this.#samples.push({ end, isSettled, offset: null }) > KEPT_SAMPLES) this.#samples.shift();
  }

  /** Call this before asking the engine for its progress, and pass the leader's offset to the returned function. */
  beginMeasure(): (offset: number) => void {
    const due = this.#samples.filter((sample) => sample.offset === null && sample.isSettled());
    return (offset) => {
      for (const sample of due) sample.offset = offset;
      if (due.length > 0) for (const [copy, reached] of this.#reached) this.noteOffset(copy, reached.offset);
    };
  }

  noteOffset(copy: string, offset: number): void {
    const reached = this.#reached.getOrInsertComputed(copy, () => ({ offset, end: 0 }));
    reached.offset = Math.max(reached.offset, offset);
    const covered = this.#samples.findLast((sample) => (sample.offset ?? Infinity) <= reached.offset);
    reached.end = Math.max(reached.end, covered?.end ?? 0);
  }

  /** Whether a follower that shows this position has lost writes which it had. */
  hasGoneBack(copy: string, { end }: Position): boolean {
    return end < (this.#reached.get(copy)?.end ?? 0);
  }

  /** Forgets a copy on which the cluster no longer counts, since it may begin again empty. */
  forget(copy: string): void {
    this.#reached.delete(copy);
  }
}
