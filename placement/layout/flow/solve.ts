import { NONE } from '../sets.ts';
import { deal } from './deal.ts';
import { Network } from './network.ts';
import { Paths } from './paths.ts';
import { Potentials } from './potentials.ts';
import { CostTable, isLess, type Problem } from './problem.ts';

/** A major cost above that of any path. */
const FAR = 2 ** 51;

/**
 * Moves the seats of a problem to where they cost least, by successive shortest paths (Ahuja, Magnanti and
 * Orlin, Network Flows, sections 9.7 and 14.4). It adds one layer at a time: each shard alone, each resource
 * alone, then the totals. Every stage starts from the optimum of the one before, so the residual network
 * never has a negative cycle, and a part that is balanced already costs no search.
 */
export function solve(problem: Problem): void {
  const { unbalanced, total } = deal(problem);
  const isBalanced = (count: number, b: number): boolean =>
    problem.capStep(b, count - 1) === 0 &&
    problem.totalStep(b, count - 1) <= 0 &&
    problem.totalStep(b, count) >= 0;
  if (unbalanced.length === 0 && total.every(isBalanced)) return;
  const balancer = new Balancer(new Network(problem));
  for (const r of unbalanced) balancer.balance(r);
  balancer.balance(NONE);
}

/** Passes seats from broker to broker while that lowers the cost. */
class Balancer {
  readonly #network: Network;
  readonly #potentials: Potentials;
  readonly #paths: Paths;
  readonly #brokers: readonly number[];
  /** By broker, reduced by its potential. A tight path from `a` to `b` changes the cost by `give[a] + take[b]`. */
  readonly #give: CostTable;
  readonly #take: CostTable;

  constructor(network: Network) {
    this.#network = network;
    this.#potentials = new Potentials(network);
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
    for (const b of this.#brokers) this.#price(b);
    while (!this.#isOptimal()) {
      if (!this.#network.problem.scored) this.#bulkPhase();
      if (!this.#isOptimal()) this.#exactPhase();
    }
  }

  /** No path costs less than the difference of its potentials, so this proves that none pays. */
  #isOptimal(): boolean {
    return !this.#pays(this.#cheapest(this.#give, this.#brokers), this.#cheapest(this.#take, this.#brokers));
  }

  /**
   * Measures distances from the true cost of giving a seat up. This finds a path that pays if there is one,
   * but only from the fullest brokers.
   */
  #exactPhase(): void {
    const { broker } = this.#potentials;
    const give = this.#give;
    for (const b of this.#brokers)
      broker.set(b, broker.major[b]! + give.major[b]!, broker.minor[b]! + give.minor[b]!);
    const moved = this.#augment();
    if (moved === 0 && !this.#isOptimal()) throw new Error('the flow has a shorter path, but none was found');
  }

  /** Measures distances to the neediest brokers from all others alike, so that one phase moves many seats. */
  #bulkPhase(): void {
    const giver = this.#cheapest(this.#give, this.#brokers);
    const taker = this.#cheapest(this.#take, this.#brokers);
    const major = (this.#take.major[taker]! - this.#give.major[giver]!) / 2;
    const minor = (this.#take.minor[taker]! - this.#give.minor[giver]!) / 2;
    for (const b of this.#brokers)
      this.#potentials.broker.set(b, this.#take.compare(b, major, minor) <= 0 ? FAR : 0, 0);
    this.#augment();
  }

  /** Computes the potentials and uses the tight paths that pay. Returns how many. */
  #augment(): number {
    this.#potentials.compute();
    this.#paths.beginPhase();
    for (const b of this.#brokers) this.#price(b);
    let moved = 0;
    for (let open = this.#brokers; open.length > 0;) {
      const giver = this.#cheapest(this.#give, open);
      const choose = (brokers: readonly number[]): number => {
        const best = this.#cheapest(this.#take, brokers);
        return best !== NONE && this.#pays(giver, best) ? best : NONE;
      };
      if (choose(open) === NONE) break;
      const taker = this.#paths.augment(giver, choose);
      if (taker === NONE) {
        open = open.filter((b) => !this.#paths.isReached(b));
        continue;
      }
      this.#price(giver);
      this.#price(taker);
      moved++;
    }
    return moved;
  }

  #price(b: number): void {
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
    let best = NONE;
    let bestLoad = 0;
    for (const b of brokers) {
      const order = best === NONE ? -1 : costs.compare(b, costs.major[best]!, costs.minor[best]!);
      const load = sign * (total[b]! - problem.totals.exact[b]!);
      if (!isLess(order, load, 0, bestLoad)) continue;
      best = b;
      bestLoad = load;
    }
    return best;
  }
}
