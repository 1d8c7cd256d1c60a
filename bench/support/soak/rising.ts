/** The rule that tells a leak from saw-teeth and noise. */

/** The trough and the peak of a window lie this far inside its extremes, so that one odd sample moves neither. */
const OUTLIER_SHARE = 0.03;
/** Two windows cut a saw-tooth at different phases, which shifts the trough and the peak by less than this share of a tooth. */
const TOOTH_SHARE = 0.1;
/** With fewer samples, a half of the last third would not have both a trough and a peak. */
export const MIN_SAMPLES = 12;

export interface Trend {
  /** The smaller of the trough's rise and the peak's rise, in the unit of the samples. */
  readonly rise: number;
  /** The largest rise that still counts as noise. */
  readonly allowed: number;
  readonly isRising: boolean;
}

function rangeOf(window: readonly number[]): { readonly trough: number; readonly peak: number } {
  const sorted = window.toSorted((a, b) => a - b);
  const outliers = Math.floor(OUTLIER_SHARE * sorted.length);
  return { trough: sorted[outliers]!, peak: sorted[sorted.length - 1 - outliers]! };
}

/**
 * Compares the two halves of the last third of the samples. A leak lifts both the trough and the peak, whereas a saw-tooth
 * returns to both in each half. A tooth that is longer than a half can look like a leak.
 *
 * @param samples - taken at even intervals, the oldest first
 * @param slack - a rise that always counts as noise, in the unit of the samples
 * @throws {RangeError} if there are fewer than `MIN_SAMPLES` samples
 */
export function trendOf(samples: readonly number[], slack: number): Trend {
  if (samples.length < MIN_SAMPLES) throw new RangeError(`a trend needs ${MIN_SAMPLES} samples`);
  const half = Math.floor(samples.length / 6);
  const earlier = rangeOf(samples.slice(-2 * half, -half));
  const later = rangeOf(samples.slice(-half));
  const rise = Math.min(later.trough - earlier.trough, later.peak - earlier.peak);
  const tooth = Math.min(earlier.peak - earlier.trough, later.peak - later.trough);
  const allowed = Math.max(slack, TOOTH_SHARE * tooth);
  return { rise, allowed, isRising: rise > allowed };
}
