import { scoreOf } from '../../model/index.ts';
import { NONE } from '../input/sets.ts';
import type { FlowProblem } from './problem.ts';
import { Rings } from './rings.ts';

/**
 * A resource gets its own table of cells if it has at least one position for every this many brokers. Smaller
 * resources share one table.
 */
const BROKERS_PER_POSITION = 8;

type Table = Readonly<Record<'cell' | 'count', Int32Array>>;

/**
 * The current state of the flow. A cell (one resource on one broker) exists only while it has a position, so
 * memory grows with the positions, and not with resources × brokers.
 */
export class Network {
  readonly problem: FlowProblem;
  /** The number of brokers, including nowhere. */
  readonly width: number;
  /** The number of positions on each broker. */
  readonly total: Int32Array;
  /** The shard of each position. */
  readonly shardOf: Int32Array;
  /** The cell of each position. An entry is valid only once the position's resource has been opened. */
  readonly cellOf: Int32Array;
  /** The broker of each cell. The next two fields are indexed by cell too. */
  readonly brokerOf: Int32Array;
  readonly resourceOf: Int32Array;
  readonly positionsOfCell: Rings;
  /**
   * For each broker, its cell of the open resource, or NONE. `count` has the number of positions in that
   * cell.
   */
  cell: Int32Array;
  count: Int32Array;
  /**
   * The resource that is being balanced by itself, without regard to the totals. It is NONE while all
   * resources are balanced together.
   */
  alone = NONE;
  readonly cellsOfResource: Rings;
  /**
   * For each resource that has been opened, the arrays that `cell` and `count` point to. They are built on
   * demand, because a small event touches few resources.
   */
  readonly #tables: (Table | undefined)[];
  /**
   * The table that all small resources share. `#inShared` is the resource whose cells the table has at
   * present.
   */
  readonly #shared: Table;
  #inShared = NONE;
  /**
   * A hash of the set of brokers. It shuffles the positions, so that successive joins do not pick the same
   * shards.
   */
  readonly #salt: number;
  /** The space in which the positions of one resource are shuffled. */
  readonly #order: Int32Array;
  readonly #unused: number[] = [];
  #cells = 0;
  #open = NONE;

  constructor(problem: FlowProblem, total: Int32Array) {
    const { positions, shares, groupOf } = problem;
    const items = positions.broker.length;
    this.problem = problem;
    this.width = groupOf.length;
    this.total = total;
    this.#salt = total.reduce((salt, _, b) => salt ^ problem.score(0, b), 0);
    this.#shared = this.#newTable();
    this.cell = this.#shared.cell;
    this.count = this.#shared.count;
    this.shardOf = positions.shardOf;
    this.#order = new Int32Array(items);
    this.cellOf = new Int32Array(items);
    this.brokerOf = new Int32Array(items);
    this.resourceOf = new Int32Array(items);
    this.positionsOfCell = new Rings({ owners: items, items });
    this.cellsOfResource = new Rings({ owners: shares.length, items });
    this.#tables = Array.from(shares, () => undefined);
  }

  /** Makes `r` the open resource, which is the resource that `cell` and `count` describe. */
  open(r: number): void {
    if (r === this.#open) return;
    this.#open = r;
    const { first } = this.problem.positions;
    const { firstShard } = this.problem;
    const isNew = this.#tables[r] === undefined;
    const isLarge =
      isNew && (first[firstShard[r + 1]!]! - first[firstShard[r]!]!) * BROKERS_PER_POSITION >= this.width;
    const table = (this.#tables[r] ??= isLarge ? this.#newTable() : this.#shared);
    this.cell = table.cell;
    this.count = table.count;
    if (table === this.#shared && this.#inShared !== r) this.#fillShared(r);
    if (isNew) this.#makeCells(r);
  }

  #newTable(): Table {
    return { cell: new Int32Array(this.width).fill(NONE), count: new Int32Array(this.width) };
  }

  #fillShared(r: number): void {
    const { cell: cellAt, count, brokerOf, cellsOfResource: cells } = this;
    const { size } = this.positionsOfCell;
    this.#inShared = r;
    cellAt.fill(NONE);
    count.fill(0);
    for (let left = cells.size[r]!, cell = cells.head(r); left > 0; left--, cell = cells.after(cell)) {
      const b = brokerOf[cell]!;
      cellAt[b] = cell;
      count[b] = size[cell]!;
    }
  }

  #makeCells(r: number): void {
    const { first, end, broker } = this.problem.positions;
    const { firstShard } = this.problem;
    // Shuffle the positions. If every broker gave its first shards, all would give the same shards, and the
    // receiving brokers would share too many shards.
    const order = this.#order;
    let count = 0;
    for (let s = firstShard[r]!; s < firstShard[r + 1]!; s++) {
      for (let position = first[s]!; position < end[s]!; position++) {
        const at = (scoreOf(position, this.#salt) >>> 2) % (count + 1);
        order[count++] = order[at]!;
        order[at] = position;
      }
    }
    for (let i = 0; i < count; i++) this.#enter(order[i]!, broker[order[i]!]!);
  }

  /** Returns the cell of a position. This opens the position's resource if it has never been open. */
  cellAt(position: number): number {
    const r = this.problem.resourceOf[this.shardOf[position]!]!;
    if (this.#tables[r] === undefined) this.open(r);
    return this.cellOf[position]!;
  }

  /**
   * Returns the cost of the arc from a cell to its broker. While a resource is balanced alone the result is
   * 0, because the balancer then charges that cost at the two ends of a path.
   */
  cellStep(r: number, b: number, count: number): number {
    return this.alone === NONE ? this.problem.cellStep(r, b, count) : 0;
  }

  /** Moves a position to another broker. The position's resource is open afterwards. */
  move(position: number, to: number): void {
    const cell = this.cellOf[position]!;
    const from = this.brokerOf[cell]!;
    this.open(this.resourceOf[cell]!);
    this.positionsOfCell.remove(cell, position);
    this.total[from]!--;
    this.total[to]!++;
    if (--this.count[from]! === 0) {
      this.cellsOfResource.remove(this.#open, cell);
      this.cell[from] = NONE;
      this.#unused.push(cell);
    }
    this.problem.positions.broker[position] = to;
    this.#enter(position, to);
  }

  #enter(position: number, b: number): void {
    if (this.count[b]!++ === 0) {
      const cell = (this.cell[b] = this.#unused.pop() ?? this.#cells++);
      this.brokerOf[cell] = b;
      this.resourceOf[cell] = this.#open;
      this.cellsOfResource.add(this.#open, cell);
    }
    this.cellOf[position] = this.cell[b]!;
    this.positionsOfCell.add(this.cell[b]!, position);
  }
}
