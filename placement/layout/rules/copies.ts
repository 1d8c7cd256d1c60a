// Chooses the copies for given leaders. The goals are first the zones, then the balance of copies, and then
// the fewest copies made.
// Example: b1, b2 and b3 have 4 copies each, and b4 joins. Each passes one copy on to b4, but never the copy
// of a leader.
import { VACANT, type BrokerTable } from '../input/brokers.ts';
import { IDLE, type LayoutInput } from '../input/input.ts';
import { isLess, type FlowProblem, type ShardCosts } from '../flow/problem.ts';
import { solve } from '../flow/solve.ts';
import { NONE, Sets, type Lists } from '../input/sets.ts';
import { changedLeaders } from './classes.ts';
import { memoized, type Targets } from './targets.ts';
import {
  classesFor,
  commonProblem,
  copyCost,
  isSmall,
  MAJOR,
  minorFor,
  scoreCost,
  type Minor,
} from './costs.ts';
import { crowdingStep, Spread, type ZoneLimits } from './zones.ts';
import { zonePrices } from './zone-prices.ts';

/** The conditions under which `chooseCopies` works. */
export interface CopyTerms {
  /** The leader of each shard. */
  readonly leader: Int32Array;
  /**
   * Whether the shard's leader is *loose*: preferred for a copy, but not guaranteed one. By default every
   * leader gets a copy.
   */
  readonly isLoose?: (s: number) => boolean;
  /**
   * If true, giving a loose leader its copy is worth several additional copies. Balance still comes first.
   */
  readonly insists?: boolean;
  /**
   * If true, the preference for loose leaders never justifies an additional copy. The result then has the
   * fewest copies that any leaders allow.
   */
  readonly fewest?: boolean;
  /** Brokers that take no new copies. */
  readonly closed?: ReadonlySet<number>;
  /** Whether to leave every copy where it is, without a flow. */
  readonly keepsPositions?: boolean;
}

/** Where the flow of copies starts. */
interface FlowStart extends Pick<FlowProblem, 'positions' | 'pinned' | 'classOf'> {
  /** By shard: its leader if that is loose, else NONE. */
  readonly preferred: Int32Array;
}

/** Returns each shard's copies on live brokers. A copy that no broker can take is on `brokers.nowhere`. */
export function chooseCopies(cluster: LayoutInput, targets: Targets, terms: CopyTerms): Sets {
  const start: FlowStart = {
    positions: cluster.copies.clone(),
    pinned: new Uint8Array(cluster.copies.broker.length),
    preferred: terms.leader.slice(),
    classOf: classesFor(targets, chooseMinorCosts(cluster, targets, terms)),
  };
  prepareShards(cluster, start, terms.leader, terms.isLoose);
  if (terms.keepsPositions !== true) balanceCopies(cluster, targets, terms, start);
  return start.positions;
}

/** Adapts the start of the flow to the given leaders. A shard that keeps its leader also keeps its copies and its class. */
function prepareShards(
  cluster: LayoutInput,
  start: FlowStart,
  leaders: Int32Array,
  isLoose: CopyTerms['isLoose'],
): void {
  const { positions, pinned, preferred, classOf } = start;
  for (let s = 0; s < leaders.length; s++) {
    const leader = leaders[s]!;
    const needsCopy = isLoose?.(s) !== true;
    if (needsCopy) preferred[s] = NONE;
    if (classOf[s] !== NONE && leader === cluster.leader[s]) {
      classOf[s] = 2 * classOf[s]! + Number(!needsCopy);
      if (needsCopy) pinned[positions.positionOf(s, leader)] = 1;
    } else {
      classOf[s] = NONE;
      positions.set(s, []);
      if (cluster.state[s] !== IDLE) listPositions(cluster, start, s, leader);
    }
  }
}

