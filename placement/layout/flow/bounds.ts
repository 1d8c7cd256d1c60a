import { NONE } from '../input/sets.ts';
import type { Offers } from './offers.ts';
import { CostTable, isLess, type Groups, type FlowProblem } from './problem.ts';

/** The bounds of a typical shard are the medians over a sample of this many shards. */
const SAMPLES = 9;
/**
 * A row of bounds has three entries, each the least cost of one kind of move: to a broker without a copy in
 * the same group (WITHIN), to such a broker in another group (ACROSS), and to a broker that the shard knows
 * (KNOWN).
 */
const WITHIN = 0;
const ACROSS = 1;
const KNOWN = 2;
const ENTRIES = 3;
/** The first row of the table has the bounds of a typical shard. */
const TYPICAL = 0;

/** A potential for each broker, with upper bounds that let a search skip whole groups of brokers. */
export class PotentialTable extends CostTable {
  /** The highest potential in each group. */
  readonly highest: CostTable;
  /** The highest potential of any real broker, as a table with a single entry. */
  readonly top = new CostTable(1);
  /** The brokers that `highest` and `top` cover, by group. */
  groups: Groups;
  readonly #vacant: number;

  constructor({ groups, groupOf }: FlowProblem) {
    super(groupOf.length);
    this.groups = groups;
    this.#vacant = groupOf.at(-1)!;
    this.highest = new CostTable(groups.length);
  }

  /** Recomputes `highest` and `top` from the potentials: for the group `only`, or for all groups. */
  survey(only?: number): void {
    const { highest, top, major, minor, groups } = this;
    top.set(0, -Number.MAX_VALUE, 0);
    for (let group = 0; group < groups.length; group++) {
      const members = groups[group]!;
      if (members.length === 0) highest.set(group, -Infinity, 0);
      else if (only === undefined || only === group) {
        let best = members[0]!;
        for (let i = 1; i < members.length; i++) {
          const b = members[i]!;
          if (isLess(major[best]!, minor[best]!, major[b]!, minor[b]!)) best = b;
        }
        highest.set(group, major[best]!, minor[best]!);
      }
      if (group !== this.#vacant && highest.compare(group, top.major[0]!, top.minor[0]!) > 0)
        top.set(0, highest.major[group]!, highest.minor[group]!);
    }
  }
}

/**
 * Lower bounds of the cost of moving a position, for each shard. Most shards of a large cluster are alike: a
 * move costs a copy, and may lose a zone. One test for each broker covers all these *typical* shards, so a
 * search reads only the shards that an event has made cheaper to move.
 *
 * The *gain* of an arc is 1 if the arc lowers the potential at its end, 0 if the arc is tight, and -1 otherwise.
 */
export class Bounds {
  readonly #problem: FlowProblem;
  #rows: CostTable;
  /** For each shard, the index at which its row of bounds begins, or NONE until the row is first needed. */
  readonly #rowOf: Int32Array;
  readonly #rowOfClass = new Map<number, number>();
  readonly #offers: Offers;
  readonly #vacant: number;
  #nextRow: number;

