import { Sets } from '../input/sets.ts';
import type { Network } from './network.ts';
import type { Potentials } from './potentials.ts';

/** How many of a broker's usual seats a search tries. If only others lead on, the next phase names one of them. */
const PATIENCE = { least: 32, part: 1 / 64 };
/** A prime. Seats this far apart belong to different resources, whose cells fill independently. */
const STRIDE = 1_000_003;

/** Chooses the seats that a search tries at each broker. Some of them may have left it. */
export class Candidates {
  readonly #network: Network;
  readonly #potentials: Potentials;
  /** By broker: all seats that it could give at the start. */
  readonly #stock: Sets;
  /** By broker: usual seats with a tight arc to a known broker, and seats that no other can stand in for. */
  #usual: number[][] = [];
  #rare: number[][] = [];
  /** By broker: the seats drawn so far. A search continues where the last one stopped. */
  readonly #draws: Int32Array;

  constructor(network: Network, potentials: Potentials) {
    const { seats, pinned } = network.problem;
    const first = new Int32Array(network.width + 1);
    network.total.forEach((count, b) => (first[b + 1] = first[b]! + count));
    this.#network = network;
    this.#potentials = potentials;
    // Brokers that drew in step would pick the same resources, and heap the shards with a doubled zone there.
    this.#draws = network.total.map((_, b) => network.problem.score(0, b) >>> 12);
    this.#stock = new Sets(first);
    for (let s = 0; s < seats.end.length; s++) {
      for (let seat = seats.first[s]!; seat < seats.end[s]!; seat++) {
        if (pinned[seat] === 0) this.#stock.add(seats.broker[seat]!, seat);
      }
    }
  }

  /** Call this when the potentials have changed. */
  collect(): void {
    const { width, problem, shardOf } = this.#network;
    const { notable, tree, bounds } = this.#potentials;
    this.#usual = Array.from({ length: width }, () => []);
    this.#rare = this.#usual.map(() => []);
    for (const seat of tree) this.add(seat);
    for (const seats of notable) {
      for (const seat of seats) {
        (bounds.isCheap(shardOf[seat]!) ? this.#rare : this.#usual)[problem.seats.broker[seat]!]!.push(seat);
      }
    }
  }

  /** Makes every search of this phase try the seat. */
  add(seat: number): void {
    this.#rare[this.#network.problem.seats.broker[seat]!]?.push(seat);
  }

  /** How many seats one search tries. */
  count(b: number): number {
    const { bounds, broker } = this.#potentials;
    const stock = bounds.strangerGain(broker, b) >= 0 ? this.#stock.size(b) : 0;
    return this.#rare[b]!.length + patience(this.#usual[b]!.length) + patience(stock);
  }

  /** @param left The tries that the search has left at the broker after this one. */
  draw(b: number, left: number): number {
    const [rare, usual] = [this.#rare[b]!, this.#usual[b]!];
    const turn = this.#draws[b]!++;
    if (left < rare.length) return rare[turn % rare.length]!;
    if (left < rare.length + patience(usual.length)) return usual[(turn * STRIDE) % usual.length]!;
    return this.#stock.broker[this.#stock.first[b]! + ((turn * STRIDE) % this.#stock.size(b))]!;
  }
}

function patience(seats: number): number {
  return Math.min(seats, Math.max(PATIENCE.least, Math.floor(seats * PATIENCE.part)));
}
