import { NONE } from '../input/sets.ts';
import type { Shares } from '../input/shares.ts';
import { isFree, type Groups, type FlowProblem } from './problem.ts';

/**
 * A position goes to the emptiest of this many equally cheap brokers in a group. A few choices balance nearly
 * as well as all (the "power of two choices").
 */
const CHOICES = 4;
/**
 * If the vacant positions times the brokers are at most this number, each position compares all brokers. The
 * result is then usually balanced without a search.
 */
const MOST_FOR_ALL_CHOICES = 100_000;
/** The value of `Dealer.#fullness` for a cell that already has its share. */
const FULL = 2;

/**
 * Gives every shard the positions that cost that shard least, whatever the other shards do. Among equally
 * cheap brokers it takes an empty broker, so new shards land almost balanced, in a time that does not grow
 * with the number of brokers.
 *
 * @returns the resources that have a broker outside floor and ceiling, and the number of positions on each
 * broker
 */
export function deal(problem: FlowProblem): { unbalanced: number[]; total: Int32Array } {
  const dealer = new Dealer(problem);
  const unbalanced = [...problem.shares.keys()].filter((r) => !dealer.dealResource(r));
  return { unbalanced, total: dealer.total };
}

/** The best broker found so far for a position, with the values by which brokers are compared. */
class Destination {
  broker = NONE;
  major = Infinity;
  minor = Infinity;
  cell = Infinity;
  total = Infinity;
}

class Dealer {
  readonly total: Int32Array;
  readonly #problem: FlowProblem;
  readonly #count: Int32Array;
  /** For each broker, the ratio of its total to its share if the broker took one more position. */
  readonly #load: Float64Array;
  readonly #choices: number;
  #shares: Shares;
  #groups: Groups = [];
  readonly #best = new Destination();
  /** The next shard to deal, or NONE. The shards of a class are at their cheapest positions already. */
  #next: number;

