// Chooses every leader. The goals are first the balance within each resource, then the balance of the totals,
// and then the fewest moves.
// Example: three brokers lead 4, 1 and 1 shards. The first hands one shard to each of the others, where
// possible a shard of which that broker has a copy.
import { VACANT, type BrokerTable } from '../input/brokers.ts';
import { EMPTY, IDLE, LEADERLESS, LED, type LayoutInput } from '../input/input.ts';
import type { FlowTerms, ShardCosts } from '../flow/problem.ts';
import { solve } from '../flow/solve.ts';
import { touchedShards } from './classes.ts';
import { balancePromotions } from './promotions.ts';
import { NONE, Sets } from '../input/sets.ts';
import type { Targets } from './targets.ts';
import { classesFor, commonProblem, copyCost, MAJOR, minorFor, scoreCost, type Minor } from './costs.ts';
import { Spread } from './zones.ts';

/**
 * The factors that `LeaderCosts` applies to the costs in `Minor`. Each factor is too small to reach the next
 * tier.
 */
const COST = {
  /**
   * The reward for returning a leadership to its home, in hand-overs. It limits the length of the chain of
   * hand-overs that such a return may cause.
   */
  preferredLeader: 8,
  /**
   * The cost, in copies, of a leader's copy that is not planned, but can replace a copy that is planned or
   * will be.
   */
  exchangedCopy: 0.5,
  /**
   * The cost, in preferences, of a copy that the shard needs anyway. A new zone beats a used zone even after
   * one failed move (1 + 4 < 8).
   */
  copyInNewZone: 1,
  copyInUsedZone: 8,
  /**
   * The cost, in preferences, of each failed move of the shard to the broker. It outweighs the tie-breaks
   * that count 1.
   */
  failedMove: 4,
};

/**
 * Arcs to new copies count as rare if at most this fraction of the shards gets a new copy. Trying more shards
 * than that first would take quadratic time.
 */
const RARE_PART = 1 / 16;

/**
 * Returns an extra cost for letting broker `b` lead shard `s`, in units of one copy. `Infinity` forbids that
 * leader.
 */
export type Penalty = (s: number, b: number) => number;

export const NO_PENALTY: Penalty = () => 0;

/**
 * Copies that were chosen before the leaders. A leader outside these copies costs more than any chain of
 * hand-overs.
 */
export interface Planned {
  readonly copies: Sets;
  /**
   * If true, a leader outside the copies is forbidden. A shard that none of its copies can lead then keeps
   * its current leader.
   */
  readonly isFixed?: boolean;
}

/**
 * Returns the final leader of each shard, or NONE for an idle shard. Without `planned`, saving hand-overs
 * comes before saving copies.
 */
export function chooseLeaders(
  cluster: LayoutInput,
  targets: Targets,
  given: Penalty,
  planned?: Planned,
): Int32Array {
  const within: Penalty = (s, b) => (planned!.copies.has(s, b) ? given(s, b) : Infinity);
  const allowed = planned?.isFixed === true ? within : given;
  const penalty = cluster.keepsLeaders ? keeping(cluster, allowed) : allowed;
  const minor = minorFor(cluster, cluster.shards.count, planned === undefined ? 'movesFirst' : 'copiesFirst');
  const classOf = classesFor(targets, minor);
  const touched =
    planned === undefined
      ? targets.classless
      : touchedShards(cluster, targets, { leader: cluster.leader, copies: planned.copies });
  if (given !== NO_PENALTY || cluster.keepsLeaders) classOf.fill(NONE);
  else for (const s of touched) classOf[s] = NONE;
  const start = penalty === NO_PENALTY ? cluster.leader : allowedLeaders(cluster.leader, classOf, penalty);
  const problem = leaderProblem(
    cluster,
    targets,
    { start, minor, classOf },
    (positions) => new LeaderCosts(cluster, targets, { positions, minor, penalty, planned }),
  );
  for (const [s, { reason, role }] of cluster.moves)
    if (reason === 'operator' && role === 'leader') problem.pinned[s] = 1;
  cluster.pins.forEach((pin, s) => {
    if (pin?.leader === true) problem.pinned[s] = 1;
  });
  solve(planned === undefined ? problem : { ...problem, ...arcsTo(cluster, planned, touched) });
  const leader = problem.positions.broker;
  const { nowhere } = cluster.brokers;
  for (let s = leader.indexOf(nowhere); s >= 0; s = leader.indexOf(nowhere, s + 1))
    leader[s] = cluster.leader[s]!;
  balancePromotions(cluster, leader, lastChoices(cluster, leader, penalty));
  return leader;
}

