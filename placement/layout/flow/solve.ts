import { NONE } from '../input/sets.ts';
import { deal } from './deal.ts';
import { Network } from './network.ts';
import { Paths } from './paths.ts';
import { Potentials } from './potentials.ts';
import { FlowProblem, type FlowTerms } from './problem.ts';
import { Ranking } from './ranking.ts';

/**
 * If rules keep the totals far from their shares, the guessed potentials are wrong, and each phase moves only a few
 * positions. So after some phases a large flow makes every move that pays, even if it must undo some. The optimum costs
 * the same. A small flow gains little, since its scores leave few tight paths.
 */
const GUESSES = { phases: 8, fromPositions: 1_024 };

/**
 * Moves the positions of a problem to where they cost least.
 *
 * Moving one position at a time from the fullest to the emptiest broker can get stuck. Suppose that b1 has
 * too many positions and b3 too few, but b3 may take none of b1's shards. The fix is a path: b1 gives a shard
 * to b2, and b2 gives another shard to b3. The solver finds the cheapest such paths, by the method of
 * successive shortest paths (Ahuja, Magnanti and Orlin, Network Flows, sections 9.7 and 14.4).
 *
 * The solver adds one layer of costs at a time: each shard alone, each resource alone, and then the totals.
 * Every layer starts from the optimum of the layer before. So the residual network never has a negative
 * cycle, and a part that is already balanced needs no search.
 */
