import { Sets } from '../input/sets.ts';
import type { Network } from './network.ts';
import type { Potentials } from './potentials.ts';

/** How many of a broker's typical positions a search tries. If only others lead on, the next phase names one of them. */
const PATIENCE = { least: 32, part: 1 / 64 };
/** A prime. Positions this far apart belong to different resources, whose cells fill independently. */
const STRIDE = 1_000_003;

/** Chooses the positions that a search tries at each broker. Some of them may have left it. */
export class Candidates {
  readonly #network: Network;
  readonly #potentials: Potentials;
  /** By broker: all positions that it could give at the start. */
  readonly #stock: Sets;
  /** By broker: typical positions with a tight arc to a known broker, and positions that no other can stand in for. */
  #typical: number[][] = [];
  #mustTry: number[][] = [];
  /** By broker: the positions drawn so far. A search continues where the last one stopped. */
  readonly #draws: Int32Array;

  constructor(network: Network, potentials: Potentials) {
    const { positions, pinned } = network.problem;
    const first = new Int32Array(network.width + 1);
    network.total.forEach((count, b) => (first[b + 1] = first[b]! + count));
    this.#network = network;
    this.#potentials = potentials;
    // Brokers that drew in step would pick the same resources, and heap the shards with a doubled zone there.
    this.#draws = network.total.map((_, b) => network.problem.score(0, b) >>> 12);
    this.#stock = new Sets(first);
    for (let s = 0; s < positions.end.length; s++) {
      for (let position = positions.first[s]!; position < positions.end[s]!; position++) {
        if (pinned[position] === 0) this.#stock.add(positions.broker[position]!, position);
      }
    }
  }

  /** Call this when the potentials have changed. */
  collect(): void {
    const { width, problem, shardOf } = this.#network;
    const { candidates, tree, bounds } = this.#potentials;
    this.#typical = Array.from({ length: width }, () => []);
    this.#mustTry = this.#typical.map(() => []);
    for (const position of tree) this.add(position);
    for (const positions of candidates) {
      for (const position of positions) {
        (bounds.isCheap(shardOf[position]!) ? this.#mustTry : this.#typical)[
          problem.positions.broker[position]!
        ]!.push(position);
      }
    }
  }

  /** Makes every search of this phase try the position. */
  add(position: number): void {
    this.#mustTry[this.#network.problem.positions.broker[position]!]?.push(position);
  }

  /** How many positions one search tries. */
  count(b: number): number {
    const { bounds, broker } = this.#potentials;
    const stock = bounds.nonReplicaGain(broker, b) >= 0 ? this.#stock.size(b) : 0;
    return this.#mustTry[b]!.length + patience(this.#typical[b]!.length) + patience(stock);
  }

  /** @param left The tries that the search has left at the broker after this one. */
  draw(b: number, left: number): number {
    const mustTry = this.#mustTry[b]!;
    const typical = this.#typical[b]!;
    const turn = this.#draws[b]!++;
    // Rare arcs come first, or a search would reach every broker before it finds one.
    const nth = this.#network.problem.hasRareArc === undefined ? left : Math.max(0, this.count(b) - 1 - left);
    if (nth < mustTry.length) return mustTry[turn % mustTry.length]!;
    if (nth < mustTry.length + patience(typical.length)) return typical[(turn * STRIDE) % typical.length]!;
    return this.#stock.broker[this.#stock.first[b]! + ((turn * STRIDE) % this.#stock.size(b))]!;
  }
}

function patience(positions: number): number {
  return Math.min(positions, Math.max(PATIENCE.least, Math.floor(positions * PATIENCE.part)));
}