/** Returns the current leaders, with NONE in place of each that the penalty forbids. */
function allowedLeaders(current: Int32Array, classOf: Int32Array, penalty: Penalty): Int32Array {
  const leaders = current.slice();
  for (let s = 0; s < leaders.length; s++)
    if (classOf[s] === NONE && leaders[s] !== NONE && penalty(s, leaders[s]!) === Infinity) leaders[s] = NONE;
  return leaders;
}

function arcsTo(
  { copies, state }: LayoutInput,
  planned: Planned,
  touched: readonly number[],
): Pick<FlowTerms, 'known' | 'hasRareArc'> {
  const copied = touched.filter((s) => planned.copies.beyond(s, copies) > 0);
  const hasRareArc = new Uint8Array(state.length);
  for (const s of copied) hasRareArc[s] = 1;
  const areRare = copied.length <= RARE_PART * state.length;
  return { known: copies.union(planned.copies, copied), ...(areRare && { hasRareArc }) };
}

/**
 * Returns a penalty that also forbids every leader except the aimed leader, or the current leader of a shard
 * without an aim. If the aimed leader is impossible, the leadership stays where it is.
 */
function keeping(cluster: LayoutInput, penalty: Penalty): Penalty {
  const kept = cluster.aimedLeaders();
  return (s, b) => (cluster.state[s] !== LED || b === kept[s] ? penalty(s, b) : Infinity);
}

/**
 * Returns the leaderless shards whose new leader is a last choice, such as a draining broker. Each shard
 * comes with the successors that are just as good.
 */
function lastChoices(
  cluster: LayoutInput,
  leader: Int32Array,
  penalty: Penalty,
): Map<number, readonly number[]> {
  const choices = new Map<number, readonly number[]>();
  for (const [s, successors] of cluster.successors) {
    const b = leader[s]!;
    if (b === NONE) choices.set(s, successors);
    else if (successors.includes(b) && cluster.pool(s).isLastChoice(b)) {
      const equals = successors.filter((other) => penalty(s, other) <= penalty(s, b));
      choices.set(s, equals);
    }
  }
  return choices;
}

/**
 * Returns the fewest hand-overs that take the leaders `start` to balanced leaders, if the rules of the pools
 * were the only obstacle.
 */
export function fewestLeaderMoves(cluster: LayoutInput, targets: Targets, start: Int32Array): number {
  let shard = NONE;
  const minor = minorFor(cluster, start.length);
  // Only the pool and the rank of a shard's leader matter in this flow, and the shards of a class agree in
  // both. So all classes stay valid.
  const classOf = targets.classOf.slice();
  const problem = leaderProblem(cluster, targets, { start, minor, classOf }, () => ({
    select: (s) => (shard = s),
    isCheapest: () => cluster.pool(shard).live[start[shard]!] === 1,
    at: (b) => {
      const pool = cluster.pool(shard);
      if (b === start[shard] && pool.live[b] === 1) return 0;
      return b === pool.nowhere || pool.mayHandOver(start[shard]!, b) ? 1 : Infinity;
    },
    nonReplica: () => 1,
    shift: (from, to) => (to === VACANT ? Infinity : from === VACANT ? -MAJOR.vacant : 0),
    shiftMinor: () => 0,
  }));
  const known = new Sets(problem.positions.first);
  start.forEach((b, s) => b !== NONE && cluster.pool(s).live[b] === 1 && known.add(s, b));
  solve({ ...problem, known, caps: null });
  return start.reduce((sum, _, s) => sum + problem.positions.beyond(s, known), 0);
}

function leaderProblem(
  cluster: LayoutInput,
  targets: Targets,
  { start, minor, classOf }: { start: Int32Array; minor: Minor; classOf: Int32Array },
  costsOf: (positions: Sets) => ShardCosts,
): FlowTerms {
  const { shards, brokers } = cluster;
  const positions = startingPositions(cluster, start, classOf);
  const common = commonProblem(cluster, targets, targets.leaders, minor);
  // The leader of a new shard needs a copy too. Among equal brokers, prefer a broker that is short of copies,
  // which saves the flow of copies a search.
  const lacksCopies = targets.copies.totals.ceiling.map((most, b) =>
    Number(brokers.cap[b]! - cluster.free[b]! < most),
  );
  return {
    ...common,
    score: (s, b) => (cluster.score(s, b) >>> 1) + (lacksCopies[b] === 1 ? 2 ** 31 : 0),
    positions,
    pinned: new Uint8Array(shards.count),
    classOf,
    costs: costsOf(positions),
    cellCost: 'leader',
  };
}

