import type { CatchUp } from '../../node/index.ts';

/** Rates are measured over at least this time, once there are reports for it, ms. */
const WINDOW_MS = 8_000;
/** A shorter time gives no rate, ms. */
const MIN_WINDOW_MS = 2_000;
/** Limits the samples of a leader that reports very often, ms. */
const SAMPLE_EVERY_MS = 1_000;

/** One report about one copy. */
export interface Sample {
  /** Cluster time. */
  readonly atMs: number;
  readonly leaderOffset: number;
  readonly offset: number;
}

export function lagOf({ leaderOffset, offset }: Sample): number {
  return Math.max(0, leaderOffset - offset);
}

/** How fast a copy and its leader have advanced in the last seconds. */
export class CopyPace {
  /** The oldest first; never empty. */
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

  /** For how long the lag has grown in every window, ms. */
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
    const [first, last] = [this.#window[0]!, this.#last];
    const recordsLeft = lagOf(last);
    const ms = last.atMs - first.atMs;
    if (ms < MIN_WINDOW_MS)
      return { recordsLeft, copiedPerSecond: null, appendedPerSecond: null, timeLeftMs: null };
    // Rounded up, so that 0 means none.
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

/** Whether a step says nothing about a rate: a log was cut, or an empty copy may have skipped trimmed records. */
function isJump(from: Sample, to: Sample): boolean {
  return (
    to.offset < from.offset || to.leaderOffset < from.leaderOffset || (from.offset === 0 && to.offset > 0)
  );
}
