import type { Clock } from '../../platform/clock.ts';

/** Two wall clocks agree if they differ by no more than this, ms. */
export const CLOCK_TOLERANCE_MS = 5_000;

/** How the wall clocks of the members compare. */
export interface ClockStatus {
  /** Whether most of the known clocks agree, and at least two. */
  readonly isConfirmed: boolean;
  /** How far each member's clock is ahead of the time that this node uses, ms. */
  readonly offsetsMs: ReadonlyMap<string, number>;
  /** The members that differ from the majority. Without a majority, that is all of them. */
  readonly wrong: readonly string[];
}

/** The status of a node that compares its clock with no other. */
export const NO_CLOCKS: ClockStatus = { isConfirmed: false, offsetsMs: new Map(), wrong: [] };

/**
 * The wall clocks of the members, as one of them knows them. Epochs, tokens, backups and the history take their time from
 * here, so a node whose own clock is outvoted goes by the clocks of the others.
 */
export class WallClocks {
  /** The machine's clock, with the wall time of the majority. */
  readonly agreed: Clock;
  readonly own: Clock;
  readonly #self: string;
  /**
   * The last reading of each other member's clock. `atMs` is monotonic, so that a jump of this machine's wall
   * clock is outvoted at once.
   */
  readonly #readings = new Map<string, { readonly wallMs: number; readonly atMs: number }>();

  constructor(self: string, own: Clock) {
    this.#self = self;
    this.own = own;
    this.agreed = {
      now: () => own.now(),
      wallNow: () => this.#agreedMs(this.#readAll()),
      setTimeout: (callback, delayMs) => own.setTimeout(callback, delayMs),
      clearTimeout: (timer) => own.clearTimeout(timer),
      defer: (callback) => own.defer(callback),
    };
  }

  /**
   * Records the clock readings that a member has reported. Its reading of a third member's clock counts only
   * until that clock is read directly.
   */
  note(member: string, times: Iterable<readonly [string, number]>, atMs: number): void {
    for (const [id, wallMs] of times)
      if (id === member || (id !== this.#self && !this.#readings.has(id)))
        this.#readings.set(id, { wallMs, atMs });
  }

  /**
   * Forgets the clocks of nodes that are no longer members. An unreachable member keeps its last reading,
   * which still breaks ties.
   */
  keep(members: readonly string[]): void {
    for (const id of this.#readings.keys()) if (!members.includes(id)) this.#readings.delete(id);
  }

  get status(): ClockStatus {
    const times = [...this.times()];
    const all = times.map(([, ms]) => ms);
    const agreedMs = this.#agreedMs(all);
    return {
      isConfirmed: all.length > 1 && hasMajority(agreedMs, all),
      offsetsMs: new Map(times.map(([id, ms]) => [id, ms - agreedMs])),
      wrong: times.flatMap(([id, ms]) => (hasMajority(ms, all) ? [] : id)).sort(),
    };
  }

  /** What each clock shows now, this node's own first. */
  times(): Map<string, number> {
    const ids = [this.#self, ...this.#readings.keys()];
    return new Map(this.#readAll().map((ms, i) => [ids[i]!, ms]));
  }

  /** Returns the values of `times`. Every write asks for them. */
  #readAll(): number[] {
    const nowMs = this.own.now();
    const all = [this.own.wallNow()];
    for (const { wallMs, atMs } of this.#readings.values()) all.push(Math.round(wallMs + nowMs - atMs));
    return all;
  }

  #agreedMs(all: readonly number[]): number {
    return all.find((ms) => hasMajority(ms, all)) ?? all[0]!;
  }
}

function hasMajority(ms: number, all: readonly number[]): boolean {
  return 2 * all.filter((other) => Math.abs(other - ms) <= CLOCK_TOLERANCE_MS).length > all.length;
}
