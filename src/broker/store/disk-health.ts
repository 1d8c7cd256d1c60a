import type { DiskHealth } from '../../../placement/model/index.ts';

/** A sync that takes this long is slow, ms. */
const SLOW_SYNC_MS = 1_000;
/**
 * A read that takes this long is slow, ms. A read of many large records takes a while even on a good disk.
 */
const SLOW_READ_MS = 5_000;
/** A disk counts as slow once this many of the last `SAMPLES` samples were slow. */
const SLOW_SAMPLES = 3;
const SAMPLES = 10;
/** A disk has failed while a sync or a read takes this long, ms. */
const FAILED_MS = 10_000;
/**
 * A disk has recovered after this long without a slow sync or read, ms. The wait is long because each change
 * of health moves leaderships.
 */
const RECOVERY_MS = 30_000;

/** The longest sync and the longest read since the last sample, whether finished or not. */
interface Sample {
  readonly longestMs: number;
  readonly longestReadMs: number;
  readonly nowMs: number;
}

/** Judges the broker's disk by how long its syncs and reads take. One hiccup changes nothing. */
export class DiskJudge {
  #health: DiskHealth = 'ok';
  #wasSlow: readonly boolean[] = [];
  #slowAtMs = -Infinity;

  get health(): DiskHealth {
    return this.#health;
  }

  /** Takes a sample, and returns the disk's health. Call it with each heartbeat. */
  judge({ longestMs, longestReadMs, nowMs }: Sample): DiskHealth {
    const isSlow = longestMs >= SLOW_SYNC_MS || longestReadMs >= SLOW_READ_MS;
    this.#wasSlow = [...this.#wasSlow, isSlow].slice(-SAMPLES);
    if (isSlow) {
      this.#slowAtMs = nowMs;
      if (this.#wasSlow.filter(Boolean).length >= SLOW_SAMPLES)
        this.#health = Math.max(longestMs, longestReadMs) >= FAILED_MS ? 'failed' : 'slow';
    } else if (nowMs - this.#slowAtMs >= RECOVERY_MS) this.#health = 'ok';
    else if (this.#health === 'failed') this.#health = 'slow';
    return this.#health;
  }
}
