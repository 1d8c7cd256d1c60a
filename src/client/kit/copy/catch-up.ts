/** The rates of a copy and of the producers are compared over at least this time, ms. */
const WINDOW_MS = 500;
/**
 * The steps by which producers are slowed down. `pause` is how long they pause for each ms that they run. The
 * ratio of the copy's rate to theirs chooses the next step.
 */
const STEPS = [
  { pause: 0, moreBelow: 1.3, lessAbove: Infinity },
  { pause: 0.5, moreBelow: 1, lessAbove: 2 },
  { pause: 1, moreBelow: 0, lessAbove: 1.6 },
] as const;
/**
 * A copy that reaches less than this fraction of the producers' rate counts as stalled, so slowing the
 * producers would not help it.
 */
const LEAST_PART = 0.1;
/**
 * If a copy's lag still grows after `helpMs` at the highest step, the copy itself is too slow. Producers then
 * run unpaused for `restMs`.
 */
const TRIAL = { helpMs: 5_000, restMs: 30_000 };
/** A copy that has not answered, or not gained, for this long is no longer waited for, ms. */
const PATIENCE_MS = 10_000;

interface Ends {
  readonly ofCopy: number;
  readonly ofLeader: number;
  readonly atMs: number;
}

/**
 * Tracks whether an out-of-sync copy gains on the producers of its shard, and decides how much the producers
 * must pause for it.
 */
export class CatchUp {
  #since: Ends;
  #step = 0;
  /**
   * The offsets at the last time when the step was below the highest, or the lag had shrunk at the highest.
   */
  #trial: Ends;
  #restsUntilMs = -Infinity;
  #lowest: Ends;

  constructor(ends: Ends) {
    this.#since = ends;
    this.#trial = ends;
    this.#lowest = ends;
  }

  /** Records the copy's progress after it has acknowledged a message, and adjusts the step. */
  note(ends: Ends, isThrottled: boolean): void {
    const { ofCopy, ofLeader, atMs } = ends;
    if (lagOf(ends) < lagOf(this.#lowest)) this.#lowest = ends;
    if (atMs - this.#since.atMs < WINDOW_MS) return;
    const part = (ofCopy - this.#since.ofCopy) / Math.max(1, ofLeader - this.#since.ofLeader);
    this.#since = ends;
    if (this.#step < STEPS.length - 1 || lagOf(ends) < lagOf(this.#trial)) this.#trial = ends;
    if (atMs - this.#trial.atMs >= TRIAL.helpMs) this.#restsUntilMs = atMs + TRIAL.restMs;
    const { moreBelow, lessAbove } = STEPS[this.#step]!;
    if (isThrottled || part < LEAST_PART || atMs < this.#restsUntilMs) this.#step = 0;
    else this.#step += Number(part < moreBelow) - Number(part > lessAbove);
  }

  /** Returns how long producers should pause for each ms that they run. */
  pausePart(nowMs: number): number {
    return nowMs - this.#since.atMs < PATIENCE_MS ? STEPS[this.#step]!.pause : 0;
  }

  gains(nowMs: number, withinMs = PATIENCE_MS): boolean {
    return nowMs - this.#lowest.atMs < withinMs;
  }
}

function lagOf({ ofCopy, ofLeader }: Ends): number {
  return ofLeader - ofCopy;
}
