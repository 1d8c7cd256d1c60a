import { NONE } from '../input/sets.ts';
import { Bounds, PotentialTable } from './bounds.ts';
import type { Network } from './network.ts';
import { Offers } from './offers.ts';
import { CostTable, isFree } from './problem.ts';

/**
 * Shortest distances in the residual network, computed by Bellman-Ford for one resource at a time. An arc is
 * *tight* if it costs exactly the difference of the potentials at its ends. Moving positions along tight arcs
 * keeps the flow the cheapest flow for its totals.
 *
 * A resource is *flat* if it is balanced and none of its positions offers a shorter way from broker to
 * broker. The cells of a flat resource have the potentials of their brokers, and need no search.
 */
export class Potentials {
  readonly broker: PotentialTable;
  /**
   * The potential of each cell, unless its resource `followsBrokers`. An empty cell has no entry, and the arc
   * to its broker counts as tight.
   */
  readonly cell: CostTable;
  /** For each group, the highest minor potential of its brokers and their cells. Only a search over all resources has it. */
  readonly highestMinor: Float64Array;
  /** For each resource, 1 if the resource is flat. */
  readonly #flat: Uint8Array;
  readonly #mayBeUnbalanced: Uint8Array;
  /** For each resource, 1 if all its shards were found to be typical, and none has changed since. */
  readonly #allTypical: Uint8Array;
  /**
   * For each resource, the positions that may have a tight arc. Typical arcs to brokers without a copy are
   * left out, because `Bounds` covers them.
   */
  readonly candidates: number[][];
  /**
   * The positions whose arcs have lowered a potential. They form the shortest-path tree, which connects every
   * broker with its source.
   */
  tree: number[] = [];
  /** For each position of a resource that is not flat, 0 if none of the position's arcs is tight. */
  readonly #promising: Uint8Array;
  readonly #network: Network;
  readonly offers: Offers;
  readonly bounds: Bounds;
  /**
   * The potentials of the open resource's cells, by broker. `#loweredIn` has the last round of Bellman-Ford
   * that lowered each potential.
   */
  readonly #open: PotentialTable;
  readonly #loweredIn: Int32Array;
  readonly #lowered: number[] = [];
  /** The brokers whose typical positions may lower a potential. */
  #steep: number[] = [];
  #round = 0;
  #lastLowered = 0;

  /** @param unbalanced - the resources that have a cell outside floor and ceiling */
  constructor(network: Network, unbalanced: readonly number[]) {
    const { problem, width, cellOf } = network;
    this.#network = network;
    this.offers = new Offers(problem);
    this.bounds = new Bounds(problem, this.offers);
    this.broker = new PotentialTable(problem);
    this.highestMinor = new Float64Array(problem.groups.length);
    this.cell = new CostTable(cellOf.length);
    this.#flat = new Uint8Array(problem.shares.length);
    this.#mayBeUnbalanced = this.#flat.slice();
    this.#allTypical = this.#flat.slice();
    for (const r of unbalanced) this.#mayBeUnbalanced[r] = 1;
    this.candidates = Array.from(problem.shares, () => []);
    this.#promising = new Uint8Array(cellOf.length);
    this.#open = new PotentialTable(problem);
    this.#loweredIn = new Int32Array(width);
  }

  /**
   * Lowers the brokers' potentials until no arc offers a shorter way. The caller sets their starting values
   * in `broker`.
   */
  compute(): void {
    const { alone } = this.#network;
    this.tree = [];
    if (alone === NONE) {
      this.#relaxAllResources();
      this.#findHighestMinors();
    } else {
      this.#relaxResource(alone);
      this.broker.survey();
    }
  }

  #findHighestMinors(): void {
    const { problem, brokerOf, cellsOfResource: cells } = this.#network;
    const highest = this.highestMinor.fill(-Infinity);
    const include = (minor: number, b: number): void => {
      const group = problem.groupOf[b]!;
      highest[group] = Math.max(highest[group]!, minor);
    };
    this.broker.minor.forEach(include);
    for (let r = 0; r < this.#flat.length; r++) {
      if (this.#flat[r] === 1) continue;
      for (let left = cells.size[r]!, cell = cells.head(r); left > 0; left--, cell = cells.after(cell))
        include(this.cell.minor[cell]!, brokerOf[cell]!);
    }
  }

