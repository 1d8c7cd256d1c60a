import { VACANT, type Brokers } from '../input/brokers.ts';
import { EMPTY, IDLE, LEADERLESS, LED, type LayoutInput } from '../input/input.ts';
import type { FlowProblem, ShardCosts } from '../flow/problem.ts';
import { solve } from '../flow/solve.ts';
import { levelPromotions } from './promotions.ts';
import { NONE, Sets } from '../input/sets.ts';
import { squaredStep, type Shares } from '../input/shares.ts';
import type { Targets } from './targets.ts';
import { commonProblem, MAJOR, minorFor, scoreCost, type Minor } from './costs.ts';
import { Spread } from './zones.ts';

/** How many leaderships may move so that one comes home. */
const HOME_MOVES = 8;

/** The cost of a leader for its shard's copies, counted in copies; `Infinity` forbids the leader. */
export type Penalty = (s: number, b: number) => number;

/**
 * Chooses every leader, including those of new and leaderless shards: parts 2, 3 and 8 of the objective.
 *
 * @returns By shard: its leader at the end; NONE if it is idle.
 */
export function chooseLeaders(cluster: LayoutInput, targets: Targets, given: Penalty): Int32Array {
  const penalty = cluster.keepsLeaders ? keeping(cluster, given) : given;
  const start = cluster.leader.map((b, s) => (b !== NONE && penalty(s, b) === Infinity ? NONE : b));
  // Promotions and placements start vacant, so that the solver deals them out.
  const problem = leaderProblem(
    cluster,
    targets,
    start,
    (seats, minor) => new LeaderCosts(cluster, targets, { seats, minor, penalty }),
  );
  for (const [s, { reason, role }] of cluster.moves)
    if (reason === 'operator' && role === 'leader') problem.pinned[s] = 1;
  cluster.pins.forEach((pin, s) => {
    if (pin?.leader === true) problem.pinned[s] = 1;
  });
  solve(problem);
  const leader = cluster.leader.map((today, s) => {
    const b = problem.seats.broker[s]!;
    if (cluster.state[s] === IDLE) return NONE;
    return b === cluster.brokers.nowhere ? today : b;
  });
  levelPromotions(cluster, leader, lastChoices(cluster, leader, penalty));
  return leader;
}

/** Also forbids every leader but the one that a shard is aimed at, or has. If that cannot be, the leadership stays. */
function keeping({ brokers, shards, state, leader }: LayoutInput, penalty: Penalty): Penalty {
  const kept = leader.map((today, s) => brokers.find(shards.rows[s]?.aim?.leader ?? '') ?? today);
  return (s, b) => (state[s] !== LED || b === kept[s] ? penalty(s, b) : Infinity);
}

/** The leaderless shards that stay with a broker that has no share of leaderships, each with its equals. */
function lastChoices(
  cluster: LayoutInput,
  leader: Int32Array,
  penalty: Penalty,
): Map<number, readonly number[]> {
  const choices = new Map<number, readonly number[]>();
  for (const [s, successors] of cluster.successors) {
    const b = leader[s]!;
    if (b === NONE) choices.set(s, successors);
    else if (successors.includes(b) && cluster.pool(s).isLastChoice(b))
      choices.set(
        s,
        successors.filter((other) => penalty(s, other) <= penalty(s, b)),
      );
  }
  return choices;
}

/** The fewest moves from these leaders to balanced ones, if only the rules of the pools were in the way. */
export function fewestLeaderMoves(cluster: LayoutInput, targets: Targets, start: Int32Array): number {
  let shard = NONE;
  const problem = leaderProblem(cluster, targets, start, () => ({
    select: (s) => (shard = s),
    isCheapest: () => cluster.pool(shard).live[start[shard]!] === 1,
    at: (b) => {
      const pool = cluster.pool(shard);
      if (b === start[shard] && pool.live[b] === 1) return 0;
      return b === pool.nowhere || pool.mayHandOver(start[shard]!, b) ? 1 : Infinity;
    },
    stranger: () => 1,
    shift: (from, to) => (to === VACANT ? Infinity : from === VACANT ? -MAJOR.vacant : 0),
    shiftMinor: () => 0,
  }));
  const known = new Sets(problem.seats.first);
  start.forEach((b, s) => b !== NONE && cluster.pool(s).live[b] === 1 && known.add(s, b));
  solve({ ...problem, known, capStep: () => 0 });
  return start.reduce((sum, _, s) => sum + problem.seats.beyond(s, known), 0);
}

