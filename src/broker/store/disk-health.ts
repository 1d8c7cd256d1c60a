import type { DiskHealth } from '../../../placement/model/index.ts';

/** A sync that takes this long is slow, ms. */
const SLOW_SYNC_MS = 1_000;
/** A disk is slow after this many slow ones among the last `LOOKS` looks. */
const SLOW_LOOKS = 3;
const LOOKS = 10;
/** A disk has failed while a sync takes this long, ms. */
const FAILED_SYNC_MS = 10_000;
/** A disk has recovered after this long without a slow sync, ms. Each change of mind moves leaderships. */
const RECOVERY_MS = 30_000;

/** Judges the broker's disk by how long its syncs take. One hiccup changes nothing. */
export class DiskJudge {
  #health: DiskHealth = 'ok';
  #wasSlow: readonly boolean[] = [];
  #slowAtMs = -Infinity;

  get health(): DiskHealth {
    return this.#health;
  }

  /** Takes the longest sync since the last look, finished or not. Call it with each heartbeat. */
  look({ longestMs, nowMs }: { readonly longestMs: number; readonly nowMs: number }): DiskHealth {
    const isSlow = longestMs >= SLOW_SYNC_MS;
    this.#wasSlow = [...this.#wasSlow, isSlow].slice(-LOOKS);
    if (isSlow) {
      this.#slowAtMs = nowMs;
      if (this.#wasSlow.filter(Boolean).length >= SLOW_LOOKS)
        this.#health = longestMs >= FAILED_SYNC_MS ? 'failed' : 'slow';
    } else if (nowMs - this.#slowAtMs >= RECOVERY_MS) this.#health = 'ok';
    else if (this.#health === 'failed') this.#health = 'slow';
    return this.#health;
  }
}
