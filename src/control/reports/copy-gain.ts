import { lagOf, type Sample } from './copy-pace.ts';

/**
 * `moveTimeoutMs` is divided into this many periods. Two periods in a row are compared, so a falling lag
 * shows within a quarter of the timeout.
 */
const PERIODS_PER_TIMEOUT = 8;
/** A lag that falls by less than this fraction counts as unchanged. */
const CLEAR_FALL = 0.01;
/**
 * How often a copy may be cut back or outrun, and still have its recovery count as a gain. A copy that goes
 * in such circles without a new low must not keep its slot for ever.
 */
const MAX_SETBACKS = 3;

/**
 * Tracks when a copy last gained on its leader. A gain is a new low of the lag, or a clear fall, as after a
 * burst of appends. A fall is judged by the lows of whole periods, so that the ups and downs of a growing lag
 * do not count.
 */
export class CopyGain {
  #gain: Sample;
  #last: Sample;
  #lowestEver: number;
  /** The lowest lag since the last setback. */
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

  /** The cluster time (ms) of the last gain. */
  get atMs(): number {
    return this.#gain.atMs;
  }

  /**
   * Whether the copy has received records since its last gain. If so, the copy is not stalled, but the
   * appends keep it behind.
   */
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
    if (lag < this.#lowestEver) {
      this.#lowestEver = lag;
      this.#setbacks = 0;
    } else if ((recovers || sample.offset < this.#last.offset) && this.#setbacks++ < MAX_SETBACKS)
      this.#lowest = recovers ? Infinity : lag;
    if (lag < this.#lowest) this.#gain = sample;
    this.#lowest = Math.min(this.#lowest, lag);
    period.lowest = Math.min(period.lowest, lag);
    this.#last = sample;
  }
}
