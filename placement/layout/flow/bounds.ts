import { NONE } from '../input/sets.ts';
import { CostTable, isLess, type Groups, type FlowProblem } from './problem.ts';

/** The typical bounds are the medians of this many shards. */
const SAMPLES = 9;
/** The entries of a row of bounds: to a non-replica in the position's group, to one in another, to a known broker. */
const WITHIN = 0;
const ACROSS = 1;
const KNOWN = 2;
const ENTRIES = 3;
/** The row of the typical bounds. */
const TYPICAL = 0;

/** A potential for each broker, and upper bounds of them. */
export class PotentialTable extends CostTable {
  /** By group. */
  readonly highest: CostTable;
  /** One entry, for all groups except that of nowhere. */
  readonly top = new CostTable(1);
  /** The brokers that the bounds cover. */
  groups: Groups;
  readonly #vacant: number;

  constructor({ groups, groupOf }: FlowProblem) {
    super(groupOf.length);
    this.groups = groups;
    this.#vacant = groupOf.at(-1)!;
    this.highest = new CostTable(groups.length);
  }

  /** Makes the upper bounds exact: those of one group, or of all. */
  survey(only?: number): void {
    const { highest, top, major, minor, groups } = this;
    top.set(0, -Number.MAX_VALUE, 0);
    for (let group = 0; group < groups.length; group++) {
      const members = groups[group]!;
      if (members.length === 0) highest.set(group, -Infinity, 0);
      else if (only === undefined || only === group) {
        let best = members[0]!;
        for (const b of members) if (isLess(major[best]!, minor[best]!, major[b]!, minor[b]!)) best = b;
        highest.set(group, major[best]!, minor[best]!);
      }
      if (group !== this.#vacant && highest.compare(group, top.major[0]!, top.minor[0]!) > 0)
        top.set(0, highest.major[group]!, highest.minor[group]!);
    }
  }
}

/**
 * Lower bounds of the cost of moving a position, by shard. Most shards of a large cluster are alike: a move costs a
 * copy, and may lose a zone. One test for each broker speaks for all these *typical* shards, so a search reads only
 * those that an event has made cheaper.
 *
 * The *gain* of an arc is positive if it lowers the potential at its end, and 0 if it is tight.
 */
export class Bounds {
  readonly #problem: FlowProblem;
  #rows: CostTable;
  /** By shard: where its row begins; NONE until it is needed. */
  readonly #rowOf: Int32Array;
  readonly #rowOfClass: (number | undefined)[] = [];
  readonly #vacant: number;
  #nextRow: number;

  constructor(problem: FlowProblem) {
    const shards = problem.positions.end.length;
    const rows = (this.#rows = new CostTable(ENTRIES * (SAMPLES + 1)));
    this.#problem = problem;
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

  /** Call this when a position of the shard has moved. */
  update(s: number): void {
    const { classOf } = this.#problem;
    if (classOf[s] === NONE && this.#rowOf[s]! > TYPICAL) this.#measure(s, this.#rowOf[s]!);
    else classOf[s] = this.#rowOf[s] = NONE;
  }

  /** Whether an arc of the shard is cheaper than that of a typical shard, or leads where few others do. */
  isCheap(s: number): boolean {
    if (this.#problem.hasRareArc?.[s] === 1) return true;
    const row = this.rowOf(s);
    const isBelow = (entry: number): boolean => this.#compare(row, TYPICAL, entry) < 0;
    return row !== TYPICAL && (isBelow(WITHIN) || isBelow(ACROSS) || isBelow(KNOWN));
  }

  /** The first shard from `from` on that is atypical or has known brokers to go to, or `end`. */
  skipTypical(from: number, end: number): number {
    if (this.#rows.major[TYPICAL + KNOWN] !== Infinity) return from;
    let s = from;
    while (s < end && this.rowOf(s) === TYPICAL) s++;
    return s;
  }

  rowOf(s: number): number {
    if (this.#rowOf[s] !== NONE) return this.#rowOf[s]!;
    const own = this.#problem.classOf[s]!;
    return (this.#rowOf[s] = own === NONE ? this.#newRow(s) : (this.#rowOfClass[own] ??= this.#newRow(s)));
  }

  /** The sign of this bounds the gains of a position's arcs to non-replicas. */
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

  /** The same for its arcs to known brokers. */
  knownGain(table: PotentialTable, from: number, s: number): number {
    const { known, positions } = this.#problem;
    const entry = this.rowOf(s) + KNOWN;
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

  #measure(s: number, row: number): void {
    const { positions, pinned, costs, groups, groupOf, known } = this.#problem;
    const rows = this.#rows;
    for (let entry = 0; entry < ENTRIES; entry++) rows.set(row + entry, Infinity, 0);
    if (positions.size(s) > 0) costs.select(s);
    const hasKnown = known.beyond(s, positions) > 0;
    for (let position = positions.first[s]!; position < positions.end[s]!; position++) {
      if (pinned[position] === 1) continue;
      const own = groupOf[positions.broker[position]!]!;
      const here = costs.at(positions.broker[position]!);
      for (let group = 0; group < groups.length; group++) {
        const major = groups[group]!.length === 0 ? Infinity : costs.shift(own, group);
        if (major === Infinity) continue;
        const entry = row + (group === own ? WITHIN : ACROSS);
        // `PotentialTable.top` does not cover nowhere.
        if (group === this.#vacant) rows.set(entry, -Infinity, 0);
        if (major <= rows.major[entry]!)
          rows.lower(entry, major, costs.shiftMinor(own, group) + costs.nonReplica(group) - here);
      }
      if (!hasKnown) continue;
      for (let i = known.first[s]!; i < known.end[s]!; i++) {
        const b = known.broker[i]!;
        if (positions.has(s, b)) continue;
        const minor = costs.shiftMinor(own, groupOf[b]!) + costs.at(b) - here;
        rows.lower(row + KNOWN, costs.shift(own, groupOf[b]!), minor);
      }
    }
  }
}