/** Fills a shard's empty list: first the copies that must stay, then those that may stay, and then vacant positions. */
function listPositions(
  cluster: LayoutInput,
  { positions, pinned, preferred }: FlowStart,
  s: number,
  leader: number,
): void {
  const { shards, copies, moves } = cluster;
  const brokers = cluster.pool(s);
  const staying = cluster.closedCopies(s);
  // A leader that cannot leave its draining broker keeps one of the shard's copies there.
  const size = Math.min(
    shards.resource(s).replicationFactor - 1 + brokers.live[leader]!,
    brokers.open.length + staying.length,
  );
  const keep = (b: number, pin: boolean): void => {
    if (brokers.live[b] === 1 && positions.size(s) < size && !positions.has(s, b))
      pinned[positions.add(s, b)] = Number(pin);
  };
  if (preferred[s] === NONE) keep(leader, true);
  const move = moves.size > 0 ? moves.get(s) : undefined;
  if (move?.reason === 'operator') keep(brokers.indexOf(move.to), true);
  for (const b of staying) keep(b, true);
  const isPinned = cluster.pins[s]?.copies === true;
  for (let position = copies.first[s]!; position < copies.end[s]!; position++) {
    if (cluster.behind[position] === 0 || !cluster.stale.has(position))
      keep(copies.broker[position]!, isPinned);
  }
  while (positions.size(s) < size) positions.add(s, brokers.nowhere);
}

/** `chooseCopies`, bound to one cluster. */
export type ChooseCopies = (targets: Targets, terms: CopyTerms) => Sets;

/**
 * Returns `chooseCopies` for one cluster. For a small cluster it caches the results, because the search there
 * often comes back to the same leaders.
 */
export function rememberedCopies(cluster: LayoutInput): ChooseCopies {
  if (!isSmall(cluster)) return (targets, terms) => chooseCopies(cluster, targets, terms);
  const solvedFor = memoized((_targets: Targets, _terms: string): { copies?: Sets } => ({}));
  return (targets, terms) => {
    const { leader, isLoose, insists, fewest, closed = [], keepsPositions } = terms;
    const loose = leader.map((_, s) => Number(isLoose?.(s) === true));
    const solved = solvedFor(
      targets,
      [leader, loose, insists, fewest, [...closed], keepsPositions].join(' '),
    );
    return (solved.copies ??= chooseCopies(cluster, targets, terms));
  };
}

/** Moves the positions that are not pinned to where they cost least. */
export function balanceCopies(
  cluster: LayoutInput,
  targets: Targets,
  terms: CopyTerms,
  { positions, pinned, preferred, classOf }: FlowStart,
): void {
  const { insists = false, fewest = false, closed } = terms;
  const minor = chooseMinorCosts(cluster, targets, terms);
  const prices = zonePrices(cluster, targets, minor);
  const costs = new CopyCosts(cluster, targets, {
    positions,
    preferred,
    minor,
    prices,
    insists,
    fewest,
    closed,
  });
  if (targets.regainsZones) dissolveClasses(classOf, costs);
  const common = commonProblem(cluster, targets, targets.copies, minor);
  const known = fewest ? withLeaders(cluster, preferred) : cluster.copies;
  solve({ ...common, known, positions, pinned, classOf, costs, cellCost: 'squared', groupPrices: prices });
}

/**
 * Returns today's copies, and beside them each loose leader that has no copy yet. Today's leaders all have one.
 *
 * @param leader - for each shard, its leader if that is loose, else NONE
 */
function withLeaders(cluster: LayoutInput, leader: Int32Array): Lists {
  const { copies } = cluster;
  const lacking = changedLeaders(cluster.leader, leader).filter(
    (s) => leader[s] !== NONE && !copies.has(s, leader[s]!),
  );
  return lacking.length === 0 ? copies : copies.union(Sets.ofOne(leader), lacking);
}

/**
 * Dissolves the classes whose shards would be cheaper in other zones. The flow assumes that the shards of a
 * class are at their cheapest, so it must read those shards one by one.
 */
function dissolveClasses(classOf: Int32Array, costs: CopyCosts): void {
  const dissolves: (boolean | undefined)[] = [];
  classOf.forEach((own, s) => {
    if (own === NONE) return;
    if (dissolves[own] === undefined) costs.select(s);
    if ((dissolves[own] ??= costs.prefersOtherZones())) classOf[s] = NONE;
  });
}

function chooseMinorCosts(
  cluster: LayoutInput,
  { zones, tradesZones }: Targets,
  { fewest }: CopyTerms,
): Minor {
  const positions = zones.reduce(
    (sum, { factor }, r) => sum + factor * cluster.shards.resources[r]!.shards,
    0,
  );
  return minorFor(cluster, positions, fewest === true ? 'copiesFirst' : 'movesFirst', tradesZones);
}

/** Tie-breaks between sets of copies that need equally many copies made, in units of `Minor.preference`. */
const PREFER = { inSync: 4, neverFailed: 4, arriving: 8, leader: 8, ownZone: 1, uncrowdedZone: 2 };
/**
 * Under `CopyTerms.insists`, up to this many additional copies may be made so that a loose leader gets its
 * copy.
 */
