import { NONE } from '../input/sets.ts';
import type { FlowProblem } from './problem.ts';
import { Rings } from './rings.ts';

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
  readonly cell: Int32Array;
  readonly count: Int32Array;
  /** The one resource that is being balanced without regard to totals; NONE while all are balanced together. */
  alone = NONE;
  readonly cellsOfResource: Rings;
  /** By resource: 1 once it has been open. A small event needs the cells of few. */
  readonly #hasCells: Uint8Array;
  readonly #unused: number[] = [];
  #cells = 0;
  #open = NONE;

  constructor(problem: FlowProblem, total: Int32Array) {
    const { positions, shares, groupOf } = problem;
    const items = positions.broker.length;
    this.problem = problem;
    this.width = groupOf.length;
    this.total = total;
    this.cell = new Int32Array(this.width);
    this.count = new Int32Array(this.width);
    this.shardOf = positions.shardOf;
    this.cellOf = new Int32Array(items);
    this.brokerOf = new Int32Array(items);
    this.resourceOf = new Int32Array(items);
    this.positionsOfCell = new Rings({ owners: items, items });
    this.cellsOfResource = new Rings({ owners: shares.length, items });
    this.#hasCells = new Uint8Array(shares.length);
  }

  /** Lets `cell`, `count` and `cellStep` describe a resource. */
  open(r: number): void {
    if (r === this.#open) return;
    this.#open = r;
    const { cell: cellAt, count, brokerOf, cellsOfResource: cells } = this;
    const { size } = this.positionsOfCell;
    cellAt.fill(NONE);
    count.fill(0);
    for (let left = cells.size[r]!, cell = cells.head(r); left > 0; left--, cell = cells.after(cell)) {
      const b = brokerOf[cell]!;
      cellAt[b] = cell;
      count[b] = size[cell]!;
    }
    if (this.#hasCells[r] === 1) return;
    this.#hasCells[r] = 1;
    const { positions, firstShard } = this.problem;
    for (let s = firstShard[r]!; s < firstShard[r + 1]!; s++)
      for (let position = positions.first[s]!; position < positions.end[s]!; position++)
        this.#enter(position, positions.broker[position]!);
  }

  /** The cell of a position. It may open the position's resource. */
  cellAt(position: number): number {
    const r = this.problem.resourceOf[this.shardOf[position]!]!;
    if (this.#hasCells[r] === 0) this.open(r);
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