function leaderProblem(
  cluster: LayoutInput,
  targets: Targets,
  start: Int32Array,
  costsOf: (seats: Sets, minor: Minor) => ShardCosts,
): FlowProblem {
  const { shards, brokers } = cluster;
  const seats = new Sets(new Int32Array(shards.count + 1).map((_, s) => s));
  start.forEach((b, s) => {
    if (cluster.state[s] !== IDLE)
      seats.add(s, b !== NONE && cluster.pool(s).live[b] === 1 ? b : brokers.nowhere);
  });
  const minor = minorFor(cluster, shards.count);
  const common = commonProblem(cluster, { ...targets, ...targets.leaders }, minor);
  return { ...common, seats, pinned: new Uint8Array(shards.count), costs: costsOf(seats, minor), cellStep };
}

function cellStep(shares: Shares, b: number, count: number): number {
  const step = squaredStep(shares, b, count);
  if (shares.toll === undefined) return MAJOR.resourceShare * Math.sign(step);
  return MAJOR.resourceShare * (step > 0 ? step + shares.toll[b]! : step);
}

/** Says which brokers may lead a shard, and at what cost. A vacant seat stays with its draining broker. */
class LeaderCosts implements ShardCosts {
  readonly #cluster: LayoutInput;
  readonly #targets: Targets;
  readonly #seats: Sets;
  readonly #minor: Minor;
  readonly #penalty: Penalty;
  readonly #spread: Spread;
  #s = NONE;
  #pool!: Brokers;
  #incumbent = NONE;
  #home = NONE;
  /** Whether only a copy that the shard lacks anyway may be made for its leader. */
  #spares = false;
  #successors: readonly number[] | undefined;
  /** The cost of moving the leadership. */
  #move = 0;

  constructor(cluster: LayoutInput, targets: Targets, own: { seats: Sets; minor: Minor; penalty: Penalty }) {
    this.#cluster = cluster;
    this.#targets = targets;
    this.#seats = own.seats;
    this.#minor = own.minor;
    this.#penalty = own.penalty;
    this.#spread = new Spread(cluster);
  }

