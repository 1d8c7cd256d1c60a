import { scoreOf } from '../../model/index.ts';
import { NONE } from '../input/sets.ts';
import type { FlowProblem } from './problem.ts';
import { Rings } from './rings.ts';

/** A resource keeps a table of its cells if it has a position for this many brokers. */
const BROKERS_PER_POSITION = 8;

type Table = Readonly<Record<'cell' | 'count', Int32Array>>;

/** The present flow. Only cells with a position exist, so memory grows with the positions, not with resources × brokers. */
export class Network {
  readonly problem: FlowProblem;
  /** The number of brokers, including nowhere. */
  readonly width: number;
  /** By broker: its positions. */
  readonly total: Int32Array;
  /** By position. */
  readonly shardOf: Int32Array;
  /** Only for a resource that has been open. */
  readonly cellOf: Int32Array;
  /** By cell. */
  readonly brokerOf: Int32Array;
  readonly resourceOf: Int32Array;
  readonly positionsOfCell: Rings;
  /** By broker: its cell of the open resource, or NONE, and the positions in it. */
  cell: Int32Array;
  count: Int32Array;
  /** The one resource that is being balanced without regard to totals; NONE while all are balanced together. */
  alone = NONE;
  readonly cellsOfResource: Rings;
  /** By resource: where `cell` and `count` are, once it has been open. A small event needs the cells of few. */
  readonly #tables: (Table | undefined)[];
  /** The table that small resources share, and the one whose cells it has. */
  readonly #shared: Table;
  #inShared = NONE;
  /** Stands for the brokers, so that one join after another does not pick the same shards. */
  readonly #salt: number;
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
    this.cellOf = new Int32Array(items);
    this.brokerOf = new Int32Array(items);
    this.resourceOf = new Int32Array(items);
    this.positionsOfCell = new Rings({ owners: items, items });
    this.cellsOfResource = new Rings({ owners: shares.length, items });
    this.#tables = shares.map(() => undefined);
  }

  /** Lets `cell`, `count` and `cellStep` describe a resource. */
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
    // Brokers that all gave their first shards would give the same ones, and so tie those that take them into groups.
    const order: number[] = [];
    for (let s = firstShard[r]!; s < firstShard[r + 1]!; s++) {
      for (let position = first[s]!; position < end[s]!; position++) {
        const at = (scoreOf(position, this.#salt) >>> 2) % (order.length + 1);
        order.push(at === order.length ? position : order[at]!);
        order[at] = position;
      }
    }
    for (const position of order) this.#enter(position, broker[position]!);
  }

  /** The cell of a position. It may open the position's resource. */
  cellAt(position: number): number {
    const r = this.problem.resourceOf[this.shardOf[position]!]!;
    if (this.#tables[r] === undefined) this.open(r);
    return this.cellOf[position]!;
  }

  /** The cost of the arc from a cell to its broker. A resource that is alone pays it at the ends of a path. */
  cellStep(r: number, b: number, count: number): number {
    return this.alone === NONE ? this.problem.cellStep(this.problem.shares[r]!, b, count) : 0;
  }

  /** Moves a position, and leaves its resource open. */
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
