/** The pace is measured over this many of the last passes that finished something. */
const SAMPLES = 32;

/** Estimates when a shrinking number of moves or bytes will reach zero. */
export class FinishEstimate {
  #samples: { readonly atMs: number; readonly left: number }[] = [];

  /**
   * Notes how many moves are left. If nothing is moving, the measurement starts again, because idle time says
   * nothing about the pace.
   */
  note({ atMs, left, isMoving }: { atMs: number; left: number; isMoving: boolean }): void {
    const before = this.#samples.at(-1)?.left ?? 0;
    if (!isMoving || left > before) this.#samples = [{ atMs, left }];
    else if (left < before) this.#samples = [...this.#samples.slice(-SAMPLES), { atMs, left }];
  }

  /**
   * Corrects the amount of work that is left, for example after a shard has grown. The pace measured so far
   * still counts.
   */
  revise(left: number): void {
    const change = left - (this.#samples.at(-1)?.left ?? 0);
    if (change !== 0)
      this.#samples = this.#samples.map((sample) => ({ ...sample, left: sample.left + change }));
  }

  /**
   * Returns the time that the remaining work will take, ms, or `null` until a move has finished. The estimate
   * grows while no move finishes.
   */
  leftMs(nowMs: number): number | null {
    const first = this.#samples[0];
    const last = this.#samples.at(-1);
    if (first === undefined || last === undefined || last.left === 0) return 0;
    if (first === last) return null;
    return Math.round((last.left * (nowMs - first.atMs)) / (first.left - last.left));
  }
}
