import { Sets } from '../input/sets.ts';
import type { Network } from './network.ts';
import type { Potentials } from './potentials.ts';

/**
 * A search tries the fraction `part` of a broker's typical positions, but at least `least`. If the only way
 * on is through an untried position, the next phase finds that position.
 */
const PATIENCE = { least: 32, part: 1 / 64 };
/**
 * The step between two positions that a search draws. It is a large prime, so that consecutive draws hit
 * different resources, whose cells fill independently.
 */
const STRIDE = 1_000_003;

/**
 * Chooses the positions that a search tries at each broker. The lists are not updated after a move, so a
 * position may have left the broker.
 */
export class Candidates {
  readonly #network: Network;
  readonly #potentials: Potentials;
  /** For each broker, all positions that the broker could give away at the start. */
  readonly #stock: Sets;
  /**
   * For each broker, the typical positions with a tight arc to a known broker. `#mustTry` has the positions
   * for which no other position can stand in.
   */
  #typical: number[][] = [];
  #mustTry: number[][] = [];
  /**
   * For each broker, how many positions have been drawn so far. A search continues where the last search
   * stopped.
   */
  readonly #draws: Int32Array;

  constructor(network: Network, potentials: Potentials) {
    const { positions, pinned } = network.problem;
    const first = new Int32Array(network.width + 1);
    network.total.forEach((count, b) => (first[b + 1] = first[b]! + count));
    this.#network = network;
    this.#potentials = potentials;
    // Each broker starts at its own offset. Brokers that drew in step would pick the same resources, and
    // those resources would get all shards with two copies in a zone.
    this.#draws = network.total.map((_, b) => network.problem.score(0, b) >>> 12);
    this.#stock = new Sets(first);
    for (let s = 0; s < positions.end.length; s++) {
      for (let position = positions.first[s]!; position < positions.end[s]!; position++) {
        if (pinned[position] === 0) this.#stock.add(positions.broker[position]!, position);
      }
    }
  }

  /** Rebuilds the lists of candidates. Call it whenever the potentials have changed. */
  collect(): void {
    const { width } = this.#network;
    const { candidates, tree } = this.#potentials;
    this.#typical = Array.from({ length: width }, () => []);
    this.#mustTry = Array.from({ length: width }, () => []);
    for (const position of tree) this.add(position);
    for (const positions of candidates) this.#distribute(positions);
  }

  #distribute(positions: readonly number[]): void {
    const { problem, shardOf } = this.#network;
    for (let i = 0; i < positions.length; i++) {
      const position = positions[i]!;
      const lists = this.#potentials.bounds.isCheap(shardOf[position]!) ? this.#mustTry : this.#typical;
      lists[problem.positions.broker[position]!]!.push(position);
    }
  }

  /** Makes every search of this phase try the position. */
  add(position: number): void {
    this.#mustTry[this.#network.problem.positions.broker[position]!]?.push(position);
  }

  /** Returns how many positions one search tries at the broker. */
  count(b: number): number {
    const { bounds, broker } = this.#potentials;
    const stock = bounds.nonReplicaGain(broker, b) >= 0 ? this.#stock.size(b) : 0;
    return this.#mustTry[b]!.length + patience(this.#typical[b]!.length) + patience(stock);
  }

  /**
   * Returns the next position to try at the broker.
   *
   * @param left - the tries that the search has left at the broker after this one
   */
  draw(b: number, left: number): number {
    const mustTry = this.#mustTry[b]!;
    const typical = this.#typical[b]!;
    const turn = this.#draws[b]!++;
    // Rare arcs are tried first. Otherwise a search would reach every broker before it finds a rare arc.
    const nth = this.#network.problem.hasRareArc === undefined ? left : Math.max(0, this.count(b) - 1 - left);
    if (nth < mustTry.length) return mustTry[turn % mustTry.length]!;
    if (nth < mustTry.length + patience(typical.length)) return typical[(turn * STRIDE) % typical.length]!;
    return this.#stock.broker[this.#stock.first[b]! + ((turn * STRIDE) % this.#stock.size(b))]!;
  }
}

function patience(positions: number): number {
  return Math.min(positions, Math.max(PATIENCE.least, Math.floor(positions * PATIENCE.part)));
}
