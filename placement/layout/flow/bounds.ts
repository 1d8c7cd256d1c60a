import { CostTable, isLess, type Problem } from './problem.ts';

/** The usual bounds are the medians of this many shards. */
const SAMPLES = 9;
const [UNMEASURED, USUAL, UNUSUAL] = [0, 1, 2];

/** A potential for each broker, and upper bounds of them. */
export class Heights extends CostTable {
  /** By group. */
  readonly highest: CostTable;
  /** One entry, for all groups except that of nowhere. */
  readonly top = new CostTable(1);
  readonly #problem: Problem;

  constructor(problem: Problem) {
    super(problem.groupOf.length);
    this.#problem = problem;
    this.highest = new CostTable(problem.groups.length);
  }

  /** Makes the upper bounds exact: those of one group, or of all. */
  survey(only?: number): void {
    const { groups, groupOf } = this.#problem;
    const { highest, top, major, minor } = this;
    top.set(0, -Infinity, 0);
    for (let group = 0; group < groups.length; group++) {
      if (only === undefined || only === group) {
        highest.set(group, -Infinity, 0);
        for (const b of groups[group]!) highest.raise(group, major[b]!, minor[b]!);
      }
      if (group !== groupOf[groupOf.length - 1]) top.raise(0, highest.major[group]!, highest.minor[group]!);
    }
  }
}

/**
 * Lower bounds of the cost of moving a seat, by shard. Most shards of a large cluster are alike: a move costs a
 * copy, and may lose a zone. One test for each broker speaks for all these *usual* shards, so a search reads only
 * those that an event has made cheaper.
 *
 * The *gain* of an arc is positive if it lowers the potential at its end, and 0 if it is tight.
 */
export class Bounds {
  readonly #problem: Problem;
  readonly #kind: Uint8Array;
  /** To a stranger in the seat's group, to one in another group, and to a known broker. */
  readonly #within: CostTable;
  readonly #across: CostTable;
  readonly #known: CostTable;
  /** The index of the usual bounds, after those of the shards. */
  readonly #usual: number;

  constructor(problem: Problem) {
    const shards = (this.#usual = problem.seats.end.length);
    this.#problem = problem;
    this.#kind = new Uint8Array(shards);
    this.#within = new CostTable(shards + 1);
    this.#across = new CostTable(shards + 1);
    this.#known = new CostTable(shards + 1);
    const sample = Array.from({ length: SAMPLES }, (_, i) => Math.floor((shards * (i + 0.5)) / SAMPLES));
    for (const s of sample) this.#measure(s);
    for (const table of [this.#within, this.#across]) {
      const median = sample.sort((s, t) => table.compare(s, table.major[t]!, table.minor[t]!))[SAMPLES >> 1]!;
      table.set(shards, table.major[median]!, table.minor[median]!);
    }
  }

  /** Call this when a seat of the shard has moved. */
  forget(s: number): void {
    this.#kind[s] = UNMEASURED;
  }

  /** Whether no arc of the shard to a stranger is cheaper than usual. Ask this first: it measures the shard. */
  isUsual(s: number): boolean {
    if (this.#kind[s] === UNMEASURED) {
      this.#measure(s);
      this.#kind[s] = this.#isCheap(this.#within, s) || this.#isCheap(this.#across, s) ? UNUSUAL : USUAL;
    }
    return this.#kind[s] === USUAL;
  }

  hasKnownArcs(s: number): boolean {
    return this.#known.major[s] !== Infinity;
  }

  /** The sign of this bounds the gains of a seat's arcs to strangers. Without a shard: of any usual seat there. */
  strangerGain({ major, minor, highest, top }: Heights, from: number, s = this.#usual): number {
    const group = this.#problem.groupOf[from]!;
    return Math.max(
      highest.compare(group, major[from]! + this.#within.major[s]!, minor[from]! + this.#within.minor[s]!),
      top.compare(0, major[from]! + this.#across.major[s]!, minor[from]! + this.#across.minor[s]!),
    );
  }

  /** The same for its arcs to known brokers. */
  knownGain(heights: Heights, from: number, s: number): number {
    if (!this.hasKnownArcs(s)) return -1;
    const { known, seats } = this.#problem;
    const major = heights.major[from]! + this.#known.major[s]!;
    const minor = heights.minor[from]! + this.#known.minor[s]!;
    let gain = -1;
    for (let i = known.first[s]!; i < known.end[s]!; i++) {
      if (!seats.has(s, known.broker[i]!)) gain = Math.max(gain, heights.compare(known.broker[i]!, major, minor));
    }
    return gain;
  }

  #isCheap({ major, minor }: CostTable, s: number): boolean {
    return isLess(major[s]!, minor[s]!, major[this.#usual]!, minor[this.#usual]!);
  }

  #measure(s: number): void {
    const { seats, pinned, costs, groups, groupOf, known } = this.#problem;
    this.#within.set(s, Infinity, 0);
    this.#across.set(s, Infinity, 0);
    this.#known.set(s, Infinity, 0);
    if (seats.size(s) > 0) costs.select(s);
    for (let seat = seats.first[s]!; seat < seats.end[s]!; seat++) {
      if (pinned[seat] === 1) continue;
      const own = groupOf[seats.broker[seat]!]!;
      const here = costs.at(seats.broker[seat]!);
      for (let group = 0; group < groups.length; group++) {
        const major = groups[group]!.length === 0 ? Infinity : costs.shift(own, group);
        if (major === Infinity) continue;
        const table = group === own ? this.#within : this.#across;
        // `Heights.top` does not cover nowhere.
        if (group === groupOf[groupOf.length - 1]) table.set(s, -Number.MAX_VALUE, 0);
        if (major <= table.major[s]!) table.lower(s, major, costs.shiftMinor(own, group) + costs.stranger(group) - here);
      }
      for (let i = known.first[s]!; i < known.end[s]!; i++) {
        const b = known.broker[i]!;
        if (seats.has(s, b)) continue;
        this.#known.lower(s, costs.shift(own, groupOf[b]!), costs.shiftMinor(own, groupOf[b]!) + costs.at(b) - here);
      }
    }
  }
}
