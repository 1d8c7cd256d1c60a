/** Saves have returned together if they did so within this fraction of their time. */
export const TOGETHER_PART = 0.25;

/**
 * Recognises a store that answers in batches, as a writer on a timer does: its saves return together, and none in between.
 * A store with a constant latency and no pool matches too, and gains as much from a large batch.
 * Behind a pool, a save sees others return while it waits. One long silence may be a pause of the store, so it takes two in a row.
 */
export class BatchPeriod {
  #savedAtMs = -Infinity;
  /** The latest batch, until a save that began after it returns outside a batch. */
  #batch: { readonly atMs: number; readonly tookMs: number } | null = null;

  /** Notes a successful save. Returns how long a batch takes if the save opens a further one, and otherwise `null`. */
  note(beganAtMs: number, nowMs: number): number | null {
    const silentMs = nowMs - this.#savedAtMs;
    const tookMs = nowMs - beganAtMs;
    const previous = this.#batch;
    this.#savedAtMs = nowMs;
    if (silentMs <= (1 - TOGETHER_PART) * tookMs) {
      if (previous !== null && beganAtMs >= previous.atMs) this.#batch = null;
      return null;
    }
    this.#batch = { atMs: nowMs, tookMs };
    return previous && Math.min(tookMs, previous.tookMs);
  }
}
