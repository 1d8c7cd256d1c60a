import { NONE } from '../input/sets.ts';
import type { Network } from './network.ts';
import { Candidates } from './candidates.ts';
import type { Potentials } from './potentials.ts';
import type { Offers } from './offers.ts';
import { CostTable, isFree } from './problem.ts';
import { Takers } from './takers.ts';

/**
 * Finds augmenting paths of tight arcs, and moves positions along those paths. Node `b` is a broker, and node
 * `width + c` is cell `c`. The nodes take turns and try one position each, so a search is cheap where paths
 * are plentiful. Brokers get every second turn, because with many resources the cells would crowd them out.
 *
 * A position reaches all its successors at once. A path therefore has no shortcut, and the costs of two moves
 * of one shard add up (Murota, Discrete Convex Analysis, the unique-min condition).
 */
export class Paths {
  readonly #network: Network;
  readonly #potentials: Potentials;
  /**
   * For each node, the phase in which a search reached the node. `#via` has the position that moves to the
   * node, and `#untried` counts the node's items that are still to be tried.
   */
  readonly #reachedIn: Int32Array;
  readonly #via: Int32Array;
  readonly #untried: Int32Array;
  readonly #candidates: Candidates;
  readonly #takers: Takers;
  #brokerQueue: number[] = [];
  #cellQueue: number[] = [];
  /** The brokers that the search has reached in its last turn. */
  #arrivals: number[] = [];
  #phase = 0;
  #search = 0;
  /** For the node of each cell, the number of the last search that found a way from that cell to a broker. */
  readonly #leadsOnIn: Int32Array;
  /** The tight arcs between cells that this search has met, as pairs of nodes. */
  #arcs: number[] = [];
  /** For each group, the potential that the current position would bring to a broker of that group. */
  readonly #offers: Offers;
  /**
   * For each resource and group, an upper bound of the potentials of the cells that are still to be reached. Most
   * positions of a resource have the same arcs, and this rules them out without a look at each broker. An entry holds in
   * the era that `#unreachedIn` names. An era ends whenever nodes are unmarked.
   */
  readonly #unreached: CostTable;
  readonly #unreachedIn: Int32Array;
  #era = 0;
  /** Whether the cells of the current position's resource have the potentials of their brokers. */
  #followsBrokers = false;

  constructor(network: Network, potentials: Potentials) {
    const nodes = network.width + network.cellOf.length;
    this.#network = network;
    this.#potentials = potentials;
    this.#reachedIn = new Int32Array(nodes);
    this.#via = new Int32Array(nodes);
    this.#leadsOnIn = new Int32Array(nodes);
    this.#untried = new Int32Array(nodes);
    this.#candidates = new Candidates(network, potentials);
    this.#takers = new Takers(network.problem, potentials);
    this.#offers = potentials.offers;
    this.#unreachedIn = new Int32Array(network.problem.shares.length * network.problem.groups.length);
    this.#unreached = new CostTable(this.#unreachedIn.length);
  }