export function solve(terms: FlowTerms): void {
  const problem = new FlowProblem(terms);
  problem.effort.steps += problem.positions.broker.length;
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
  /**
   * The cost for each broker of giving a position, reduced by the broker's potential. `#take` has the cost of
   * taking a position. A tight path from `a` to `b` changes the total cost by `give[a] + take[b]`.
   */
  readonly #give: Ranking;
  readonly #take: Ranking;
  /** How many further phases of the totals keep to their guessed potentials. */
  #guessesLeft: number;

  constructor(network: Network, unbalanced: readonly number[]) {
    this.#network = network;
    this.#potentials = new Potentials(network, unbalanced);
    this.#paths = new Paths(network, this.#potentials);
    this.#brokers = [...network.total.keys()];
    this.#give = new Ranking(network, 'give');
    this.#take = new Ranking(network, 'take');
    this.#guessesLeft = network.cellOf.length > GUESSES.fromPositions ? GUESSES.phases : Infinity;
  }

  /** Balances the resource `r` alone. With NONE, balances the totals of all resources together. */
  balance(r: number): void {
    const { broker } = this.#potentials;
    this.#network.alone = r;
    if (r !== NONE) this.#network.open(r);
    broker.major.fill(0);
    broker.minor.fill(0);
    this.#updateAllCosts();
    // Guessed potentials are tried first, because they move many positions in one phase. Each guess that
    // moves nothing lengthens the pause before the next guess.
    for (let misses = 0, pause = 0; !this.#isOptimal();) {
      if (pause-- <= 0) {
        if (r !== NONE && misses === 0) this.#startWithinShares();
        else this.#startAtMeans();
        if (this.#augment() > 0 || this.#isOptimal()) continue;
        pause = 2 * ++misses;
      }
      this.#startAtCosts();
      if (this.#augment() === 0 && !this.#isOptimal()) throw new Error('the flow missed a path that pays');
    }
  }

  /**
   * Whether the flow is optimal. No path costs less than the difference of its potentials. So if the best
   * giver and the best taker gain nothing, no path does.
   */
  #isOptimal(): boolean {
    return !this.#pays(this.#give.best(this.#brokers), this.#take.best(this.#brokers));
  }

  /**
   * Starts each broker's potential at the true cost of giving a position up. This start always finds a path
   * that lowers the cost if there is one, but only from the fullest brokers.
   */
  #startAtCosts(): void {
    const { broker } = this.#potentials;
    const { major, minor } = this.#give;
    for (const b of this.#brokers) broker.set(b, broker.major[b]! + major[b]!, broker.minor[b]! + minor[b]!);
  }

  /**
   * Starts the potentials from the guess that every broker ends between its floor and its ceiling, which is
   * nearly always true for a resource alone. Brokers above their ceilings give first, and the other brokers
   * give only what is still missing.
   */
  #startWithinShares(): void {
    const { major } = this.#potentials.broker;
    this.#startAtCosts();
    const potential = this.#brokers.some((b) => major[b]! < 0) ? -this.#network.problem.cellUnit : 0;
    for (const b of this.#brokers) major[b] = Math.max(major[b]!, potential);
  }

  /**
   * Starts the potentials from a guess of their final values, so that one phase moves many positions. Brokers
   * that can reach each other form a cluster of equal potential, and will end near their mean. Every broker
   * that is fuller than that mean starts at the mean, so all these brokers give alike.
   */
  #startAtMeans(): void {
    const { alone, problem } = this.#network;
    const { broker } = this.#potentials;
    const [lane, unit] =
      alone === NONE ? [broker.minor, problem.totalUnit] : [broker.major, problem.cellUnit];
    const byPotential = new Map<number, number[]>();
    for (const b of this.#brokers) {
      const potential = Math.round(lane[b]! / unit);
      if (!byPotential.has(potential)) byPotential.set(potential, []);
      if (problem.totals.exact[b]! > 0) byPotential.get(potential)!.push(b);
    }
    this.#startAtCosts();
    for (const members of byPotential.values()) {
      const steps = Math.trunc(members.reduce((sum, b) => sum + lane[b]! / unit, 0) / members.length);
      // A mean of one step is the cost of the next position for a broker that has exactly its share. No
      // broker should give at that price, so use 0.
      const mean = alone === NONE && steps === 1 ? 0 : unit * steps;
      for (const b of members) lane[b] = Math.max(lane[b]!, mean);
    }
  }

  /**
   * Computes the potentials, and moves positions along every tight path that lowers the cost. Returns the
   * number of paths.
   */
  #augment(): number {
    if (this.#network.alone === NONE) this.#guessesLeft--;
    this.#potentials.compute();
    this.#updateAllCosts();
    const take = this.#take;
    take.queue = [];
    take.fill(this.#listTakers());
    if (take.queue.length === 0) return 0;
    this.#paths.beginPhase(take.queue);
    const moved = this.#moveAlong(this.#direct);
    return this.#maySearchSucceed() ? moved + this.#moveAlong(this.#search) : moved;
  }

  /** Returns the brokers to which the best giver should pass a position. */
  #listTakers(): number[] {
    const bestGiver = this.#give.best(this.#brokers);
    return this.#brokers.filter((b) => this.#mayMove(bestGiver, b));
  }

  #maySearchSucceed(): boolean {
    if (this.#network.alone === NONE) return true;
    const takers = this.#listTakers();
    return takers.length > 0 && this.#paths.hasArcTo(takers);
  }

  /**
   * Lets each giver, the best first, pass positions on until `find` returns no taker for it. Returns the number
   * of paths.
   */
  #moveAlong(find: (giver: number) => number): number {
    const give = this.#give;
    const take = this.#take;
    let moved = 0;
    give.fill(this.#brokers.filter((b) => this.#mayMove(b, take.queue[0]!)));
    while (give.queue.length > 0) {
      const giver = give.queue[0]!;
      if (!this.#mayMove(giver, take.queue[0]!)) break;
      const taker = this.#isHopeful(giver) ? find(giver) : NONE;
      if (taker === NONE) {
        give.queue.shift();
        continue;
      }
      this.#updateCosts(giver);
      this.#updateCosts(taker);
      give.requeue(giver);
      take.requeue(taker);
      moved++;
    }
    return moved;
  }

  /**
   * Finds a path of a single arc. Most paths of a large event are that short, and taking them first leaves
   * few for the full search, which reads far more.
   */
  readonly #direct = (giver: number): number => {
    const take = this.#take;
    return this.#paths.moveDirectly(
      giver,
      take.queue,
      take.countFirst((taker) => this.#mayMove(giver, taker)),
    );
  };

  readonly #search = (giver: number): number =>
    this.#paths.augment(giver, (brokers) => {
      const best = this.#take.best(brokers);
      return this.#mayMove(giver, best) ? best : NONE;
    });

  /** Whether a search from the giver may reach a taker. False is certain, and true is not. */
  #isHopeful(giver: number): boolean {
    const paths = this.#paths;
    const { minor } = this.#potentials.broker;
    const { totalUnit } = this.#network.problem;
    const isNear = (b: number): boolean => Math.abs(minor[b]! - minor[giver]!) < totalUnit / 2;
    return (
      !paths.isReached(giver) &&
      this.#take.queue.some((b) => !paths.isReached(b) && this.#mayMove(giver, b) && isNear(b))
    );
  }

  #updateAllCosts(): void {
    for (let b = 0; b < this.#network.width; b++) this.#updateCosts(b);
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
      this.#give.set(b, -problem.cellStep(alone, b, count[b]! - 1) - major, -minor);
      this.#take.set(b, problem.cellStep(alone, b, count[b]!) + major, minor);
    }
  }

  /**
   * Whether a position should pass from the giver to the taker in this phase. A broker that gave or took
   * beyond its guessed potential would only have to undo that later.
   */
  #mayMove(giver: number, taker: number): boolean {
    const { alone, problem } = this.#network;
    const major = alone === NONE ? 0 : problem.cellUnit / 2;
    const minor = problem.totalUnit / 2;
    if (!this.#pays(giver, taker)) return false;
    if (this.#guessesLeft < 0) return true;
    if (this.#give.compare(giver, major, minor) > 0 || this.#take.compare(taker, major, minor) > 0)
      return false;
    const { queue } = this.#take;
    return alone === NONE || queue.length === 0 || this.#isShort(taker) || !this.#isShort(queue[0]!);
  }

  /** Whether the broker is below its floor of the resource that is being balanced alone. */
  #isShort(b: number): boolean {
    return this.#take.major[b]! < this.#potentials.broker.major[b]!;
  }

  #pays(giver: number, taker: number): boolean {
    return this.#take.compare(taker, -this.#give.major[giver]!, -this.#give.minor[giver]!) < 0;
  }
}
