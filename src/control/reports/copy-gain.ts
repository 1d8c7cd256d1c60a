import { lagOf, type Sample } from './copy-pace.ts';

/** Two periods in a row are compared, so a fall shows within a quarter of `moveTimeoutMs`. */
const PERIODS_PER_TIMEOUT = 8;
/** A fall by less than this part of the lag is noise. */
const CLEAR_FALL = 0.01;
/** A copy that is cut back or outrun more often without a new low goes in circles, and must not keep its slot that way. */
const MAX_SETBACKS = 3;

/**
 * When a copy last gained on its leader: its lag reached a new low, or fell clearly, as after a burst of appends. A fall
 * is judged by the lows of whole periods, so that the ups and downs of a growing lag do not count.
 */
export class CopyGain {
  #gain: Sample;
  #last: Sample;
  #lowestEver: number;
  /** Since the last setback. */
  #lowest: number;
  #period: { readonly fromMs: number; readonly lowestBefore: number; lowest: number };
  #setbacks = 0;

  constructor(first: Sample) {
    this.#gain = first;
    this.#last = first;
    this.#lowest = lagOf(first);
    this.#lowestEver = this.#lowest;
    this.#period = { fromMs: first.atMs, lowestBefore: this.#lowest, lowest: this.#lowest };
  }

  /** Cluster time. */
  get atMs(): number {
    return this.#gain.atMs;
  }

  /** Whether the copy has received records since its last gain, so that it is the appends that keep it behind. */
  get isOutrun(): boolean {
    return this.#last.offset > this.#gain.offset && this.#last.leaderOffset > this.#gain.leaderOffset;
  }

  note(sample: Sample, moveTimeoutMs: number): void {
    const lag = lagOf(sample);
    const periodMs = moveTimeoutMs / PERIODS_PER_TIMEOUT;
    if (sample.atMs - this.#period.fromMs >= periodMs)
      this.#period = { fromMs: sample.atMs, lowestBefore: this.#period.lowest, lowest: Infinity };
    const period = this.#period;
    const hasFallen = lag < lagOf(this.#last) && lag < (1 - CLEAR_FALL) * period.lowestBefore;
    const recovers = hasFallen && lag >= this.#lowest && sample.atMs - this.atMs >= periodMs;
    if (lag < this.#lowestEver) [this.#lowestEver, this.#setbacks] = [lag, 0];
    else if ((recovers || sample.offset < this.#last.offset) && this.#setbacks++ < MAX_SETBACKS)
      this.#lowest = recovers ? Infinity : lag;
    if (lag < this.#lowest) this.#gain = sample;
    this.#lowest = Math.min(this.#lowest, lag);
    period.lowest = Math.min(period.lowest, lag);
    this.#last = sample;
  }
}
