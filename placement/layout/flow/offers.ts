import { NONE } from '../input/sets.ts';
import { CostTable, type FlowProblem } from './problem.ts';
import { RowTable } from './row-table.ts';

/** A row has three numbers for each group: the major cost, the minor cost, and the least minor cost. */
const ENTRIES = 3;
/** With many zones, few positions have equal rows. The rows are then dropped whenever they have this many numbers. */
const MOST_KEPT = 2 ** 20;

/**
 * What it costs to move one position into each group of brokers. Bounds, potentials and paths read a position's
 * arcs through this table. The move to a broker `b` costs the entry of its group, plus `at(b)`.
 * A forbidden group has an infinite major cost, and its minor costs mean nothing.
 *
 * Every phase of a flow reads most positions again, and their costs change only when their shard moves. So the costs
 * are kept, as a row that all positions with the same costs share.
 */
export class Offers extends CostTable {
  /** For each group, a lower bound of the whole minor cost of a move to a broker that the shard does not know. */
  readonly least: Float64Array;
  readonly #problem: FlowProblem;
  readonly #shardOf: Int32Array;
  /** The groups that have a broker. No move leads into any other group. */
  readonly #groups: Int32Array;
  readonly #rows: RowTable;
  /** The row of each position, or 0 if it has none. */
  readonly #rowOf: Int32Array;
  /** The result of `costOn` for each entry of `known`, if `#hasKnownCosts` says so for the shard. */
  readonly #knownCosts: Float64Array;
  readonly #hasKnownCosts: Uint8Array;
  /** The shard of the position that was read last, and the shard that `ShardCosts` describes. */
  #shard = NONE;
  #selected = NONE;

  constructor(problem: FlowProblem) {
    super(problem.groups.length);
    this.least = new Float64Array(problem.groups.length);
    this.#problem = problem;
    this.#shardOf = problem.positions.shardOf;
    this.#groups = Int32Array.from(new Set(problem.groupOf));
    this.#rows = new RowTable(ENTRIES * this.#groups.length);
    this.#rowOf = new Int32Array(this.#shardOf.length);
    this.#knownCosts = new Float64Array(problem.known.broker.length);
    this.#hasKnownCosts = new Uint8Array(problem.positions.end.length);
    this.major.fill(Infinity);
  }

  /**
   * Fills the table for a position.
   *
   * @param major - with `minor`, a cost to add to every entry, such as the potential at which the arcs begin
   */
  read(position: number, major: number, minor: number): void {
    this.#problem.effort.steps++;
    this.#shard = this.#shardOf[position]!;
    let entry = this.#rowOf[position]! || this.#measure(position);
    const { values } = this.#rows;
    for (let i = 0; i < this.#groups.length; i++, entry += ENTRIES) {
      const group = this.#groups[i]!;
      this.major[group] = major + values[entry]!;
      this.minor[group] = minor + values[entry + 1]!;
      this.least[group] = minor + values[entry + 2]!;
    }
  }

  /** Returns the cost of putting the current shard on this broker. Call `read` first. */
  costOn(b: number): number {
    this.#select();
    return this.#problem.costs.at(b);
  }

  /** Like `costOn`, for the broker that the shard has at index `i` of `known`. */
  atKnown(i: number): number {
    const s = this.#shard;
    if (this.#hasKnownCosts[s] === 0) {
      const { first, end, broker } = this.#problem.known;
      for (let each = first[s]!; each < end[s]!; each++) this.#knownCosts[each] = this.costOn(broker[each]!);
      this.#hasKnownCosts[s] = 1;
    }
    return this.#knownCosts[i]!;
  }

  /** Drops the rows of a shard. Call it whenever one of its positions has moved, which changes no result of `costOn`. */
  forget(s: number): void {
    const { first, end } = this.#problem.positions;
    for (let position = first[s]!; position < end[s]!; position++) this.#rowOf[position] = 0;
    this.#selected = NONE;
  }

  #select(): void {
    if (this.#selected !== this.#shard) this.#problem.costs.select((this.#selected = this.#shard));
  }

  #measure(position: number): number {
    const { costs, groupOf, positions } = this.#problem;
    const { draft } = this.#rows;
    const from = positions.broker[position]!;
    const own = groupOf[from]!;
    const staying = this.costOn(from);
    for (let i = 0, entry = 0; i < this.#groups.length; i++, entry += ENTRIES) {
      const group = this.#groups[i]!;
      const isOpen = (draft[entry] = costs.shift(own, group)) < Infinity;
      draft[entry + 1] = isOpen ? costs.shiftMinor(own, group) - staying : 0;
      draft[entry + 2] = isOpen ? draft[entry + 1]! + costs.nonReplica(group) : 0;
    }
    if (this.#rows.size > MOST_KEPT) {
      this.#rows.clear();
      this.#rowOf.fill(0);
    }
    return (this.#rowOf[position] = this.#rows.store());
  }
}
