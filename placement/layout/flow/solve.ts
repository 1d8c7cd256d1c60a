import { NONE } from '../input/sets.ts';
import { deal } from './deal.ts';
import { Network } from './network.ts';
import { Paths } from './paths.ts';
import { Potentials } from './potentials.ts';
import { CostTable, isLess, type FlowProblem } from './problem.ts';

/**
 * Moves the positions of a problem to where they cost least, by successive shortest paths (Ahuja, Magnanti and
 * Orlin, Network Flows, sections 9.7 and 14.4). It adds one layer at a time: each shard alone, each resource
 * alone, then the totals. Every stage starts from the optimum of the one before, so the residual network
 * never has a negative cycle, and a part that is balanced already costs no search.
 */
export function solve(problem: FlowProblem): void {
  const { unbalanced, total } = deal(problem);
  const isBalanced = (count: number, b: number): boolean =>
    problem.capStep(b, count - 1) === 0 &&
    problem.totalStep(b, count - 1) <= 0 &&
    problem.totalStep(b, count) >= 0;
  if (unbalanced.length === 0 && total.every(isBalanced)) return;
  const balancer = new Balancer(new Network(problem, total), unbalanced);
  for (const r of unbalanced) balancer.balance(r);
  balancer.balance(NONE);
}

/** Passes positions from broker to broker while that lowers the cost. */
class Balancer {
  readonly #network: Network;
  readonly #potentials: Potentials;
  readonly #paths: Paths;
  readonly #brokers: readonly number[];
  /** By broker, reduced by its potential. A tight path from `a` to `b` changes the cost by `give[a] + take[b]`. */
  readonly #give: CostTable;
  readonly #take: CostTable;

  constructor(network: Network, unbalanced: readonly number[]) {
    this.#network = network;
    this.#potentials = new Potentials(network, unbalanced);
    this.#paths = new Paths(network, this.#potentials);
    this.#brokers = [...network.total.keys()];
    this.#give = new CostTable(network.width);
    this.#take = new CostTable(network.width);
  }

  /** Balances one resource alone, or with NONE all of them together. */
  balance(r: number): void {
    const { broker } = this.#potentials;
    this.#network.alone = r;
    if (r !== NONE) this.#network.open(r);
    for (const b of this.#brokers) broker.set(b, 0, 0);
    for (const b of this.#brokers) this.#updateCosts(b);
    // Each guess that moves nothing makes the next one rarer.
    for (let misses = 0, pause = 0; !this.#isOptimal();) {
      if (pause-- <= 0) {
        this.#startAtLevels();
        if (this.#augment() > 0 || this.#isOptimal()) continue;
        pause = 2 * ++misses;
      }
      this.#startAtCosts();
      if (this.#augment() === 0 && !this.#isOptimal()) throw new Error('the flow missed a path that pays');
    }
  }

  /** No path costs less than the difference of its potentials, so this proves that none pays. */
  #isOptimal(): boolean {
    return !this.#pays(this.#cheapest(this.#give, this.#brokers), this.#cheapest(this.#take, this.#brokers));
  }

  /**
   * Measures distances from the true cost of giving a position up. This finds a path that pays if there is one,
   * but only from the fullest brokers.
   */
  #startAtCosts(): void {
    const { broker } = this.#potentials;
    const { major, minor } = this.#give;
    for (const b of this.#brokers) broker.set(b, broker.major[b]! + major[b]!, broker.minor[b]! + minor[b]!);
  }

  /**
   * Guesses the final potentials, so that one phase moves many positions. Brokers that reach each other share a
   * level, and will end near their mean. All that are fuller start at that mean, and give alike.
   */
  #startAtLevels(): void {
    const { alone, problem } = this.#network;
    const { broker } = this.#potentials;
    const [lane, unit] =
      alone === NONE ? [broker.minor, problem.totalUnit] : [broker.major, problem.cellUnit];
    const levels = new Map<number, number[]>();
    for (const b of this.#brokers) {
      const level = Math.round(lane[b]! / unit);
      if (!levels.has(level)) levels.set(level, []);
      if (problem.totals.exact[b]! > 0) levels.get(level)!.push(b);
    }
    this.#startAtCosts();
    for (const members of levels.values()) {
      const mean = unit * Math.trunc(members.reduce((sum, b) => sum + lane[b]! / unit, 0) / members.length);
      for (const b of members) lane[b] = Math.max(lane[b]!, mean);
    }
  }

  /** Computes the potentials and uses the tight paths that pay. Returns how many. */
  #augment(): number {
    this.#potentials.compute();
    this.#paths.beginPhase();
    for (const b of this.#brokers) this.#updateCosts(b);
    const { minor } = this.#potentials.broker;
    const { totalUnit, cellUnit } = this.#network.problem;
    let moved = 0;
    for (let open = this.#brokers; open.length > 0;) {
      const giver = this.#cheapest(this.#give, open);
      const choose = (brokers: readonly number[]): number => {
        const best = this.#cheapest(this.#take, brokers);
        return best !== NONE && this.#pays(giver, best) ? best : NONE;
      };
      // A broker that gave beyond its level would only have to take the positions back.
      const isSpent =
        this.#give.compare(giver, this.#network.alone === NONE ? 0 : cellUnit / 2, totalUnit / 2) > 0;
      if (isSpent || !open.some((b) => this.#pays(giver, b))) break;
      const isHopeful = open.some(
        (b) => this.#pays(giver, b) && Math.abs(minor[b]! - minor[giver]!) < totalUnit / 2,
      );
      const taker = isHopeful ? this.#paths.augment(giver, choose) : NONE;
      if (taker === NONE) {
        open = open.filter((b) => b !== giver && !this.#paths.isReached(b));
        continue;
      }
      this.#updateCosts(giver);
      this.#updateCosts(taker);
      moved++;
    }
    return moved;
  }

  #updateCosts(b: number): void {
    const { problem, alone, count, total } = this.#network;
    const major = this.#potentials.broker.major[b]!;
    const minor = this.#potentials.broker.minor[b]!;
    if (alone === NONE) {
      const n = total[b]!;
      this.#give.set(b, -problem.capStep(b, n - 1) - major, -problem.totalStep(b, n - 1) - minor);
      this.#take.set(b, problem.capStep(b, n) + major, problem.totalStep(b, n) + minor);
    } else {
      this.#give.set(b, -problem.cellStep(problem.shares[alone]!, b, count[b]! - 1) - major, -minor);
      this.#take.set(b, problem.cellStep(problem.shares[alone]!, b, count[b]!) + major, minor);
    }
  }

  #pays(giver: number, taker: number): boolean {
    return this.#take.compare(taker, -this.#give.major[giver]!, -this.#give.minor[giver]!) < 0;
  }

  /** Among equals the fullest broker gives and the emptiest takes, which leaves less to do for the totals. */
  #cheapest(costs: CostTable, brokers: readonly number[]): number {
    const { total, problem } = this.#network;
    const sign = costs === this.#take ? 1 : -1;
    const { major, minor } = costs;
    const { exact } = problem.totals;
    let best = NONE;
    let bestMajor = 0;
    let bestMinor = 0;
    let bestLoad = 0;
    for (const b of brokers) {
      const order =
        best === NONE ? -1 : major[b] === bestMajor ? minor[b]! - bestMinor : major[b]! - bestMajor;
      if (order > 0) continue;
      const load = sign * (total[b]! - exact[b]!);
      if (!isLess(order, load, 0, bestLoad)) continue;
      best = b;
      bestMajor = major[b]!;
      bestMinor = minor[b]!;
      bestLoad = load;
    }
    return best;
  }
}