const INSISTED_COPIES = 8;
/** The vacancy of a shard's last copy costs as if the shard lacked this many more. */
const LAST_COPY = 8;

interface CostTerms extends Pick<FlowStart, 'positions' | 'preferred'> {
  readonly minor: Minor;
  /** The price of a copy in each group. See `zonePrices`. */
  readonly prices: readonly number[];
  readonly insists: boolean;
  readonly fewest: boolean;
  readonly closed: CopyTerms['closed'] | undefined;
}

/** Says which brokers may have a copy of a shard, and at what cost. */
class CopyCosts implements ShardCosts {
  readonly #cluster: LayoutInput;
  readonly #targets: Targets;
  readonly #terms: CostTerms;
  readonly #positions: Sets;
  readonly #minor: Minor;
  readonly #prices: readonly number[];
  readonly #spread: Spread;
  /**
   * For each shard, its vacant positions at the start. The flow may not raise that number, so no shard loses
   * a copy for the sake of another shard.
   */
  readonly #mostVacant: Uint8Array;
  #s = NONE;
  #pool!: BrokerTable;
  #rule!: ZoneLimits;
  #isNew = false;
  #copy = 0;
  #arriving = NONE;
  #preferred = NONE;
  /** How much cheaper a copy is on the broker that should lead the shard, in units of `Minor.preference`. */
  readonly #bonus: number;

  constructor(cluster: LayoutInput, targets: Targets, terms: CostTerms) {
    this.#cluster = cluster;
    this.#targets = targets;
    this.#terms = terms;
    this.#positions = terms.positions;
    this.#minor = terms.minor;
    this.#prices = terms.prices;
    this.#bonus = terms.insists
      ? (INSISTED_COPIES * terms.minor.copy) / terms.minor.preference
      : PREFER.leader;
    this.#spread = new Spread(cluster);
    this.#mostVacant = new Uint8Array(cluster.shards.count);
    for (const s of targets.classless)
      this.#mostVacant[s] = this.#spread.read(terms.positions, s).inGroup[VACANT]!;
  }

  select(s: number): void {
    const { shards, moves, brokers } = this.#cluster;
    const move = moves.size > 0 ? moves.get(s) : undefined;
    this.#s = s;
    this.#pool = this.#cluster.pool(s);
    this.#spread.read(this.#positions, s);
    this.#rule = this.#targets.zones[shards.resourceOf[s]!]!;
    this.#isNew = this.#cluster.isNew(s);
    this.#copy = this.#isNew ? 0 : copyCost(this.#cluster, s, this.#minor);
    this.#arriving = move === undefined ? NONE : brokers.indexOf(move.to);
    this.#preferred = this.#terms.preferred[s]!;
  }