  /**
   * Begins a phase, in which no node counts as a dead end yet. Call it before using new potentials.
   *
   * @param takers - the brokers to which `moveDirectly` may move positions
   */
  beginPhase(takers: readonly number[]): void {
    this.#takers.set(takers);
    this.#phase++;
    this.#era++;
    if (this.#network.alone === NONE) this.#candidates.collect();
  }

  /**
   * Whether the node has been reached in this phase. Between searches, that means that the node is a dead
   * end.
   */
  isReached(node: number): boolean {
    return this.#reachedIn[node] === this.#phase;
  }

  /**
   * Moves one of the giver's positions along a single arc, to the first of the takers that the position can
   * reach.
   *
   * @param count - how many of the first `takers` a move may go to
   * @returns the taker, or NONE
   */
  moveDirectly(giver: number, takers: readonly number[], count: number): number {
    const network = this.#network;
    const { alone, problem, shardOf } = network;
    for (let left = alone === NONE ? this.#candidates.count(giver) : network.count[giver]!; left-- > 0;) {
      const position =
        alone === NONE
          ? this.#candidates.draw(giver, left)
          : network.positionsOfCell.turn(network.cell[giver]!);
      const r = problem.resourceOf[shardOf[position]!]!;
      if (problem.positions.broker[position] !== giver || !this.#mayReachTaker(r, position)) continue;
      if (!this.#mayGive(network.cellAt(position))) continue;
      this.#takeInHand(r, position);
      for (let i = 0; i < count; i++) {
        const b = takers[i]!;
        if (!this.#leadsTo(r, position, b)) continue;
        this.#move(position, b);
        this.#potentials.shardChanged(r, shardOf[position]!);
        return b;
      }
    }
    return NONE;
  }

  /**
   * Whether some position of the resource that is being balanced alone has a tight arc to one of the takers.
   * Without such an arc, every search would read the whole resource in vain. The given takers replace those
   * of `beginPhase`, so call this after the phase's last `moveDirectly`.
   */
  hasArcTo(takers: readonly number[]): boolean {
    const { alone: r, problem } = this.#network;
    const { first, end } = problem.positions;
    this.#takers.set(takers);
    for (let s = problem.firstShard[r]!; s < problem.firstShard[r + 1]!; s++) {
      for (let position = first[s]!; position < end[s]!; position++) {
        if (!this.#mayReachTaker(r, position)) continue;
        this.#takeInHand(r, position);
        for (const b of takers) if (this.#leadsTo(r, position, b)) return true;
      }
    }
    return false;
  }

  /** Whether the position may have a tight arc to a taker. False is certain, and true is not. */
  #mayReachTaker(r: number, position: number): boolean {
    if (!this.#potentials.isPromising(r, position)) return false;
    if (!this.#potentials.followsBrokers(r)) return true;
    const { shardOf, problem } = this.#network;
    return this.#takers.mayBeReachedBy(shardOf[position]!, problem.positions.broker[position]!);
  }

  /**
   * Finds a path from the giver to a taker, and moves positions along it. The giver then has one position
   * less, and the taker one more.
   *
   * @param choose - picks the taker among newly reached brokers, or returns NONE to search on
   * @returns the taker, or NONE if no path leads to a taker
   */
  augment(giver: number, choose: (brokers: readonly number[]) => number): number {
    const { width } = this.#network;
    const brokers: number[] = (this.#brokerQueue = []);
    const cells: number[] = (this.#cellQueue = []);
    this.#search++;
    this.#arcs = [];
    this.#reachBroker(giver, NONE);
    for (let b = 0, c = 0; b < brokers.length || c < cells.length;) {
      const node = c === cells.length || (b < brokers.length && b <= c) ? brokers[b++]! : cells[c++]!;
      if (this.#arrivals.length > 0) this.#arrivals = [];
      if (node < width) this.#turnOfBroker(node);
      else this.#turnOfCell(node - width);
      if (this.#untried[node]! > 0) this.#enqueue(node);
      const taker = this.#arrivals.length === 0 ? NONE : choose(this.#arrivals);
      if (taker === NONE) continue;
      this.#keepOnlyDeadEnds();
      this.#moveTo(taker);
      return taker;
    }
    return NONE;
  }

  /**
   * After a successful search, unmarks the reached nodes so that the next search can use them. Cells from
   * which no path leads to any broker stay marked. Such cells can be most of the network, and every search
   * would read them again.
   */
  #keepOnlyDeadEnds(): void {
    const leadsOnIn = this.#leadsOnIn;
    const arcs = this.#arcs;
    const search = this.#search;
    // While a resource is balanced alone, each broker has only one cell, so no cell is a dead end by itself.
    const isAlone = this.#network.alone !== NONE;
    for (const node of this.#cellQueue) if (isAlone || this.#untried[node]! > 0) leadsOnIn[node] = search;
    for (let isDone = false; !isDone;) {
      isDone = true;
      for (let i = arcs.length - 2; i >= 0; i -= 2) {
        if (leadsOnIn[arcs[i]!] === search || leadsOnIn[arcs[i + 1]!] !== search) continue;
        leadsOnIn[arcs[i]!] = search;
        isDone = false;
      }
    }
    this.#era++;
    for (const b of this.#brokerQueue) this.#reachedIn[b] = 0;
    for (const node of this.#cellQueue) if (leadsOnIn[node] === search) this.#reachedIn[node] = 0;
  }

  #reach(node: number, via: number, items: number): void {
    this.#reachedIn[node] = this.#phase;
    this.#via[node] = via;
    this.#untried[node] = items;
    this.#enqueue(node);
  }

  #enqueue(node: number): void {
    (node < this.#network.width ? this.#brokerQueue : this.#cellQueue).push(node);
  }

  #reachBroker(b: number, via: number): void {
    const { alone, count } = this.#network;
    this.#reach(b, via, alone === NONE ? this.#candidates.count(b) : Math.min(1, count[b]!));
    this.#leadsOnIn[b] = this.#search;
    this.#arrivals.push(b);
  }

  #turnOfBroker(b: number): void {
    const network = this.#network;
    while (this.#untried[b]!-- > 0) {
      const cell =
        network.alone === NONE
          ? network.cellAt(this.#candidates.draw(b, this.#untried[b]!))
          : network.cell[b]!;
      if (network.brokerOf[cell] !== b || this.isReached(network.width + cell) || !this.#mayGive(cell))
        continue;
      this.#reach(network.width + cell, NONE, network.positionsOfCell.size[cell]!);
      if (this.#turnOfCell(cell)) return;
    }
  }

  /** Whether the arc from the cell's broker to the cell is tight. */
  #mayGive(cell: number): boolean {
    const network = this.#network;
    const { broker, cell: cells } = this.#potentials;
    const r = network.resourceOf[cell]!;
    const b = network.brokerOf[cell]!;
    const step = network.cellStep(r, b, network.positionsOfCell.size[cell]! - 1);
    if (this.#potentials.followsBrokers(r)) return step === 0;
    return cells.compare(cell, broker.major[b]! - step, broker.minor[b]!) === 0;
  }

  /** Tries the next promising position of the cell. Returns false if the cell had none left. */
  #turnOfCell(cell: number): boolean {
    const { width, positionsOfCell, resourceOf } = this.#network;
    while (this.#untried[width + cell]!-- > 0) {
      const position = positionsOfCell.turn(cell);
      if (!this.#potentials.isPromising(resourceOf[cell]!, position)) continue;
      this.#tryPosition(position, cell);
      return true;
    }
    return false;
  }

  /** Makes the position the current one, and reads its `#offers`. */
  #takeInHand(r: number, position: number): void {
    const network = this.#network;
    const from = network.problem.positions.broker[position]!;
    this.#followsBrokers = this.#potentials.followsBrokers(r);
    // A flat resource is not opened yet: most of its positions have no arc to try, and then its cells are not
    // needed. A resource that is balanced alone is open already.
    if (!this.#followsBrokers) network.open(r);
    const { broker, cell: cells } = this.#potentials;
    const table = this.#followsBrokers ? broker : cells;
    const at = this.#followsBrokers ? from : network.cellOf[position]!;
    this.#offers.read(position, table.major[at]!, table.minor[at]!);
  }

  /**
   * Whether both arcs are tight: from the current position to the broker's cell, and from that cell to the
   * broker.
   */
  #leadsTo(r: number, position: number, b: number): boolean {
    const network = this.#network;
    const { problem } = network;
    const { broker } = this.#potentials;
    const s = network.shardOf[position]!;
    const group = problem.groupOf[b]!;
    const major = this.#offers.major[group]!;
    const minor = broker.minor[b]!;
    if (this.#followsBrokers ? major !== broker.major[b] : major === Infinity) return false;
    if (minor < this.#offers.least[group]! && !problem.known.has(s, b)) return false;
    network.open(r);
    if (major + network.cellStep(r, b, network.count[b]!) !== broker.major[b]) return false;
    if (major !== this.#majorAt(r, b) || minor !== this.#minorAt(b)) return false;
    return isFree(problem, s, b) && this.#offers.minor[group]! + this.#offers.costOn(b) === minor;
  }

  /** Follows every tight arc of the position. */
  #tryPosition(position: number, cell: number): void {
    const { problem, shardOf, resourceOf } = this.#network;
    const { groupsOf, groupOf, known } = problem;
    const s = shardOf[position]!;
    const r = resourceOf[cell]!;
    const groups = groupsOf[r]!;
    this.#takeInHand(r, position);
    for (let group = 0; group < groups.length; group++) {
      if (this.#offers.major[group] === Infinity) continue;
      if (this.#mayEnter(group)) this.#tryMembers(r, position, group, groups[group]!);
      for (let i = known.first[s]!; i < known.end[s]!; i++) {
        const b = known.broker[i]!;
        if (groupOf[b] !== group || !isFree(problem, s, b)) continue;
        this.#network.open(r);
        if (!this.#isCovered(b)) this.#tryArc(r, position, b, group);
      }
    }
  }

  /** Whether the current position may have a tight arc to a broker of the group that its shard does not know. */
  #mayEnter(group: number): boolean {
    const least = this.#offers.least[group]!;
    if (!this.#followsBrokers) return least <= this.#potentials.highestMinor[group]!;
    return this.#potentials.broker.highest.compare(group, this.#offers.major[group]!, least) >= 0;
  }

  /** Tries the arcs to those members of a group whose potential is high enough. */
  #tryMembers(r: number, position: number, group: number, members: readonly number[]): void {
    const network = this.#network;
    const unreached = this.#unreached;
    const major = this.#offers.major[group]!;
    const least = this.#offers.least[group]!;
    const entry = r * network.problem.groups.length + group;
    if (this.#unreachedIn[entry] === this.#era && unreached.compare(entry, major, least) < 0) return;
    network.open(r);
    this.#unreachedIn[entry] = this.#era;
    unreached.set(entry, -Infinity, 0);
    for (let i = 0; i < members.length; i++) {
      const b = members[i]!;
      if (this.#isCovered(b)) continue;
      const own = this.#majorAt(r, b);
      const minor = this.#minorAt(b);
      if (own === major && minor >= least && this.#tryArc(r, position, b, group)) continue;
      if (unreached.compare(entry, own, minor) < 0) unreached.set(entry, own, minor);
    }
  }

  /** Whether an arc to the broker's cell of the open resource would add nothing to the search. */
  #isCovered(b: number): boolean {
    const { cell, width, alone } = this.#network;
    if (cell[b] === NONE) return this.isReached(b);
    // A broker that the search has reached tries its own cells. Within one resource it has no others.
    return (
      this.isReached(width + cell[b]!) || (this.isReached(b) && (alone !== NONE || this.#mayGive(cell[b]!)))
    );
  }

  /** Returns the major potential of a broker's cell of the open resource `r`. */
  #majorAt(r: number, b: number): number {
    const { broker, cell: cells } = this.#potentials;
    const cell = this.#network.cell[b]!;
    if (cell === NONE) return broker.major[b]! - this.#network.cellStep(r, b, 0);
    return this.#followsBrokers ? broker.major[b]! : cells.major[cell]!;
  }

  #minorAt(b: number): number {
    const cell = this.#followsBrokers ? NONE : this.#network.cell[b]!;
    return cell === NONE ? this.#potentials.broker.minor[b]! : this.#potentials.cell.minor[cell]!;
  }

  /** Follows the arc from the current position to a broker if it is tight, and returns whether it is. */
  #tryArc(r: number, position: number, b: number, group: number): boolean {
    const network = this.#network;
    const major = this.#offers.major[group]!;
    if (major !== this.#majorAt(r, b) || !isFree(network.problem, network.shardOf[position]!, b))
      return false;
    const minor = this.#offers.minor[group]! + this.#offers.costOn(b);
    if (minor !== this.#minorAt(b)) return false;
    const cell = network.cell[b]!;
    const from = network.width + network.cellOf[position]!;
    const onward = major + network.cellStep(r, b, network.count[b]!);
    const reachesBroker = !this.isReached(b) && this.#potentials.broker.compare(b, onward, minor) === 0;
    // Only an arc to a new node counts as a way on. If that hides a path from a later search, the next phase finds it.
    if (reachesBroker) this.#leadsOnIn[from] = this.#search;
    else if (cell !== NONE) this.#arcs.push(from, network.width + cell);
    if (cell !== NONE) this.#reach(network.width + cell, position, network.count[b]!);
    if (reachesBroker) this.#reachBroker(b, position);
    return true;
  }

  #moveTo(taker: number): void {
    const network = this.#network;
    const { positions } = network.problem;
    const moves = [];
    for (let to = taker, position = this.#via[taker]!; position !== NONE;) {
      moves.push({ position, to });
      to = positions.broker[position]!;
      const withinResource = this.#via[network.width + network.cellOf[position]!]!;
      position = withinResource === NONE ? this.#via[to]! : withinResource;
    }
    // The giver's position moves first, so that no cell on the path becomes empty and loses its potential.
    for (const { position, to } of moves.reverse()) this.#move(position, to);
    for (const { position } of moves)
      this.#potentials.shardChanged(
        network.resourceOf[network.cellOf[position]!]!,
        network.shardOf[position]!,
      );
  }

  #move(position: number, to: number): void {
    const network = this.#network;
    const { broker, cell: cells } = this.#potentials;
    network.move(position, to);
    this.#candidates.add(position);
    if (network.count[to] !== 1) return;
    const cell = network.cellOf[position]!;
    cells.set(
      cell,
      broker.major[to]! - network.cellStep(network.resourceOf[cell]!, to, 0),
      broker.minor[to]!,
    );
  }
}