  constructor(problem: FlowProblem) {
    this.#problem = problem;
    const vacant = problem.groupOf.length - 1;
    this.#shares = problem.totals;
    this.#next = problem.classOf.indexOf(NONE);
    this.#count = new Int32Array(problem.groupOf.length);
    this.total = problem.positions.tally(this.#count.slice());
    this.#choices = this.total[vacant]! * vacant <= MOST_FOR_ALL_CHOICES ? Infinity : CHOICES;
    this.#load = new Float64Array(this.total.length);
    for (const b of this.total.keys()) this.#add(b, 0);
  }

  /**
   * Deals the shards of one resource, and returns whether the resource is balanced afterwards. Call it once for
   * every resource, in ascending order.
   */
  dealResource(r: number): boolean {
    const { positions, firstShard, shares, classOf } = this.#problem;
    this.#shares = shares[r]!;
    this.#groups = this.#problem.groupsOf[r]!;
    const count = positions.tally(this.#count.fill(0), firstShard[r], firstShard[r + 1]);
    while (this.#next !== NONE && this.#next < firstShard[r + 1]!) {
      this.#dealShard(this.#next);
      this.#next = classOf.indexOf(NONE, this.#next + 1);
    }
    return isWithin(this.#shares, count);
  }

  /**
   * Moves the shard's positions one at a time until no move lowers the cost. The costs of one shard are those
   * of a flow, so this local optimum is also the global optimum.
   */
  #dealShard(s: number): void {
    const { positions, pinned, costs } = this.#problem;
    const size = positions.size(s);
    if (size === 0) return;
    costs.select(s);
    for (let i = 0, unchanged = 0; unchanged < size && !costs.isCheapest(); i++, unchanged++) {
      const position = positions.end[s]! - 1 - (i % size);
      const from = positions.broker[position]!;
      const to = pinned[position] === 1 ? NONE : this.#cheaperThan(s, from, i);
      if (to === NONE) continue;
      positions.broker[position] = to;
      this.#add(from, -1);
      this.#add(to, 1);
      costs.select(s);
      unchanged = 0;
    }
  }

  #add(b: number, positions: number): void {
    this.#count[b]! += positions;
    this.total[b]! += positions;
    this.#load[b] = (this.total[b]! + 1) / (this.#problem.totals.exact[b]! + 1);
  }

  /**
   * Returns the best broker on which a copy of shard `s` costs less than on `from`, or `NONE`. It tries every
   * broker that the shard knows, but only a few of the others in each group.
   *
   * @param turn Varies the member at which the search of a group begins, so that the copies spread.
   */
  #cheaperThan(s: number, from: number, turn: number): number {
    const problem = this.#problem;
    const { costs, groupOf, known } = problem;
    const groups = this.#groups;
    const best = this.#best;
    best.broker = NONE;
    best.major = 0;
    best.minor = costs.at(from);
    const offset = problem.score(s, turn % groupOf.length) >>> 2;
    for (let group = 0; group < groups.length; group++) {
      const members = groups[group]!;
      if (members.length + known.size(s) === 0) continue;
      const major = costs.shift(groupOf[from]!, group);
      if (major > best.major) continue;
      const minor = costs.shiftMinor(groupOf[from]!, group);
      for (let i = known.first[s]!; i < known.end[s]!; i++) {
        const b = known.broker[i]!;
        if (groupOf[b] === group && isFree(problem, s, b)) this.#consider(s, b, major, minor + costs.at(b));
      }
      // No other member costs less than `least`. So the group is skipped if even that cost cannot win, and its
      // search ends once it has seen enough members at that cost.
      const least = minor + costs.nonReplica(group);
      if (members.length === 0 || !this.#competes(major, least)) continue;
      let next = offset % members.length;
      for (let left = members.length, choices = 0; left > 0 && choices < this.#choices; left--) {
        const b = members[next]!;
        if (++next === members.length) next = 0;
        if (!isFree(problem, s, b)) continue;
        const cost = minor + costs.at(b);
        const cell = this.#fullness(b);
        this.#consider(s, b, major, cost, cell);
        // A full cell is a poor choice, so it counts as only a fraction of a choice. It must count for
        // something, or the search would not end early in a full zone.
        if (cost === least) choices += cell < FULL ? 1 : 1 / CHOICES;
      }
    }
    return best.broker;
  }

  /** Whether a cost is below the cost of staying, and no higher than that of the best destination so far. */
  #competes(major: number, minor: number): boolean {
    const dearer = major - this.#best.major || minor - this.#best.minor;
    return minor < Infinity && (dearer < 0 || (dearer === 0 && this.#best.broker !== NONE));
  }

  #consider(s: number, b: number, major: number, minor: number, cell = this.#fullness(b)): void {
    const problem = this.#problem;
    const best = this.#best;
    if (!this.#competes(major, minor)) return;
    const dearer = major - best.major || minor - best.minor;
    const total = this.#load[b]!;
    const order =
      dearer || cell - best.cell || total - best.total || problem.score(s, best.broker) - problem.score(s, b);
    if (order >= 0) return;
    best.broker = b;
    best.major = major;
    best.minor = minor;
    best.cell = cell;
    best.total = total;
  }

  /**
   * Returns a sort key for the broker's cell. Cells below their floor come first, by the fraction of the
   * share that they have. Then come cells below their ceiling, and then full cells.
   */
  #fullness(b: number): number {
    const count = this.#count[b]!;
    const share = this.#shares.exact[b]!;
    if (count + 1 <= share) return count / share;
    return count < share ? 1 : FULL + count - Math.ceil(share);
  }
}

function isWithin({ floor, ceiling }: Shares, count: Int32Array): boolean {
  for (let b = 0; b < count.length; b++) if (count[b]! < floor[b]! || count[b]! > ceiling[b]!) return false;
  return true;
}
