import { NONE } from '../sets.ts';
import type { Network } from './network.ts';
import { CostTable, isFree, isLess } from './problem.ts';

/**
 * Shortest distances in the residual network, by Bellman-Ford, one resource at a time. An arc is *tight* if
 * it costs exactly the difference of the potentials at its ends. Moving seats along tight arcs keeps the flow
 * the cheapest one for its totals.
 */
export class Potentials {
  readonly broker: CostTable;
  /** An empty cell has no entry: its arc to its broker counts as tight. */
  readonly cell: CostTable;
  /** By seat: 0 if none of its arcs is tight. */
  readonly promising: Uint8Array;
  readonly #network: Network;
  /** By broker: its cell of the open resource, and the last round that lowered it. */
  readonly #open: CostTable;
  readonly #loweredIn: Int32Array;
  readonly #lowered: number[] = [];
  /** By group: at least its highest entry of `#open`. An offer that is not lower skips the whole group. */
  readonly #highest: CostTable;
  #highestMajor = 0;
  /**
   * By seat, until its shard changes: lower bounds of the minor cost within its group and of the major cost out
   * of it. They let most seats pass without a look at their shard.
   */
  readonly #least: CostTable;
  #round = 0;
  #lastLowered = 0;

  constructor(network: Network) {
    this.#network = network;
    this.broker = new CostTable(network.width);
    this.cell = new CostTable(network.cellOf.length);
    this.promising = new Uint8Array(network.cellOf.length);
    this.#open = new CostTable(network.width);
    this.#least = new CostTable(network.cellOf.length);
    this.#least.major.fill(-Infinity);
    this.#loweredIn = new Int32Array(network.width);
    this.#highest = new CostTable(network.problem.groups.length);
  }

  /** Lowers the entries of `broker`, which the caller has set, until no arc offers a shorter way. */
  compute(): void {
    const { alone, problem, width } = this.#network;
    const resources = alone === NONE ? problem.shares.length : 1;
    for (let i = 0, unchanged = 0; unchanged < resources; i++) {
      if (i > resources * (width + 1)) throw new Error('the flow has a negative cycle');
      unchanged = this.#relaxResource(alone === NONE ? i % resources : alone) ? 1 : unchanged + 1;
    }
  }

  /** Forgets what is known about the arcs of a shard. */
  shardChanged(s: number): void {
    const { seats, pinned } = this.#network.problem;
    for (let seat = seats.first[s]!; seat < seats.end[s]!; seat++) {
      this.promising[seat] = 1 - pinned[seat]!;
      this.#least.major[seat] = -Infinity;
    }
  }

  /** Returns whether the potential of a broker fell. */
  #relaxResource(r: number): boolean {
    const network = this.#network;
    const { count, width, problem } = network;
    const open = this.#open;
    network.open(r);
    open.major.set(this.broker.major);
    open.minor.set(this.broker.minor);
    const { floor, ceiling } = problem.shares[r]!;
    for (let b = 0; b < width; b++) {
      const last = Math.max(0, count[b]! - 1);
      if (last < floor[b]! || last >= ceiling[b]!) open.major[b]! -= network.cellStep(r, b, last);
    }
    this.#highestMajor = -Infinity;
    for (let group = 0; group < problem.groups.length; group++) {
      this.#highestMajor = Math.max(this.#highestMajor, this.#findHighest(group));
    }
    this.#loweredIn.fill((this.#lastLowered = 0));
    for (this.#round = 1; this.#round <= this.#lastLowered + 1; this.#round++) {
      if (this.#round > width + 1) throw new Error('the flow of a resource has a negative cycle');
      for (let s = problem.firstShard[r]!; s < problem.firstShard[r + 1]!; s++) this.#relaxShard(s);
    }
    for (let i = network.cellsOfResource.size[r]!; i > 0; i--) {
      const cell = network.cellsOfResource.turn(r);
      this.cell.set(cell, open.major[network.brokerOf[cell]!]!, open.minor[network.brokerOf[cell]!]!);
    }
    let fell = false;
    for (const b of this.#lowered.splice(0)) {
      const major = open.major[b]! + network.cellStep(r, b, count[b]!);
      if (this.broker.compare(b, major, open.minor[b]!) <= 0) continue;
      this.broker.set(b, major, open.minor[b]!);
      fell = true;
    }
    return fell;
  }

