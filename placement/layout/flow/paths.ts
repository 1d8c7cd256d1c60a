import { NONE } from '../input/sets.ts';
import type { Network } from './network.ts';
import { Candidates } from './candidates.ts';
import type { Potentials } from './potentials.ts';
import { isFree } from './problem.ts';

/**
 * Finds augmenting paths of tight arcs, and moves positions along them. Node `b` is a broker, and node `width + c`
 * is cell `c`. Nodes take turns, one position each, so a search costs little where paths are plenty. Brokers get
 * every other turn: with many resources the cells would crowd them out.
 *
 * A position reaches all its successors at once. A path therefore has no shortcut, and the costs of two moves of
 * one shard add up (Murota, Discrete Convex Analysis, the unique-min condition).
 */
export class Paths {
  readonly #network: Network;
  readonly #potentials: Potentials;
  /** By node: the phase in which it was reached, the position that moves to it, and its items not yet tried. */
  readonly #reachedIn: Int32Array;
  readonly #via: Int32Array;
  readonly #untried: Int32Array;
  readonly #candidates: Candidates;
  #brokerQueue: number[] = [];
  #cellQueue: number[] = [];
  /** The brokers that the last turn reached. */
  #arrivals: number[] = [];
  #phase = 0;
  /** Whether the open resource is flat. */
  #isFlat = false;

  constructor(network: Network, potentials: Potentials) {
    const nodes = network.width + network.cellOf.length;
    this.#network = network;
    this.#potentials = potentials;
    this.#reachedIn = new Int32Array(nodes);
    this.#via = new Int32Array(nodes);
    this.#untried = new Int32Array(nodes);
    this.#candidates = new Candidates(network, potentials);
  }

  /** Forgets the dead ends. Call it when the potentials have changed. */
  beginPhase(): void {
    this.#phase++;
    if (this.#network.alone === NONE) this.#candidates.collect();
  }

  /** Between searches: whether a failed search of this phase has passed the node. */
  isReached(node: number): boolean {
    return this.#reachedIn[node] === this.#phase;
  }

  /**
   * Takes one position from a broker's total and adds one to another's.
   *
   * @param choose Picks the taker among newly reached brokers, or NONE to search on.
   * @returns The taker; NONE if no path leads to one.
   */
  augment(giver: number, choose: (brokers: readonly number[]) => number): number {
    const { width } = this.#network;
    const brokers: number[] = (this.#brokerQueue = []);
    const cells: number[] = (this.#cellQueue = []);
    this.#reachBroker(giver, NONE);
    for (let b = 0, c = 0; b < brokers.length || c < cells.length;) {
      const node = c === cells.length || (b < brokers.length && b <= c) ? brokers[b++]! : cells[c++]!;
      if (this.#arrivals.length > 0) this.#arrivals = [];
      if (node < width) this.#turnOfBroker(node);
      else this.#turnOfCell(node - width);
      if (this.#untried[node]! > 0) this.#enqueue(node);
      const taker = this.#arrivals.length === 0 ? NONE : choose(this.#arrivals);
      if (taker === NONE) continue;
      for (const queue of [brokers, cells]) for (const reached of queue) this.#reachedIn[reached] = 0;
      this.#moveTo(taker);
      return taker;
    }
    return NONE;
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

  /** Whether the arc from its broker to a cell is tight. */
  #mayGive(cell: number): boolean {
    const network = this.#network;
    const { broker, cell: cells, flat } = this.#potentials;
    const r = network.resourceOf[cell]!;
    const b = network.brokerOf[cell]!;
    const step = network.cellStep(r, b, network.positionsOfCell.size[cell]! - 1);
    return flat[r] === 1 ? step === 0 : cells.compare(cell, broker.major[b]! - step, broker.minor[b]!) === 0;
  }

  /** Returns whether the cell had a position to try. */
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

  #tryPosition(position: number, cell: number): void {
    const network = this.#network;
    const { costs, groupsOf, groupOf, known } = network.problem;
    const { broker, flat } = this.#potentials;
    const s = network.shardOf[position]!;
    const r = network.resourceOf[cell]!;
    const from = network.brokerOf[cell]!;
    const groups = groupsOf[r]!;
    this.#isFlat = flat[r] === 1;
    // Most positions of a flat resource have no arc to try, and then its cells are not needed.
    if (!this.#isFlat) network.open(r);
    costs.select(s);
    const startMajor = this.#majorAt(from);
    const startMinor = this.#minorAt(from) - costs.at(from);
    for (let group = 0; group < groups.length; group++) {
      const major = startMajor + costs.shift(groupOf[from]!, group);
      const minor = startMinor + costs.shiftMinor(groupOf[from]!, group);
      const least = minor + costs.nonReplica(group);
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

  /** The index of the first broker from `from` on whose `#minorAt` is at least `least`, or the length of the list. */
  #next(brokers: readonly number[], from: number, least: number): number {
    const { minor } = this.#potentials.broker;
    let i = from;
    if (this.#isFlat) {
      while (i < brokers.length && minor[brokers[i]!]! < least) i++;
      return i;
    }
    const { cell } = this.#network;
    const ofCell = this.#potentials.cell.minor;
    for (; i < brokers.length; i++) {
      const b = brokers[i]!;
      if ((cell[b] === NONE ? minor[b]! : ofCell[cell[b]!]!) >= least) break;
    }
    return i;
  }

  /** The potential of a broker's cell of the open resource. This part needs a cell with a position. */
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
    if (this.isReached(cell === NONE ? b : network.width + cell)) return;
    // A broker that is reached chooses itself which of its cells to try.
    if (this.isReached(b) && this.#mayGive(cell)) return;
    const onward = major + network.cellStep(r, b, network.count[b]!);
    if (cell === NONE ? onward !== broker.major[b] : major !== this.#majorAt(b)) return;
    const minor = minorBefore + network.problem.costs.at(b);
    if (minor !== this.#minorAt(b) || !isFree(network.problem, network.shardOf[position]!, b)) return;
    if (cell !== NONE) this.#reach(network.width + cell, position, network.count[b]!);
    if (!this.isReached(b) && broker.compare(b, onward, minor) === 0) this.#reachBroker(b, position);
  }

  #moveTo(taker: number): void {
    const network = this.#network;
    const { positions } = network.problem;
    const { broker, cell: cells } = this.#potentials;
    const moves = [];
    for (let to = taker, position = this.#via[taker]!; position !== NONE;) {
      moves.push({ position, to });
      to = positions.broker[position]!;
      const withinResource = this.#via[network.width + network.cellOf[position]!]!;
      position = withinResource === NONE ? this.#via[to]! : withinResource;
    }
    // The giver goes first, so that no cell on the way is ever empty and loses its potential.
    for (const { position, to } of moves.reverse()) {
      network.move(position, to);
      this.#candidates.add(position);
      const cell = network.cellOf[position]!;
      const step = network.cellStep(network.resourceOf[cell]!, to, 0);
      if (network.count[to] === 1) cells.set(cell, broker.major[to]! - step, broker.minor[to]!);
    }
    for (const { position } of moves)
      this.#potentials.shardChanged(
        network.resourceOf[network.cellOf[position]!]!,
        network.shardOf[position]!,
      );
  }
}
