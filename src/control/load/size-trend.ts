import { REPORTS_PER_WINDOW } from './trend.ts';

/**
 * A size is written again only once it has changed by this factor and by `MIN_GROWTH_BYTES`, for
 * `LASTING_REPORTS` reports in a row.
 */
const GROWTH = 1.25;
const MIN_GROWTH_BYTES = 64 * 1024;
const LASTING_REPORTS = REPORTS_PER_WINDOW + 2;

/**
 * Follows the reports of one shard's size, and says when the size differs from the stored size both
 * materially and lastingly.
 */
export class SizeTrend {
  #sizeBytes = 0;
  /** How many reports in a row had a size that is far from the stored size. */
  #otherSizes = 0;

  add(sizeBytes: number, stored: number | undefined): void {
    this.#sizeBytes = sizeBytes;
    this.#otherSizes = isOtherSize(sizeBytes, stored) ? this.#otherSizes + 1 : 0;
  }

  newSizeBytes(stored: number | undefined): number | undefined {
    const isLasting = this.#otherSizes >= LASTING_REPORTS && isOtherSize(this.#sizeBytes, stored);
    return isLasting ? Number(this.#sizeBytes.toPrecision(3)) : undefined;
  }
}

function isOtherSize(reported: number, stored: number | undefined): boolean {
  if (stored === undefined) return reported > 0;
  const smaller = Math.min(reported, stored);
  return Math.max(reported, stored) > Math.max(smaller * GROWTH, smaller + MIN_GROWTH_BYTES);
}
