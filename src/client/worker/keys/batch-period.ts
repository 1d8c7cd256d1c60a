/** A save opens a batch if no other has returned during the last 95% of its wait. */
const SILENT_PART = 0.95;

/**
 * Recognises a store that answers in batches, as a writer on a timer does: its saves return together, and none in between.
 * A store with a constant latency and no pool matches too, and gains as much from a large batch.
 * Behind a pool, a save sees others return while it waits. One long silence may be a pause of the store, so it takes two in a row.
 */
export class BatchPeriod {
  #savedAtMs = -Infinity;
  #batch = { atMs: -Infinity, tookMs: 0 };

  /** Notes a successful save. Returns how long a batch takes if the save opens a further one, and otherwise `null`. */
  note(beganAtMs: number, nowMs: number): number | null {
    const [silentMs, tookMs, previous] = [nowMs - this.#savedAtMs, nowMs - beganAtMs, this.#batch];
    this.#savedAtMs = nowMs;
    if (silentMs <= SILENT_PART * tookMs) return null;
    this.#batch = { atMs: nowMs, tookMs };
    const isInARow = silentMs > SILENT_PART * (nowMs - previous.atMs);
    return isInARow ? Math.min(tookMs, previous.tookMs) : null;
  }
}
