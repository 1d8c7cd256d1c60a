import type { CatchUp } from '../../node/index.ts';

/** A rate is measured over at least this time, once the reports cover that much, ms. */
const WINDOW_MS = 8_000;
/** No rate is given until the reports cover at least this time, ms. */
const MIN_WINDOW_MS = 2_000;
/**
 * The least time between two stored samples, ms. It bounds the memory for a leader that reports very often.
 */
const SAMPLE_EVERY_MS = 1_000;

/** One report about one copy. */
export interface Sample {
  /** When the report arrived, cluster time in ms. */
  readonly atMs: number;
  readonly leaderOffset: number;
  readonly offset: number;
}

export function lagOf({ leaderOffset, offset }: Sample): number {
  return Math.max(0, leaderOffset - offset);
}

/** How fast a copy and its leader have advanced in the last seconds. */
export class CopyPace {
  /** The recent samples, the oldest first. The list is never empty. */
  #window: Sample[];
  #last: Sample;
  #keptUpAtMs: number;

  constructor(first: Sample) {
    this.#window = [first];
    this.#last = first;
    this.#keptUpAtMs = first.atMs;
  }

  get reportedAtMs(): number {
    return this.#last.atMs;
  }

  /** For how long the lag has been growing without a break, ms. */
  get losingForMs(): number {
    return this.#last.atMs - this.#keptUpAtMs;
  }

  note(sample: Sample): void {
    if (isJump(this.#last, sample)) this.#window = [sample];
    this.#last = sample;
    const window = this.#window;
    if (sample.atMs - window.at(-1)!.atMs >= SAMPLE_EVERY_MS) window.push(sample);
    while (sample.atMs - (window[1]?.atMs ?? Infinity) >= WINDOW_MS) window.shift();
    if (lagOf(sample) <= lagOf(window[0]!)) this.#keptUpAtMs = sample.atMs;
  }

  figures(): Omit<CatchUp, 'broker'> {
    const first = this.#window[0]!;
    const last = this.#last;
    const recordsLeft = lagOf(last);
    const ms = last.atMs - first.atMs;
    if (ms < MIN_WINDOW_MS)
      return { recordsLeft, copiedPerSecond: null, appendedPerSecond: null, timeLeftMs: null };
    // The rate is rounded up, so that 0 means no records at all.
    const perSecond = (records: number): number => Math.ceil((records * 1_000) / ms);
    const gained = lagOf(first) - recordsLeft;
    return {
      recordsLeft,
      copiedPerSecond: perSecond(last.offset - first.offset),
      appendedPerSecond: perSecond(last.leaderOffset - first.leaderOffset),
      timeLeftMs:
        gained > 0 || recordsLeft === 0 ? Math.round((recordsLeft * ms) / Math.max(1, gained)) : null,
    };
  }
}

/**
 * Whether the change between two samples says nothing about a rate, because a log was cut, or an empty copy
 * may have skipped trimmed records.
 */
function isJump(from: Sample, to: Sample): boolean {
  return (
    to.offset < from.offset || to.leaderOffset < from.leaderOffset || (from.offset === 0 && to.offset > 0)
  );
}