  #relaxShard(s: number): void {
    const { seats, pinned, groupOf } = this.#network.problem;
    const { major, minor } = this.#open;
    for (let seat = seats.first[s]!; seat < seats.end[s]!; seat++) {
      const from = seats.broker[seat]!;
      if (pinned[seat] === 1 || this.#loweredIn[from]! < this.#round - 1) continue;
      const slack = this.#highest.compare(
        groupOf[from]!,
        major[from]!,
        minor[from]! + this.#least.minor[seat]!,
      );
      const lowersNothing = slack <= 0 && major[from]! + this.#least.major[seat]! > this.#highestMajor;
      this.promising[seat] = (lowersNothing ? slack === 0 : this.#relaxSeat(s, seat, from)) ? 1 : 0;
    }
  }

  /** Returns whether an arc of the seat may be tight. */
  #relaxSeat(s: number, seat: number, from: number): boolean {
    const { problem } = this.#network;
    const { costs, groups, groupOf, known, seats } = problem;
    const own = groupOf[from]!;
    const startMajor = this.#open.major[from]!;
    costs.select(s);
    const here = costs.at(from);
    const startMinor = this.#open.minor[from]! - here;
    let leastOut = Infinity;
    let promising = false;
    for (let group = 0; group < groups.length; group++) {
      if (groups[group]!.length === 0) continue;
      const major = startMajor + costs.shift(own, group);
      if (group !== own) leastOut = Math.min(leastOut, major - startMajor);
      if (major > this.#highest.major[group]!) continue;
      const minor = startMinor + costs.shiftMinor(own, group);
      const least = minor + costs.stranger(group);
      const slack = this.#highest.compare(group, major, least);
      if (slack < 0 || least === Infinity) continue;
      promising = true;
      if (slack === 0) continue;
      for (const b of groups[group]!) {
        if (this.#open.compare(b, major, least) > 0 && isFree(problem, s, b)) this.#offer(b, major, minor);
      }
      this.#findHighest(group);
    }
    for (let i = known.first[s]!; i < known.end[s]!; i++) {
      const b = known.broker[i]!;
      if (seats.has(s, b)) continue;
      leastOut = -Infinity;
      const major = startMajor + costs.shift(own, groupOf[b]!);
      if (this.#offer(b, major, startMinor + costs.shiftMinor(own, groupOf[b]!))) promising = true;
    }
    this.#least.set(seat, leastOut, costs.stranger(own) - here);
    return promising;
  }

  /** Relaxes the arc to a broker's cell. Returns whether it is tight afterwards. */
  #offer(b: number, major: number, minorBefore: number): boolean {
    const minor = minorBefore + this.#network.problem.costs.at(b);
    if (minor === Infinity) return false;
    const slack = this.#open.compare(b, major, minor);
    if (slack > 0) {
      this.#open.set(b, major, minor);
      if (this.#loweredIn[b] === 0) this.#lowered.push(b);
      this.#loweredIn[b] = this.#round;
      if (this.#network.count[b]! > 0) this.#lastLowered = this.#round;
    }
    return slack >= 0;
  }

  /** Returns the major part. */
  #findHighest(group: number): number {
    const { major, minor } = this.#open;
    const members = this.#network.problem.groups[group]!;
    let topMajor = -Infinity;
    let topMinor = 0;
    for (let i = 0; i < members.length; i++) {
      if (!isLess(topMajor, topMinor, major[members[i]!]!, minor[members[i]!]!)) continue;
      topMajor = major[members[i]!]!;
      topMinor = minor[members[i]!]!;
    }
    this.#highest.set(group, topMajor, topMinor);
    return topMajor;
  }
}