/** Returns where each leadership starts in the flow. Promotions and placements start vacant, so that the solver deals them out. */
function startingPositions(cluster: LayoutInput, start: Int32Array, classOf: Int32Array): Sets {
  const leaders = start.slice();
  for (let s = classOf.indexOf(NONE); s >= 0; s = classOf.indexOf(NONE, s + 1)) {
    if (cluster.state[s] === IDLE) leaders[s] = NONE;
    else if (start[s] === NONE || cluster.pool(s).live[start[s]!] === 0) leaders[s] = cluster.brokers.nowhere;
  }
  return Sets.ofOne(leaders);
}

/**
 * Says which brokers may lead a shard, and at what cost. A leadership that ends vacant stays with its
 * draining broker.
 */
class LeaderCosts implements ShardCosts {
  readonly #cluster: LayoutInput;
  readonly #targets: Targets;
  readonly #positions: Sets;
  readonly #minor: Minor;
  readonly #penalty: Penalty;
  readonly #planned: Planned | undefined;
  readonly #spread: Spread;
  #s = NONE;
  #pool!: BrokerTable;
  #incumbent = NONE;
  #preferred = NONE;
  /**
   * Whether copies for balance are skipped for the selected shard. A new leader then gets a copy only if the
   * shard lacks a copy anyway.
   */
  #skipsCopies = false;
  #successors: readonly number[] | undefined;
  /** The cost of moving the leadership. */
  #move = 0;

  constructor(
    cluster: LayoutInput,
    targets: Targets,
    own: { positions: Sets; minor: Minor; penalty: Penalty; planned: Planned | undefined },
  ) {
    this.#cluster = cluster;
    this.#targets = targets;
    this.#positions = own.positions;
    this.#minor = own.minor;
    this.#penalty = own.penalty;
    this.#planned = own.planned;
    this.#spread = new Spread(cluster);
  }

