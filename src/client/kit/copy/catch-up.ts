/** The rates of a copy and of the producers are compared over at least this time, ms. */
const WINDOW_MS = 500;
/**
 * The steps by which producers give way: how long they pause for each ms that they run. The copy's rate, as a part of theirs,
 * decides on the next step.
 */
const STEPS = [
  { pause: 0, moreBelow: 1.3, lessAbove: Infinity },
  { pause: 0.5, moreBelow: 1, lessAbove: 2 },
  { pause: 1, moreBelow: 0, lessAbove: 1.6 },
] as const;
/** A copy with less than this part of the producers' rate is stalled, and not crowded out. */
const LEAST_PART = 0.1;
/** If its lag has grown through this much help, the copy itself is too slow. Producers then have a rest, ms. */
const TRIAL = { helpMs: 5_000, restMs: 30_000 };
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
  #step = 0;
  /** The last time without the most help, or at which that help had worked. */
  #trial: Ends;
  #restsUntilMs = -Infinity;
  #lowest: Ends;

  constructor(ends: Ends) {
    this.#since = ends;
    this.#trial = ends;
    this.#lowest = ends;
  }

  /** The copy has acknowledged a message. */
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