  select(s: number): void {
    const { state, successors, moves, copies, shards, sparesCopies, homes, resting } = this.#cluster;
    this.#s = s;
    this.#pool = this.#cluster.pool(s);
    this.#incumbent = this.#cluster.incumbent(s);
    this.#home = homes.size > 0 ? (homes.get(s) ?? NONE) : NONE;
    const isLent =
      resting.length > 0 &&
      [this.#home, this.#incumbent].some((b) => resting.includes(b) && this.#pool.live[b] === 1);
    this.#spares =
      isLent ||
      this.#cluster.pins[s]?.copies === true ||
      sparesCopies === 'resting' ||
      (sparesCopies === 'returning' && shards.resource(s).durable);
    this.#spread.read(copies, s);
    this.#successors = state[s] === LEADERLESS ? successors.get(s) : undefined;
    // A leadership that is on its way is the last to move on.
    const again = moves.size > 0 && moves.get(s)?.role === 'leader' ? 16 * this.#minor.copy : 0;
    this.#move = state[s] === EMPTY ? 0 : this.#minor.leaderMove + again;
  }

  isCheapest(): boolean {
    const b = this.#seats.broker[this.#s]!;
    if (this.#home !== NONE && this.at(this.#home) < this.at(b)) return false;
    return b === this.#cluster.leader[this.#s] || (b !== this.#cluster.brokers.nowhere && this.at(b) === 0);
  }

  at(b: number): number {
    const cluster = this.#cluster;
    const s = this.#s;
    if (this.#pool.live[b] === 0) return b === cluster.brokers.nowhere ? 0 : Infinity;
    const { scored, copy, preference, leaderMove } = this.#minor;
    const seat = cluster.copies.seatOf(s, b);
    const copying = seat === NONE ? this.#copying(cluster.brokers.groupOf[b]!) : 0;
    // Where copies are made, a home only breaks ties: another shard might pay for it with a copy.
    const bonus =
      b !== this.#home || seat === NONE ? 0 : cluster.sparesCopies ? HOME_MOVES * leaderMove : preference;
    const cost = copying - bonus + copy * this.#penalty(s, b) + (scored ? scoreCost(cluster, s, b) : 0);
    if (b === cluster.leader[s] || this.#successors?.includes(b)) return cost;
    if (cluster.state[s] === EMPTY)
      return cluster.heard[b] === 1 && this.#pool.takes[b] === 1 ? cost : Infinity;
    if (!this.#pool.mayHandOver(this.#incumbent, b)) return Infinity;
    const blocked = seat === NONE ? !this.#mayCopyTo(b) : cluster.behind[seat] === 1;
    if (blocked || cluster.failures.bars(s, b)) return Infinity;
    return cost + this.#move + 4 * preference * cluster.failures.times(s, b);
  }

  stranger(group: number): number {
    if (group === VACANT) return 0;
    const isFree = this.#successors !== undefined && !this.#cluster.shards.resource(this.#s).durable;
    if (!isFree && this.#incumbent !== NONE && this.#isSpared(group)) return Infinity;
    return (isFree ? 0 : this.#move) + this.#copying(group);
  }

  shift(from: number, to: number): number {
    if (to !== VACANT) return from === VACANT ? -MAJOR.vacant : 0;
    const today = this.#incumbent;
    return from !== VACANT && today !== NONE && this.#pool.live[today] === 0 ? MAJOR.vacant : Infinity;
  }

  shiftMinor(): number {
    return 0;
  }

  /** The only copy of a new shard pushes no other off a full broker. A broker that is catching up will soon need no copy to lead. */
  #mayCopyTo(b: number): boolean {
    const { failures, shards, catchingUp, brokers, leader } = this.#cluster;
    const canWait = catchingUp[b] === 1 && this.#pool.live[leader[this.#s]!] === 1;
    const isNewLog = shards.rows[this.#s] === undefined && shards.resource(this.#s).durable;
    const stays = isNewLog && this.#spread.live === 1 && this.#cluster.packed.has(b);
    return (
      !stays &&
      !canWait &&
      !failures.shuns(b) &&
      !this.#cluster.passesOver(this.#s, b) &&
      !this.#isSpared(brokers.groupOf[b]!)
    );
  }

  /** No later move would make up for a copy in a full zone, so that is spared too while another zone has room. */
  #isSpared(group: number): boolean {
    if (!this.#spares) return false;
    const { copies, shards, awaited } = this.#cluster;
    const { limit } = this.#targets.zones[shards.resourceOf[this.#s]!]!;
    let kept = this.#spread.live;
    for (let seat = copies.first[this.#s]!; seat < copies.end[this.#s]!; seat++)
      kept += awaited[copies.broker[seat]!]!;
    if (kept >= shards.resource(this.#s).replicationFactor) return true;
    const { open, groupOf } = this.#pool;
    const hasRoom = (zone: number): boolean => this.#spread.inGroup[zone]! < limit[zone]!;
    return !hasRoom(group) && open.some((b) => hasRoom(groupOf[b]!) && !copies.has(this.#s, b));
  }

  /** The cost of a new copy for the leader. It is nearly free if the shard needs one that may be in this zone. */
  #copying(group: number): number {
    const { inGroup, live } = this.#spread;
    if (this.#cluster.isNew(this.#s)) return 0;
    const { factor, limit } = this.#targets.zones[this.#cluster.shards.resourceOf[this.#s]!]!;
    const isNeeded = live < factor && inGroup[group]! < limit[group]!;
    return isNeeded ? this.#minor.preference * (inGroup[group] === 0 ? 1 : 8) : this.#minor.copy;
  }
}