  select(s: number): void {
    const { state, successors, moves, copies, shards, skipBalancingCopies, preferredLeaders, absent } =
      this.#cluster;
    this.#s = s;
    this.#pool = this.#cluster.pool(s);
    this.#incumbent = this.#cluster.incumbent(s);
    this.#preferred = preferredLeaders.size > 0 ? (preferredLeaders.get(s) ?? NONE) : NONE;
    const isOfAbsent =
      absent.length > 0 &&
      [this.#preferred, this.#incumbent].some((b) => absent.includes(b) && this.#pool.live[b] === 1);
    this.#skipsCopies =
      isOfAbsent ||
      this.#cluster.pins[s]?.copies === true ||
      skipBalancingCopies === 'resting' ||
      (skipBalancingCopies === 'returning' && shards.resource(s).durable);
    this.#spread.read(copies, s);
    this.#successors = state[s] === LEADERLESS ? successors.get(s) : undefined;
    // Redirecting a leadership whose move is in flight costs extra, so other leaderships move first.
    const again = moves.size > 0 && moves.get(s)?.role === 'leader' ? this.#minor.redirect : 0;
    this.#move = state[s] === EMPTY ? 0 : this.#minor.leaderMove + again;
  }

  isCheapest(): boolean {
    const b = this.#positions.broker[this.#s]!;
    if (this.#preferred !== NONE && this.at(this.#preferred) < this.at(b)) return false;
    if (this.#planned?.copies.has(this.#s, b) === false) return false;
    return b === this.#cluster.leader[this.#s] || (b !== this.#cluster.brokers.nowhere && this.at(b) === 0);
  }

  at(b: number): number {
    const cluster = this.#cluster;
    const s = this.#s;
    if (this.#pool.live[b] === 0) return b === cluster.brokers.nowhere ? 0 : Infinity;
    const { copy, preference, leaderMove } = this.#minor;
    const position = cluster.copies.positionOf(s, b);
    const copying = this.#copyingTo(b, position !== NONE);
    // While copies for balance are allowed, a home only breaks ties. A larger bonus could make another shard
    // pay for the return with a copy.
    const bonus =
      b !== this.#preferred || position === NONE
        ? 0
        : cluster.skipBalancingCopies
          ? COST.preferredLeader * leaderMove
          : preference;
    const cost = copying - bonus + copy * this.#penalty(s, b) + scoreCost(cluster, s, b, this.#minor);
    if (b === cluster.leader[s] || this.#successors?.includes(b)) return cost;
    if (cluster.state[s] === EMPTY)
      return cluster.heard[b] === 1 && this.#pool.takes[b] === 1 ? cost : Infinity;
    if (!this.#pool.mayHandOver(this.#incumbent, b)) return Infinity;
    const blocked = position === NONE ? !this.#mayCopyTo(b) : cluster.behind[position] === 1;
    if (blocked || cluster.failures.bars(s, b)) return Infinity;
    return cost + this.#move + COST.failedMove * preference * cluster.failures.times(s, b);
  }

  nonReplica(group: number): number {
    if (group === VACANT) return 0;
    if (this.#planned?.isFixed === true) return Infinity;
    const isFree = this.#successors !== undefined && !this.#cluster.shards.resource(this.#s).durable;
    if (!isFree && this.#incumbent !== NONE && this.#isSkipped(group)) return Infinity;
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

  /**
   * Whether a new copy may be made on the broker so that it can lead the selected shard. The only copy of a
   * new shard must not push another copy off a full broker. A broker that is catching up gets no copy either,
   * because it can soon lead its own shards.
   */
  #mayCopyTo(b: number): boolean {
    const { failures, shards, catchingUp, brokers, leader } = this.#cluster;
    const canWait = catchingUp[b] === 1 && this.#pool.live[leader[this.#s]!] === 1;
    const isNewLog = shards.rows[this.#s] === undefined && shards.resource(this.#s).durable;
    const stays = isNewLog && this.#spread.live === 1 && this.#cluster.fullAtShare.has(b);
    return (
      !stays &&
      !canWait &&
      !failures.shuns(b) &&
      !this.#cluster.passesOver(this.#s, b) &&
      !this.#isSkipped(brokers.groupOf[b]!)
    );
  }

  /**
   * Whether a leader's copy in this group is skipped during an absence. Even a copy that the shard lacks is
   * skipped in a full zone while another zone has room, because no later move would correct the zones.
   */
  #isSkipped(group: number): boolean {
    if (!this.#skipsCopies) return false;
    const { copies, shards } = this.#cluster;
    const { limit } = this.#targets.zones[shards.resourceOf[this.#s]!]!;
    if (this.#kept() >= shards.resource(this.#s).replicationFactor) return true;
    const { open, groupOf } = this.#pool;
    const hasRoom = (zone: number): boolean => this.#spread.inGroup[zone]! < limit[zone]!;
    return !hasRoom(group) && open.some((b) => hasRoom(groupOf[b]!) && !copies.has(this.#s, b));
  }

  /** Counts the selected shard's copies on brokers that are live or may come back. */
  #kept(): number {
    const { copies, awaited } = this.#cluster;
    let kept = this.#spread.live;
    for (let position = copies.first[this.#s]!; position < copies.end[this.#s]!; position++)
      kept += awaited[copies.broker[position]!]!;
    return kept;
  }

  /**
   * Returns the cost of the copy that the broker needs to lead the selected shard. Among planned copies, an
   * existing copy is preferred because it can take over sooner. A large flow ignores that preference: paths
   * over existing copies alone are rare, and each takes a long search.
   */
  #copyingTo(b: number, exists: boolean): number {
    if (this.#planned?.copies.has(this.#s, b) === true)
      return exists || this.#minor.scoreBits === 0 ? 0 : this.#minor.preference;
    if (!exists) return this.#copying(this.#cluster.brokers.groupOf[b]!);
    return this.#planned === undefined
      ? 0
      : COST.exchangedCopy * copyCost(this.#cluster, this.#s, this.#minor);
  }

  /**
   * Returns the cost of a new copy for a leader in this group. The copy is nearly free if the shard lacks a
   * copy anyway, and this zone has room for it.
   */
  #copying(group: number): number {
    const cluster = this.#cluster;
    const { inGroup, live } = this.#spread;
    const copy = copyCost(cluster, this.#s, this.#minor);
    const { factor, limit } = this.#targets.zones[cluster.shards.resourceOf[this.#s]!]!;
    const isNeeded = live < factor && inGroup[group]! < limit[group]!;
    if (this.#planned !== undefined) {
      const isOpen = this.#planned.copies === cluster.copies && this.#kept() < factor;
      if (!isNeeded) return copy;
      if (!isOpen) return COST.exchangedCopy * copy;
    }
    if (cluster.isNew(this.#s)) return 0;
    if (!isNeeded) return copy;
    return this.#minor.preference * (inGroup[group] === 0 ? COST.copyInNewZone : COST.copyInUsedZone);
  }
}