  isCheapest(): boolean {
    const { doubled, inGroup } = this.#spread;
    if (doubled > 0 || inGroup[VACANT]! > 0) return false;
    if (this.#targets.regainsZones && this.prefersOtherZones()) return false;
    if (this.#preferred !== NONE && !(this.#terms.fewest && this.#hasCheapestLeader())) return false;
    return (
      this.#isNew ||
      (this.#mostVacant[this.#s] === 0 && this.#cluster.copies.beyond(this.#s, this.#positions) === 0)
    );
  }

  /**
   * Whether the selected shard may get cheaper by moving a copy to another zone. False is certain, and true
   * is not.
   */
  prefersOtherZones(): boolean {
    const { groupOf, openGroups } = this.#pool;
    const { first, end, broker } = this.#positions;
    for (let position = first[this.#s]!; position < end[this.#s]!; position++) {
      const from = groupOf[broker[position]!]!;
      for (let to = 0; to < openGroups.length; to++) {
        if (openGroups[to]!.length > 0 && isLess(this.shift(from, to), this.shiftMinor(from, to), 0, 0))
          return true;
      }
    }
    return false;
  }

  at(b: number): number {
    const cluster = this.#cluster;
    const s = this.#s;
    if (this.#pool.takes[b] === 0) return b === cluster.brokers.nowhere ? 0 : Infinity;
    const { preference } = this.#minor;
    const bonus = b === this.#preferred ? this.#bonus : b === this.#arriving ? PREFER.arriving : 0;
    if (this.#isNew) return cluster.passesOver(s, b) ? Infinity : -bonus * preference;
    const cost = scoreCost(cluster, s, b, this.#minor) - bonus * preference;
    const position = cluster.copies.positionOf(s, b);
    if (position !== NONE && cluster.behind[position] === 0) return cost;
    if (position !== NONE) return cluster.stale.has(position) ? Infinity : cost + PREFER.inSync * preference;
    if (cluster.failures.bars(s, b) || cluster.passesOver(s, b) || this.#terms.closed?.has(b))
      return Infinity;
    if (cluster.failures.shuns(b) && !this.#hasNoChoice()) return Infinity;
    return cost + this.#copy + cluster.failures.times(s, b) * PREFER.neverFailed * preference;
  }

  nonReplica(group: number): number {
    if (group === VACANT) return 0;
    const isKnown = this.#preferred === NONE || this.#terms.fewest;
    return this.#copy - (isKnown ? 0 : this.#bonus * this.#minor.preference);
  }

  shift(from: number, to: number): number {
    if (from === to) return to === VACANT ? Infinity : 0;
    const { inGroup, doubled } = this.#spread;
    const change = this.#doubling(from, to);
    const limits = this.#groupStep(to, inGroup[to]!) - this.#groupStep(from, inGroup[from]! - 1);
    if (change === 0) return limits;
    const span = this.#doublingStep(Math.min(doubled, doubled + change));
    return change > 0 ? limits + span : limits - span;
  }

  shiftMinor(from: number, to: number): number {
    if (from === to) return 0;
    const change = this.#doubling(from, to);
    const { tradedZone, preference } = this.#minor;
    const isTraded =
      this.#rule.tradesZones &&
      this.#spread.doubled + Math.min(0, change) >= this.#targets.mayDouble[this.#s]!;
    const doubling = change * (isTraded ? tradedZone : PREFER.ownZone * preference);
    // Crowding costs less than a copy, so it only steers the copies that are made anyway.
    const crowding = this.#crowding(from, to) * PREFER.uncrowdedZone * preference;
    return doubling + crowding + this.#prices[from]! - this.#prices[to]!;
  }

  /** Whether the loose leader already has a position, or could get one only through an additional copy. */
  #hasCheapestLeader(): boolean {
    const s = this.#s;
    const needsCopy = !this.#isNew && !this.#cluster.copies.has(s, this.#preferred);
    return needsCopy || this.#positions.has(s, this.#preferred);
  }

  /**
   * Whether the shard lacks a copy that only shunned brokers can take. Those brokers are then tried anyway,
   * because the failed moves may have been the fault of their sources.
   */
  #hasNoChoice(): boolean {
    const { brokers, copies, failures } = this.#cluster;
    const isShort = copies.of(this.#s).filter((b) => brokers.serving[b] === 1).length < this.#rule.factor;
    return isShort && this.#pool.open.every((b) => copies.has(this.#s, b) || failures.shuns(b));
  }

  /**
   * Returns how a move between two groups changes the number of copies that share a zone with an earlier
   * copy.
   */
  #doubling(from: number, to: number): number {
    const { inGroup } = this.#spread;
    return (to > VACANT && inGroup[to]! > 0 ? 1 : 0) - (from > VACANT && inGroup[from]! > 1 ? 1 : 0);
  }

  /** How a move between two groups changes `Spread.crowding`. */
  #crowding(from: number, to: number): number {
    const { inGroup } = this.#spread;
    return (
      (to > VACANT ? crowdingStep(inGroup[to]!) : 0) - (from > VACANT ? crowdingStep(inGroup[from]! - 1) : 0)
    );
  }

  /**
   * Returns the major cost of one more copy in a zone that has a copy already, which means that the shard
   * spans one zone fewer.
   */
  #doublingStep(doubled: number): number {
    const { factor, span, policy, tradesZones } = this.#rule;
    const lost = policy === 'broker' ? MAJOR.zoneLost : MAJOR.zoneLostStrictly;
    return (
      (doubled >= factor - span ? MAJOR.zoneViolation : 0) +
      (!tradesZones && doubled >= this.#targets.mayDouble[this.#s]! ? lost : 0)
    );
  }

  /** The cost of one more position in a group. */
  #groupStep(group: number, count: number): number {
    if (group !== VACANT) return count >= this.#rule.limit[group]! ? MAJOR.zoneViolation : 0;
    if (count >= this.#mostVacant[this.#s]!) return Infinity;
    // A shard's last copy comes before any other, also if the shard has only one.
    return MAJOR.vacant + (count + (count === this.#rule.factor - 1 ? LAST_COPY : 0)) * MAJOR.moreVacant;
  }
}