  /** Relaxes one resource after the other, until none of them lowers a broker's potential. */
  #relaxAllResources(): void {
    const { width } = this.#network;
    const resources = this.#flat.length;
    this.#survey([...this.#network.total.keys()]);
    for (let i = 0, unchanged = 0; unchanged < resources; i++, unchanged++) {
      if (i > resources * (width + 1)) throw new Error('the flow has a negative cycle');
      const r = i % resources;
      this.#flat[r] = Number(this.#isFlat(r));
      if (this.#flat[r] === 1) continue;
      const fallen = this.#relaxResource(r);
      this.#storeCells(r);
      if (fallen.length === 0) continue;
      this.#survey([...new Set([...this.#steep, ...fallen])]);
      unchanged = 0;
    }
  }

  /**
   * Whether the resource's cells have the potentials of their brokers. That holds for a flat resource, and for
   * one that is balanced alone, because the arcs between its cells and the brokers then cost nothing.
   */
  followsBrokers(r: number): boolean {
    return this.#flat[r] === 1 || this.#network.alone !== NONE;
  }

  /** Whether the position may have a tight arc. False is certain, and true is not. */
  isPromising(r: number, position: number): boolean {
    if (this.#flat[r] === 0) return this.#promising[position] === 1;
    const { shardOf, problem } = this.#network;
    const s = shardOf[position]!;
    const from = problem.positions.broker[position]!;
    if (problem.pinned[position] === 1) return false;
    const row = this.bounds.rowOf(s);
    return (
      this.bounds.nonReplicaGain(this.broker, from, row) >= 0 ||
      this.bounds.knownGain(this.broker, from, s, row) >= 0
    );
  }

  /** Discards what is cached about a shard. Call it whenever one of the shard's positions has moved. */
  shardChanged(r: number, s: number): void {
    const { positions, pinned } = this.#network.problem;
    for (let position = positions.first[s]!; position < positions.end[s]!; position++)
      this.#promising[position] = 1 - pinned[position]!;
    this.offers.forget(s);
    this.bounds.update(s);
    this.#allTypical[r] = 0;
    this.#mayBeUnbalanced[r] = 1 - this.#flat[r]!;
  }

  #survey(maybeSteep: readonly number[]): void {
    this.broker.survey();
    this.#steep = maybeSteep.filter(
      (b) => this.#network.total[b]! > 0 && this.bounds.nonReplicaGain(this.broker, b) > 0,
    );
  }

  #isFlat(r: number): boolean {
    if (this.#mayBeUnbalanced[r] === 1) return false;
    const { firstShard, positions, pinned, groups, groupsOf } = this.#network.problem;
    const bounds = this.bounds;
    const end = firstShard[r + 1]!;
    const isCalm = this.#steep.length === 0;
    if (this.candidates[r]!.length > 0) this.candidates[r] = [];
    if (isCalm && (this.#allTypical[r] ||= Number(bounds.skipTypical(firstShard[r]!, end) === end)))
      return true;
    for (let s = firstShard[r]!; s < end; s++) {
      if (isCalm && (s = bounds.skipTypical(s, end)) === end) break;
      for (let position = positions.first[s]!; position < positions.end[s]!; position++) {
        if (pinned[position] === 1) continue;
        // If only some brokers accept the resource, its own cells give tighter bounds. So treat the resource
        // as not flat, and relax it.
        if (
          !isCalm &&
          groupsOf[r] !== groups &&
          bounds.nonReplicaGain(this.broker, positions.broker[position]!, bounds.rowOf(s)) > 0
        )
          return false;
        if (this.#visit(this.broker, s, position, this.candidates[r]!) > 0) return false;
      }
    }
    return true;
  }

  /** Runs Bellman-Ford on the cells of one resource. Returns the brokers whose potential fell. */
  #relaxResource(r: number): number[] {
    const network = this.#network;
    network.open(r);
    const { width } = network;
    const candidates = (this.candidates[r] = []);
    this.#openCells(r);
    this.#loweredIn.fill((this.#lastLowered = 0));
    for (this.#round = 1; this.#round <= this.#lastLowered + 1; this.#round++) {
      if (this.#round > width + 1) throw new Error('the flow of a resource has a negative cycle');
      this.#relaxRound(r, candidates);
    }
    return this.#lowerBrokers(r);
  }

  #relaxRound(r: number, candidates: number[]): void {
    const { firstShard, positions, pinned } = this.#network.problem;
    const { first, end, broker } = positions;
    const loweredIn = this.#loweredIn;
    const lastRound = this.#round - 1;
    for (let s = firstShard[r]!, last = firstShard[r + 1]!; s < last; s++) {
      for (let position = first[s]!; position < end[s]!; position++) {
        if (pinned[position] === 1 || loweredIn[broker[position]!]! < lastRound) continue;
        const gain = this.#visit(this.#open, s, position, candidates);
        this.#promising[position] = gain >= 0 ? 1 : 0;
        if (gain > 0) this.tree.push(position);
      }
    }
  }

  /** Stores the potentials of the open resource's cells. */
  #storeCells(r: number): void {
    const network = this.#network;
    const open = this.#open;
    for (let i = network.cellsOfResource.size[r]!; i > 0; i--) {
      const cell = network.cellsOfResource.turn(r);
      this.cell.set(cell, open.major[network.brokerOf[cell]!]!, open.minor[network.brokerOf[cell]!]!);
    }
  }

  /** Passes the potentials of the open resource's cells on to the brokers. Returns the brokers whose potential fell. */
  #lowerBrokers(r: number): number[] {
    const network = this.#network;
    const open = this.#open;
    const fallen: number[] = [];
    for (let i = 0; i < this.#lowered.length; i++) {
      const b = this.#lowered[i]!;
      if (this.broker.lower(b, open.major[b]! + network.cellStep(r, b, network.count[b]!), open.minor[b]!))
        fallen.push(b);
    }
    this.#lowered.length = 0;
    return fallen;
  }

  /**
   * Sets the starting potential of each cell of the open resource: the distance of the cell by way of its
   * broker.
   */
  #openCells(r: number): void {
    const network = this.#network;
    const { count, width } = network;
    const { floor, ceiling } = network.problem.shares[r]!;
    const open = this.#open;
    open.load(this.broker);
    this.#mayBeUnbalanced[r] = 0;
    for (let b = 0; b < width; b++) {
      const last = Math.max(0, count[b]! - 1);
      if (last >= floor[b]! && last < ceiling[b]!) continue;
      open.major[b]! -= network.cellStep(r, b, last);
      if (count[b]! < floor[b]! || count[b]! > ceiling[b]!) this.#mayBeUnbalanced[r] = 1;
    }
    open.groups = network.problem.groupsOf[r]!;
    open.survey();
  }

  /**
   * Returns the highest gain of the position's arcs, or 0 if an arc may be tight. The shard's costs are read
   * only if its bounds allow a gain.
   */
  #visit(table: PotentialTable, s: number, position: number, candidates: number[]): number {
    const from = this.#network.problem.positions.broker[position]!;
    const row = this.bounds.rowOf(s);
    const known = this.bounds.knownGain(table, from, s, row);
    const others = this.bounds.nonReplicaGain(table, from, row);
    const bound = Math.max(known, others);
    const gain = bound > 0 ? this.#relaxPosition(table, s, position) : bound;
    // A search within one resource tries every position, and needs no candidates.
    if (this.#network.alone !== NONE) return gain;
    if (gain >= 0 && (known >= 0 || bound > 0 || this.bounds.isCheap(s))) candidates.push(position);
    return gain;
  }

  #relaxPosition(table: PotentialTable, s: number, position: number): number {
    const { problem } = this.#network;
    const { groupOf, known, positions } = problem;
    const { groups } = table;
    const { offers } = this;
    const from = positions.broker[position]!;
    offers.read(position, table.major[from]!, table.minor[from]!);
    let gain = -1;
    for (let group = 0; group < groups.length; group++) {
      const major = offers.major[group]!;
      const least = offers.least[group]!;
      // The infinite major cost of a forbidden group decides this comparison, whatever `least` is.
      const bound = table.highest.compare(group, major, least);
      if (bound < 0 || least === Infinity) continue;
      gain = Math.max(gain, 0);
      if (bound === 0) continue;
      const members = groups[group]!;
      for (let i = 0; i < members.length; i++) {
        const b = members[i]!;
        if (table.compare(b, major, least) > 0 && isFree(problem, s, b))
          gain = Math.max(gain, this.#relaxArc(table, b, group, offers.costOn(b)));
      }
      if (table === this.#open) table.survey(group);
    }
    for (let i = known.first[s]!; i < known.end[s]!; i++) {
      const b = known.broker[i]!;
      if (!positions.has(s, b))
        gain = Math.max(gain, this.#relaxArc(table, b, groupOf[b]!, offers.atKnown(i)));
    }
    return gain;
  }

  /**
   * Relaxes one arc, and returns its gain. Only the potential of a cell is lowered here, because the arc from
   * the cell to its broker may cost more.
   */
  #relaxArc(table: PotentialTable, b: number, group: number, cost: number): number {
    const major = this.offers.major[group]!;
    const minor = this.offers.minor[group]! + cost;
    const gain = minor === Infinity ? -1 : table.compare(b, major, minor);
    if (gain > 0 && table === this.#open) {
      table.set(b, major, minor);
      if (this.#loweredIn[b] === 0) this.#lowered.push(b);
      this.#loweredIn[b] = this.#round;
      if (this.#network.count[b]! > 0) this.#lastLowered = this.#round;
    }
    return gain;
  }
}
