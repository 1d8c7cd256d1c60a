import type { Measures } from '../../../placement/model/index.ts';

/** Brokers report this many times in a window. */
export const REPORTS_PER_WINDOW = 6;
/** A burst that is shorter than a window touches at most one report more than a window has, so never all of these. */
const SAMPLES = REPORTS_PER_WINDOW + 2;

/** The ratio between the two ends of noise of ±20 %. Such noise never passes it, whichever value was stored. */
const SHIFT = 1.5;
/** A smaller change counts once it has lasted `SAMPLES` times as long. */
const DRIFT = 1.25;
/** A still smaller one is written along with the change of another shard, so that it causes no layout of its own later. */
const ALONG = 1.1;
/** A size changes by this factor and by at least this many bytes before it is written again. */
const GROWTH = 1.25;
const MIN_GROWTH_BYTES = 64 * 1024;
const SIGNIFICANT_DIGITS = 3;

/** The latest values of a series. */
class Samples {
  readonly #values: number[] = [];
  #next = 0;

  /** Returns whether this value has completed another `SAMPLES`. */
  add(value: number): boolean {
    this.#values[this.#next] = value;
    this.#next = (this.#next + 1) % SAMPLES;
    return this.#next === 0;
  }

  clear(): void {
    this.#values.length = 0;
    this.#next = 0;
  }

  get mean(): number {
    return this.#values.reduce((sum, value) => sum + value, 0) / this.#values.length;
  }

  /** Returns the new level if all values are above `stored` by the factor, or all are below it by the factor. */
  levelBeyond(stored: number, factor: number): number | undefined {
    if (this.#values.length < SAMPLES) return undefined;
    let lowest = Infinity;
    let highest = 0;
    for (const value of this.#values) {
      lowest = Math.min(lowest, value);
      highest = Math.max(highest, value);
    }
    // A burst or a pause among the values takes the result no further from the others than noise could.
    if (lowest > stored * factor) return Math.min(this.mean, lowest * SHIFT);
    if (highest < stored / factor) return Math.max(this.mean, highest / SHIFT);
    return undefined;
  }
}

/** The recent reports of one shard. It says when they differ materially and lastingly from the shard's row. */
export class Trend {
  readonly #loads = new Samples();
  /** The means of `#loads`, each time it was filled again, since the row got `#storedLoad`. */
  readonly #means = new Samples();
  #storedLoad = 0;
  #sizeBytes = 0;
  /** How many reports in a row had a size that is far from that of the row. */
  #otherSizes = 0;

  note({ load, sizeBytes }: Measures, row: Measures): void {
    this.#follow(row);
    if (load !== undefined && this.#loads.add(load)) this.#means.add(this.#loads.mean);
    if (sizeBytes === undefined) return;
    this.#sizeBytes = sizeBytes;
    this.#otherSizes = isOtherSize(sizeBytes, row.sizeBytes) ? this.#otherSizes + 1 : 0;
  }

  /** The load to write, if it has changed enough to ask for a layout. */
  newLoad(row: Measures): number | undefined {
    this.#follow(row);
    const stored = this.#storedLoad;
    return coarse(this.#loads.levelBeyond(stored, SHIFT) ?? this.#means.levelBeyond(stored, DRIFT));
  }

  /** The load to write if other shards get new loads anyway. */
  newLoadAlong(row: Measures): number | undefined {
    return this.newLoad(row) ?? coarse(this.#loads.levelBeyond(this.#storedLoad, ALONG));
  }

  newSizeBytes(row: Measures): number | undefined {
    const isLasting = this.#otherSizes >= SAMPLES && isOtherSize(this.#sizeBytes, row.sizeBytes);
    return isLasting ? coarse(this.#sizeBytes) : undefined;
  }

  /** Means from before the row's load was written would argue for the old load. */
  #follow({ load = 0 }: Measures): void {
    if (load !== this.#storedLoad) this.#means.clear();
    this.#storedLoad = load;
  }
}

function isOtherSize(reported: number, stored: number | undefined): boolean {
  if (stored === undefined) return reported > 0;
  const smaller = Math.min(reported, stored);
  return Math.max(reported, stored) > Math.max(smaller * GROWTH, smaller + MIN_GROWTH_BYTES);
}

function coarse(value: number | undefined): number | undefined {
  return value === undefined ? undefined : Number(value.toPrecision(SIGNIFICANT_DIGITS));
}
