// Tells changes of load from the noise of their measurement. Shards whose loads have changed alike, as far as the noise
// lets one tell, form a *cohort*. A cohort's loads are all multiplied by one factor, so its shares stay as they were.
// Examples: 64 shards without a load have seen between 0 and 5 requests each. That is chance, so all get the same load.
// Later all become three times as busy, and one of them thirty times. That shard is a cohort of its own.
import { isBeyond, sum, type Span } from './trend.ts';

/** A difference counts from this many standard errors on. Chance gives one in about a million tries. */
const SIGNIFICANT = 5;
/** No measurement counts as more exact than this part of its value. */
const MIN_ERROR = 0.004;
/** A burst or a pause among the blocks takes the result no further from the other blocks than this factor. */
const MOST_FROM_BLOCK = 1.5;
/** Shards looked at between two pauses: a few milliseconds. */
const SHARDS_PER_STEP = 20_000;

/** The mean of a span's blocks, and the square of its standard error. */
export interface Estimate {
  readonly blocks: readonly number[];
  readonly mean: number;
  readonly variance: number;
}

/** A shard's estimate, and what the shard counts for among the others: its stored load, or 1 if none of them has one. */
export interface Sample extends Estimate {
  readonly weight: number;
}

export function estimateOf(blocks: readonly number[]): Estimate {
  const mean = sum(blocks) / blocks.length;
  const squares = blocks.reduce((total, value) => total + (value - mean) ** 2, 0);
  return { blocks, mean, variance: squares / (blocks.length - 1) / blocks.length };
}

/** Student's t that is as rare as `SIGNIFICANT`, for a variance with these degrees of freedom (Fisher's expansion). */
function significantFor(freedom: number): number {
  return SIGNIFICANT + (SIGNIFICANT ** 3 + SIGNIFICANT) / (4 * Math.max(1, freedom));
}

/** The noise in the samples of shards that share a unit of load. */
export class Noise {
  /**
   * The variance for each unit of load, in the median shard with traffic. A shard's own few blocks may agree by chance:
   * a quiet shard often reports nothing but zeros.
   */
  readonly #dispersion: number;
  /** The standard errors from which one shard differs from the others. Few shards tell little about the noise, so they need more. */
  readonly #apart: number;

  constructor(samples: readonly Sample[]) {
    const active = samples.filter(({ mean }) => mean > 0);
    const dispersions = Float64Array.from(active, ({ mean, variance }) => variance / mean).sort();
    this.#dispersion = dispersions[(active.length - 1) >> 1] ?? 0;
    this.#apart = significantFor(sum(active.map(({ blocks }) => blocks.length - 1)));
  }

  /** Divides the samples into cohorts. It pauses now and then. */
  *cohorts<Each extends Sample>(samples: readonly Each[]): Generator<void, (readonly Each[])[], void> {
    const cohorts = [];
    const open = [samples];
    let seen = 0;
    for (let cohort = open.pop(); cohort !== undefined; cohort = open.pop()) {
      const isApart = this.#outliers(cohort);
      const apart = cohort.filter(isApart);
      if (apart.length === 0 || apart.length === cohort.length) cohorts.push(cohort);
      else
        open.push(
          apart,
          cohort.filter((sample) => !isApart(sample)),
        );
      seen += cohort.length;
      if (seen < SHARDS_PER_STEP) continue;
      seen = 0;
      yield;
    }
    return cohorts;
  }

  /** Returns a cohort's total load, if it differs from the stored total in every block by the factor, and by more than noise. */
  newTotal(cohort: readonly Sample[], stored: number, { blocks, factor }: Span): number | undefined {
    const totals = Array.from({ length: blocks }, (_, i) => sum(cohort.map((sample) => sample.blocks[i]!)));
    const total = estimateOf(totals);
    if (!isBeyond(totals, stored, factor) || Math.abs(this.#errors(total, stored)) < SIGNIFICANT)
      return undefined;
    return total.mean > stored
      ? Math.min(total.mean, Math.min(...totals) * MOST_FROM_BLOCK)
      : Math.max(total.mean, Math.max(...totals) / MOST_FROM_BLOCK);
  }

  /** Returns a test for the samples that do not belong with the others. Hot ones go first, because they distort the mean. */
  #outliers(cohort: readonly Sample[]): (sample: Sample) => boolean {
    const factor = sum(cohort.map(({ mean }) => mean)) / sum(cohort.map(({ weight }) => weight));
    const errors = (sample: Sample): number => this.#errors(sample, factor * sample.weight);
    if (cohort.some((sample) => errors(sample) > this.#apart))
      return (sample) => errors(sample) > this.#apart;
    if (cohort.some((sample) => errors(sample) < -this.#apart))
      return (sample) => errors(sample) < -this.#apart;
    // No single shard stands out, but together they may differ by more than their noise explains (an F-test).
    const squares = sum(cohort.map(({ mean, weight }) => (mean - factor * weight) ** 2));
    const variances = cohort.map(({ mean, variance }) => variance + (MIN_ERROR * mean) ** 2);
    const noise = sum(variances);
    const largest = variances.reduce((most, variance) => Math.max(most, variance), 0);
    const isMixed = squares > 2 * (noise + SIGNIFICANT * largest);
    return (sample) => isMixed && errors(sample) > 0;
  }

  /** By how many standard errors an estimate is above the expected load. */
  #errors({ mean, variance }: Estimate, expected: number): number {
    if (mean === expected) return 0;
    // With few requests, the variance grows with the load.
    const load = Math.max(mean, expected);
    const own = mean === 0 ? 0 : (variance * load) / mean;
    return (mean - expected) / Math.sqrt(Math.max(own, this.#dispersion * expected, (MIN_ERROR * load) ** 2));
  }
}
