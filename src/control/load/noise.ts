// Tells real changes of load from the noise of measurement. Shards whose loads have changed alike, within the
// noise, form a *cohort*. All loads of a cohort are multiplied by one factor, so their proportions stay as
// they were.
// Example: 64 shards without a load have each seen between 0 and 5 requests. That is chance, so all get the
// same load. Later all become three times as busy, and one shard thirty times. That shard is a cohort of its
// own.
import { sum } from '../../platform/sum.ts';
import { isBeyond, type Span } from './trend.ts';

/**
 * A difference is significant from this many standard errors on. Chance produces such a difference about once
 * in a million tries.
 */
const SIGNIFICANT = 5;
/** The least error that any measurement is assumed to have, as a fraction of its value. */
const MIN_ERROR = 0.004;
/**
 * A new total is at most this factor above its lowest block, or below its highest block. The limit keeps one
 * burst or pause from deciding the result.
 */
const MOST_FROM_BLOCK = 1.5;
/** How many shards are examined between two pauses. That takes a few milliseconds. */
const SHARDS_PER_STEP = 20_000;

/** The mean of a span's blocks, and the square of its standard error. */
export interface Estimate {
  readonly blocks: readonly number[];
  readonly mean: number;
  readonly variance: number;
}

/**
 * A shard's estimate, with the shard's weight in its cohort. The weight is the stored load, or 1 if the
 * shards have no stored load.
 */
export interface Sample extends Estimate {
  readonly weight: number;
}

export function estimateMean(blocks: readonly number[]): Estimate {
  const mean = sum(blocks) / blocks.length;
  const squares = blocks.reduce((total, value) => total + (value - mean) ** 2, 0);
  return { blocks, mean, variance: squares / (blocks.length - 1) / blocks.length };
}

/**
 * Returns the value of Student's t that is as rare as `SIGNIFICANT` standard errors, for these degrees of
 * freedom (Fisher's expansion).
 */
function significantFor(freedom: number): number {
  return SIGNIFICANT + (SIGNIFICANT ** 3 + SIGNIFICANT) / (4 * Math.max(1, freedom));
}

/** Estimates the noise in the samples of a set of shards, whose loads must be in the same unit. */
export class Noise {
  /**
   * The variance per unit of load, taken from the median shard with traffic. A shard's own few blocks may
   * agree by chance: a quiet shard often reports nothing but zeros.
   */
  readonly #dispersion: number;
  /**
   * The number of standard errors by which a shard must differ to leave its cohort. It is higher if there are
   * few shards, because they tell little about the noise.
   */
  readonly #apart: number;

  constructor(samples: readonly Sample[]) {
    const active = samples.filter(({ mean }) => mean > 0);
    const dispersions = Float64Array.from(active, ({ mean, variance }) => variance / mean).sort();
    this.#dispersion = dispersions[(active.length - 1) >> 1] ?? 0;
    this.#apart = significantFor(sum(active.map(({ blocks }) => blocks.length - 1)));
  }

  /**
   * Divides the samples into cohorts. The generator yields now and then, so that the caller can let other
   * work run.
   */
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

  /**
   * Returns a cohort's new total load, or `undefined` if it has not changed. The total must differ from the
   * stored total by the span's factor in every block, and by more than the noise.
   */
  newTotal(cohort: readonly Sample[], stored: number, { blocks, factor }: Span): number | undefined {
    const totals = Array.from({ length: blocks }, (_, i) => sum(cohort.map((sample) => sample.blocks[i]!)));
    const total = estimateMean(totals);
    if (!isBeyond(totals, stored, factor) || Math.abs(this.#errors(total, stored)) < SIGNIFICANT)
      return undefined;
    return total.mean > stored
      ? Math.min(total.mean, Math.min(...totals) * MOST_FROM_BLOCK)
      : Math.max(total.mean, Math.max(...totals) / MOST_FROM_BLOCK);
  }

  /**
   * Returns a test that is true for the samples that do not belong in the cohort. Hot shards are split off
   * first, because they distort the mean.
   */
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

  /**
   * Returns by how many standard errors an estimate is above the expected load. The result is negative if it
   * is below.
   */
  #errors({ mean, variance }: Estimate, expected: number): number {
    if (mean === expected) return 0;
    // With few requests the variance grows with the load, so scale the variance to the higher of the two
    // loads.
    const load = Math.max(mean, expected);
    const own = mean === 0 ? 0 : (variance * load) / mean;
    return (mean - expected) / Math.sqrt(Math.max(own, this.#dispersion * expected, (MIN_ERROR * load) ** 2));
  }
}
