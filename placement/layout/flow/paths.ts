import { NONE } from '../input/sets.ts';
import type { Network } from './network.ts';
import { Candidates } from './candidates.ts';
import type { Potentials } from './potentials.ts';
import { CostTable, isFree } from './problem.ts';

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
  readonly #offer: CostTable;
  /**
   * For each group, the least minor potential that a broker must have for the current position's arc to be
   * tight. It applies only to brokers that the shard does not know.
   */
  readonly #least: Float64Array;
  /** Whether the open resource is flat, so that its cells have the potentials of their brokers. */
  #isFlat = false;

  constructor(network: Network, potentials: Potentials) {
    const nodes = network.width + network.cellOf.length;
    this.#network = network;
    this.#potentials = potentials;
    this.#reachedIn = new Int32Array(nodes);
    this.#via = new Int32Array(nodes);
    this.#leadsOnIn = new Int32Array(nodes);
    this.#untried = new Int32Array(nodes);
    this.#candidates = new Candidates(network, potentials);
    this.#offer = new CostTable(network.problem.groups.length);
    this.#least = new Float64Array(network.problem.groups.length);
  }

  /**
   * Begins a phase, in which no node counts as a dead end yet. Call it whenever the potentials have changed.
   */
  beginPhase(): void {
    this.#phase++;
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
   * @param pays - whether a move to this taker lowers the cost. It holds for a prefix of `takers`
   * @returns the taker, or NONE
   */
  moveDirectly(giver: number, takers: readonly number[], pays: (taker: number) => boolean): number {
    const network = this.#network;
    const { alone, problem, shardOf } = network;
    for (let left = alone === NONE ? this.#candidates.count(giver) : network.count[giver]!; left-- > 0;) {
      const position =
        alone === NONE
          ? this.#candidates.draw(giver, left)
          : network.positionsOfCell.turn(network.cell[giver]!);
      const r = problem.resourceOf[shardOf[position]!]!;
      if (problem.positions.broker[position] !== giver || !this.#potentials.isPromising(r, position))
        continue;
      if (!this.#mayGive(network.cellAt(position))) continue;
      this.#takeInHand(r, position);
      for (let i = 0; i < takers.length; i++) {
        const b = takers[i]!;
        if (!this.#leadsTo(r, position, b)) continue;
        if (!pays(b)) break;
        this.#move(position, b);
        this.#potentials.shardChanged(r, shardOf[position]!);
        return b;
      }
    }
    return NONE;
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
    const [leadsOnIn, arcs, search] = [this.#leadsOnIn, this.#arcs, this.#search];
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
    const { broker, cell: cells, flat } = this.#potentials;
    const r = network.resourceOf[cell]!;
    const b = network.brokerOf[cell]!;
    const step = network.cellStep(r, b, network.positionsOfCell.size[cell]! - 1);
    return flat[r] === 1 ? step === 0 : cells.compare(cell, broker.major[b]! - step, broker.minor[b]!) === 0;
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

  /** Makes the position the current one, and computes `#offer` and `#least` for every group. */
  #takeInHand(r: number, position: number): void {
    const network = this.#network;
    const { costs, groups, groupOf, positions } = network.problem;
    const from = positions.broker[position]!;
    this.#isFlat = this.#potentials.flat[r] === 1;
    // A flat resource is not opened yet: most of its positions have no arc to try, and then its cells are not
    // needed.
    if (!this.#isFlat) network.open(r);
    costs.select(network.shardOf[position]!);
    const startMajor = this.#majorAt(from);
    const startMinor = this.#minorAt(from) - costs.at(from);
    for (let group = 0; group < groups.length; group++) {
      const minor = startMinor + costs.shiftMinor(groupOf[from]!, group);
      this.#offer.set(group, startMajor + costs.shift(groupOf[from]!, group), minor);
      this.#least[group] = minor + costs.nonReplica(group);
    }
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
    const major = this.#offer.major[group]!;
    const minor = broker.minor[b]!;
    if (this.#isFlat ? major !== broker.major[b] : major === Infinity) return false;
    if (minor < this.#least[group]! && !problem.known.has(s, b)) return false;
    network.open(r);
    if (major + network.cellStep(r, b, network.count[b]!) !== broker.major[b]) return false;
    if (network.cell[b] !== NONE && (major !== this.#majorAt(b) || minor !== this.#minorAt(b))) return false;
    return isFree(problem, s, b) && this.#offer.minor[group]! + problem.costs.at(b) === minor;
  }

  #tryPosition(position: number, cell: number): void {
    const network = this.#network;
    const { groupsOf, groupOf, known } = network.problem;
    const { broker } = this.#potentials;
    const s = network.shardOf[position]!;
    const r = network.resourceOf[cell]!;
    const groups = groupsOf[r]!;
    this.#takeInHand(r, position);
    for (let group = 0; group < groups.length; group++) {
      const major = this.#offer.major[group]!;
      const minor = this.#offer.minor[group]!;
      const least = this.#least[group]!;
      if (this.#isFlat ? broker.highest.compare(group, major, least) >= 0 : major + least < Infinity) {
        const members = groups[group]!;
        for (let i = this.#next(members, 0, least); i < members.length; i = this.#next(members, i + 1, least))
          this.#tryArc(r, position, members[i]!, major, minor);
      }
      for (let i = known.first[s]!; i < known.end[s]!; i++) {
        const b = known.broker[i]!;
        if (groupOf[b] === group && isFree(network.problem, s, b)) this.#tryArc(r, position, b, major, minor);
      }
    }
  }

  /**
   * Returns the index of the first broker from `from` on whose `#minorAt` is at least `least`. Returns the
   * length of the list if there is none.
   */
  #next(brokers: readonly number[], from: number, least: number): number {
    const { minor } = this.#potentials.broker;
    let i = from;
    if (this.#isFlat) {
      while (i < brokers.length && minor[brokers[i]!]! < least) i++;
      return i;
    }
    const { cell, alone } = this.#network;
    const ofCell = this.#potentials.cell.minor;
    for (; i < brokers.length; i++) {
      const b = brokers[i]!;
      if (alone !== NONE && this.isReached(b)) continue;
      if ((cell[b] === NONE ? minor[b]! : ofCell[cell[b]!]!) >= least) break;
    }
    return i;
  }

  /** Returns the major potential of a broker's cell of the open resource. The cell must have a position. */
  #majorAt(b: number): number {
    const { broker, cell } = this.#potentials;
    return this.#isFlat ? broker.major[b]! : cell.major[this.#network.cell[b]!]!;
  }

  #minorAt(b: number): number {
    const cell = this.#isFlat ? NONE : this.#network.cell[b]!;
    return cell === NONE ? this.#potentials.broker.minor[b]! : this.#potentials.cell.minor[cell]!;
  }

  #tryArc(r: number, position: number, b: number, major: number, minorBefore: number): void {
    const network = this.#network;
    const { broker } = this.#potentials;
    network.open(r);
    const cell = network.cell[b]!;
    const from = network.width + network.cellOf[position]!;
    // A broker that the search has reached tries its own cells, so they need not be reached from here.
    const isTaken = this.isReached(b);
    const isCovered = isTaken && (cell === NONE || this.#mayGive(cell));
    const isReached = isCovered || (cell !== NONE && this.isReached(network.width + cell));
    if (isReached && this.#leadsOnIn[from] === this.#search) return;
    const onward = major + network.cellStep(r, b, network.count[b]!);
    if (cell === NONE ? onward !== broker.major[b] : major !== this.#majorAt(b)) return;
    const minor = minorBefore + network.problem.costs.at(b);
    if (minor !== this.#minorAt(b) || !isFree(network.problem, network.shardOf[position]!, b)) return;
    const reachesBroker = broker.compare(b, onward, minor) === 0;
    if ((reachesBroker || isCovered) && (!isTaken || this.#leadsOnIn[b] === this.#search))
      this.#leadsOnIn[from] = this.#search;
    else if (!isCovered && cell !== NONE) this.#arcs.push(from, network.width + cell);
    if (isReached) return;
    if (cell !== NONE) this.#reach(network.width + cell, position, network.count[b]!);
    if (!isTaken && reachesBroker) this.#reachBroker(b, position);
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