  constructor(problem: FlowProblem, offers: Offers) {
    const shards = problem.positions.end.length;
    const rows = (this.#rows = new CostTable(ENTRIES * (SAMPLES + 1)));
    this.#problem = problem;
    this.#offers = offers;
    this.#rowOf = new Int32Array(shards).fill(NONE);
    this.#vacant = problem.groupOf.at(-1)!;
    const sample = Array.from({ length: Math.min(shards, SAMPLES) }, (_, i) => ENTRIES * (i + 1));
    sample.forEach((row, i) => this.#measure(Math.floor((shards * (i + 0.5)) / sample.length), row));
    for (const entry of [WITHIN, ACROSS, KNOWN]) {
      const median = sample.sort((a, b) => this.#compare(a, b, entry))[sample.length >> 1] ?? TYPICAL;
      rows.set(TYPICAL + entry, rows.major[median + entry]!, rows.minor[median + entry]!);
    }
    // The rows of the samples are free again, so only the typical row is in use.
    this.#nextRow = ENTRIES;
  }

  /** Refreshes the bounds of a shard. Call it whenever one of the shard's positions has moved. */
  update(s: number): void {
    const { classOf } = this.#problem;
    if (classOf[s] === NONE && this.#rowOf[s]! > TYPICAL) this.#measure(s, this.#rowOf[s]!);
    else classOf[s] = this.#rowOf[s] = NONE;
  }

  /**
   * Whether the shard has an arc that is cheaper than that of a typical shard, or an arc to a broker that few
   * other shards can reach.
   */
  isCheap(s: number): boolean {
    if (this.#problem.hasRareArc?.[s] === 1) return true;
    const row = this.rowOf(s);
    if (row === TYPICAL) return false;
    for (let entry = 0; entry < ENTRIES; entry++) if (this.#compare(row, TYPICAL, entry) < 0) return true;
    return false;
  }

  /**
   * Returns the first shard from `from` on that is not typical or has known brokers to go to. Returns `end`
   * if there is none.
   */
  skipTypical(from: number, end: number): number {
    if (this.#rows.major[TYPICAL + KNOWN] !== Infinity) return from;
    let s = from;
    while (s < end && this.rowOf(s) === TYPICAL) s++;
    return s;
  }

  rowOf(s: number): number {
    const row = this.#rowOf[s]!;
    return row === NONE ? this.#findRow(s) : row;
  }

  #findRow(s: number): number {
    const own = this.#problem.classOf[s]!;
    let row = this.#rowOfClass.get(own);
    if (row === undefined) {
      row = this.#newRow(s);
      if (own !== NONE) this.#rowOfClass.set(own, row);
    }
    return (this.#rowOf[s] = row);
  }

  /**
   * Returns an upper bound of the gain of moving a position from the broker `from` to a broker without a
   * copy.
   */
  nonReplicaGain({ major, minor, highest, top }: PotentialTable, from: number, row = TYPICAL): number {
    const rows = this.#rows;
    const group = this.#problem.groupOf[from]!;
    return Math.max(
      highest.compare(
        group,
        major[from]! + rows.major[row + WITHIN]!,
        minor[from]! + rows.minor[row + WITHIN]!,
      ),
      top.compare(0, major[from]! + rows.major[row + ACROSS]!, minor[from]! + rows.minor[row + ACROSS]!),
    );
  }

  /** Like `nonReplicaGain`, for the arcs to the brokers that the shard knows. */
  knownGain(table: PotentialTable, from: number, s: number, row: number): number {
    const { known, positions } = this.#problem;
    const entry = row + KNOWN;
    const major = table.major[from]! + this.#rows.major[entry]!;
    if (major === Infinity) return -1;
    const minor = table.minor[from]! + this.#rows.minor[entry]!;
    let gain = -1;
    for (let i = known.first[s]!; i < known.end[s]!; i++) {
      const own = table.compare(known.broker[i]!, major, minor);
      if (own > gain && !positions.has(s, known.broker[i]!)) gain = own;
    }
    return gain;
  }

  #compare(a: number, b: number, entry: number): number {
    return this.#rows.compare(a + entry, this.#rows.major[b + entry]!, this.#rows.minor[b + entry]!);
  }

  #newRow(s: number): number {
    const row = this.#nextRow;
    if (row === this.#rows.major.length) this.#rows = this.#rows.doubled();
    this.#measure(s, row);
    for (let entry = 0; entry < ENTRIES; entry++) {
      if (this.#compare(row, TYPICAL, entry) === 0) continue;
      this.#nextRow += ENTRIES;
      return row;
    }
    return TYPICAL;
  }

  /**
   * Writes the three bounds of shard `s` into the row that begins at `row`. Each is the least cost, over the
   * shard's copies that may move, of one kind of move: WITHIN, ACROSS or KNOWN.
   */
  #measure(s: number, row: number): void {
    const { positions, pinned, groups, groupOf, known } = this.#problem;
    const rows = this.#rows;
    const offers = this.#offers;
    for (let entry = 0; entry < ENTRIES; entry++) rows.set(row + entry, Infinity, 0);
    const hasKnown = known.beyond(s, positions) > 0;
    for (let position = positions.first[s]!; position < positions.end[s]!; position++) {
      if (pinned[position] === 1) continue;
      const own = groupOf[positions.broker[position]!]!;
      offers.read(position, 0, 0);
      // One bound covers all brokers of a group that the shard does not know, so they are not visited one by one.
      for (let group = 0; group < groups.length; group++) {
        const major = groups[group]!.length === 0 ? Infinity : offers.major[group]!;
        if (major === Infinity) continue;
        const entry = row + (group === own ? WITHIN : ACROSS);
        // `PotentialTable.top` does not cover the broker `nowhere`, so an arc to that broker gets no bound.
        if (group === this.#vacant) rows.set(entry, -Infinity, 0);
        rows.lower(entry, major, offers.least[group]!);
      }
      if (!hasKnown) continue;
      // A known broker can be cheaper than the rest of its group, so each one is measured.
      for (let i = known.first[s]!; i < known.end[s]!; i++) {
        const b = known.broker[i]!;
        if (positions.has(s, b)) continue;
        const group = groupOf[b]!;
        if (offers.major[group] === Infinity) continue;
        rows.lower(row + KNOWN, offers.major[group]!, offers.minor[group]! + offers.atKnown(i));
      }
    }
  }
}
