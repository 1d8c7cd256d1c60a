/** The rates of a copy and of the producers are compared over at least this time, ms. */
const WINDOW_MS = 500;
/** Producers give way to a copy whose rate is within these parts of theirs. A slower one would not catch up anyway. */
const HELPED = { from: 0.55, below: 1.3, untilAbove: 2 };
/** A copy that has not answered, or not gained, for this long is no longer waited for, ms. */
const PATIENCE_MS = 10_000;

interface Ends {
  readonly ofCopy: number;
  readonly ofLeader: number;
  readonly atMs: number;
}

/** How a copy that is out of sync fares against the producers of its shard. */
export class CatchUp {
  #since: Ends;
  #isCrowdedOut = false;
  #lowestLag: number;
  #gainedAtMs: number;

  constructor(ends: Ends) {
    this.#since = ends;
    this.#lowestLag = ends.ofLeader - ends.ofCopy;
    this.#gainedAtMs = ends.atMs;
  }

  /** The copy has acknowledged a message. */
  note(ends: Ends, isThrottled: boolean): void {
    const { ofCopy, ofLeader, atMs } = ends;
    if (ofLeader - ofCopy < this.#lowestLag) [this.#lowestLag, this.#gainedAtMs] = [ofLeader - ofCopy, atMs];
    if (atMs - this.#since.atMs < WINDOW_MS) return;
    const part = (ofCopy - this.#since.ofCopy) / (ofLeader - this.#since.ofLeader);
    const enough = this.#isCrowdedOut ? HELPED.untilAbove : HELPED.below;
    this.#isCrowdedOut = !isThrottled && part >= HELPED.from && part < enough;
    this.#since = ends;
  }

  isCrowdedOut(nowMs: number): boolean {
    return this.#isCrowdedOut && nowMs - this.#since.atMs < PATIENCE_MS;
  }

  gains(nowMs: number): boolean {
    return nowMs - this.#gainedAtMs < PATIENCE_MS;
  }
}
