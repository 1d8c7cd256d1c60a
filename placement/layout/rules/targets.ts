// Computes what each broker should have: a floor and a ceiling, for each resource and in total.
// Example: weights 1, 1 and 2 share 10 leaderships as 2.5, 2.5 and 5: 2 or 3 for the first two, and 5 for the third.
import { balancesTotals, type PlacementSnapshot, type Resource } from '../../model/index.ts';
import { RANK, type BrokerTable } from '../input/brokers.ts';
import { IDLE, type LayoutInput } from '../input/input.ts';
import {
  beside,
  EPSILON,
  NO_CAP,
  rounded,
  waterFill,
  withRankPenalty,
  type Shares,
} from '../input/shares.ts';
import { finish, mapInSteps, type Steps } from '../steps.ts';
import { classifyShards, type Classes } from './classes.ts';
import { copyParts, zoneLimits, zoneRule, type ZoneLimits, type ZoneRule } from './zones.ts';
import { wastesZones } from './regain.ts';

/** The shares of leaderships, or of copies. */
export interface RoleShares {
  /** The shares of each resource. */
  readonly shares: readonly Shares[];
  readonly totals: Shares;
}

/** The numbers that the objective measures against. */
export interface Targets extends Classes {
  readonly leaders: RoleShares;
  readonly copies: RoleShares;
  /** The zone rule of each resource. */
  readonly zones: readonly ZoneLimits[];
  /** Whether every resource's policy puts `zonesLost` before `copiesPerResource`. */
  readonly keepsZones: boolean;
  /**
   * Whether some resource *trades zones*: it gives up zones to balance the totals, which puts `zonesLost`
   * after `copyTotals`.
   */
  readonly tradesZones: boolean;
  /**
   * If true, every zone that a trading shard lacks counts as lost. If false, only a zone that the shard has
   * now can be lost.
   */
  readonly regainsZones: boolean;
  /** The cap of each broker, less the copies of idle shards on that broker. */
  readonly cap: Int32Array;
  /** For each broker, the larger of `cap` and its current number of copies. No layout exceeds this limit. */
  readonly hardCap: Int32Array;
  /** If true, a broker may exceed `cap` rather than break a zone rule. */
  readonly capYieldsToZones: boolean;
}

/** Resources with the same pool, zone policy and number of copies. */
interface Kind {
  readonly pool: BrokerTable;
  readonly rule: ZoneRule;
  shards: number;
  parts: Float64Array;
}

/**
 * The counts of one resource: the shards that take part, and the leaderships and copies that stay on closed
 * brokers.
 */
export interface Counted {
  shards: number;
  leaders: number;
  copies: number;
}

/** What shares depend on, besides the counts of each resource. */
interface Sharing extends Pick<LayoutInput, 'brokers' | 'pools' | 'pins' | 'factor'> {
  readonly shards: { readonly resources: readonly Resource[] };
  readonly evenZones?: boolean;
  readonly snapshot: Pick<PlacementSnapshot, 'policy' | 'clusterVersion'>;
}

/** Computes the targets. Shares depend on no position that may move, so a move never changes them. */
export function computeTargets(cluster: LayoutInput): Targets {
  const { brokers, shards, copies, pools, state } = cluster;
  const counted = shards.resources.map((row): Counted => ({ shards: row.shards, leaders: 0, copies: 0 }));
  const idle = brokers.counts();
  for (let s = state.indexOf(IDLE); s >= 0; s = state.indexOf(IDLE, s + 1)) {
    copies.tally(idle, s, s + 1);
    counted[shards.resourceOf[s]!]!.shards--;
  }
  counted.forEach((own, r) => {
    const { closed, rank } = pools[r]!;
    for (let s = shards.first[r]!; closed.length > 0 && s < shards.first[r + 1]!; s++) {
      if (state[s] === IDLE) continue;
      own.leaders += Number(rank[cluster.incumbent(s)] === RANK.cordoned);
      own.copies += Math.min(cluster.factor(r), cluster.closedCopies(s).length);
    }
  });
  const all = copies.tally(brokers.counts());
  const cap = brokers.cap.map((most, b) => Math.max(0, most - idle[b]!));
  const shares = finish(sharesFor(cluster, counted, cap));
  const regainsZones = wastesZones(cluster, shares.zones, copies) && !cluster.awaited.includes(1);
  return inOneShape({
    ...shares,
    regainsZones,
    keepsZones: shares.zones.every(({ policy }) => policy !== 'broker'),
    tradesZones: shares.zones.some((rule) => rule.tradesZones),
    ...classifyShards(cluster, shares.zones, regainsZones),
    cap,
    hardCap: cap.map((most, b) => Math.max(most, all[b]! - idle[b]!)),
    capYieldsToZones: false,
  });
}

/** Returns targets that differ in the given fields, and share the others. */
export function changeTargets(targets: Targets, changes: Partial<Targets>): Targets {
  return inOneShape({ ...targets, ...changes });
}

/**
 * Copies the fields into a literal, so that all targets have the same hidden class in V8. A spread keeps the
 * order of its source's fields, and every loop that reads the targets would be compiled again for each order.
 */
function inOneShape(given: Targets): Targets {
  const { leaders, copies, zones, keepsZones, tradesZones, regainsZones, cap, hardCap, capYieldsToZones } =
    given;
  const { classOf, classless, mayDouble, zonesLostInClasses } = given;
  // prettier-ignore
  return {
    leaders, copies, zones, keepsZones, tradesZones, regainsZones, cap, hardCap, capYieldsToZones,
    classOf, classless, mayDouble, zonesLostInClasses,
  };
}

/** Returns the same targets for a layout that wins back every zone that balance does not need to give up. */
export function regaining(cluster: LayoutInput, targets: Targets): Targets {
  return changeTargets(targets, { regainsZones: true, ...classifyShards(cluster, targets.zones, true) });
}

/**
 * Computes the shares and the zone limits, which follow from counts alone. `cap` has the cap of each broker.
 * The shares of a resource are by the brokers of its pool, which may be narrow.
 */
export function* sharesFor(
  cluster: Sharing,
  counted: readonly Counted[],
  cap: Int32Array,
): Steps<Pick<Targets, 'leaders' | 'copies' | 'zones'>> {
  const { brokers, shards, snapshot, pools } = cluster;
  const kindOf = memoized((pool: BrokerTable, policy: ZoneRule['policy'], factor: number): Kind => {
    const rule = zoneRule(pool, policy, factor, cluster.evenZones);
    return { pool, rule, shards: 0, parts: copyParts(pool, rule) };
  });
  const kinds = yield* mapInSteps(shards.resources, (row, r) =>
    kindOf(pools[r]!, row.zonePolicy ?? snapshot.policy.zonePolicy, cluster.factor(r)),
  );
  kinds.forEach((kind, r) => (kind.shards += counted[r]!.shards));
  const totals = yield* fitCaps(brokers, [...new Set(kinds)], cap);
  const leaders = yield* leaderTarget(cluster, counted);
  const copied = yield* copyTarget(cluster, counted, kinds, totals);
  // `nowhere` has no ceiling, because a vacant position is charged to its shard, and must not also count as
  // an imbalance.
  for (const target of [leaders, copied])
    for (const { ceiling } of new Set(target.shares).add(target.totals)) ceiling[ceiling.length - 1] = NO_CAP;
  const limitsOf = memoized(({ pool, rule, parts }: Kind) =>
    zoneLimits(pool, rule, parts, balancesTotals(snapshot)),
  );
  return { leaders, copies: copied, zones: yield* mapInSteps(kinds, (kind) => limitsOf(kind)) };
}

/** Returns each broker's share of a resource's `count` leaderships, of which cordoned brokers keep `held`. */
export function leaderShares(pool: BrokerTable, count: number, held: number): Shares {
  const { rank, leading, liveList } = pool;
  const closed = cordoned(pool);
  const rest = pool.sharesAmong(leading, count - held);
  const shares = closed.length === 0 ? rest : beside(closed, usualLeaders(pool, count), rest);
  if (leading.length === liveList.length) return shares;
  // The penalty of one rank is larger than any step of a squared distance, so rank comes before balance.
  const lowest = rank[leading[0] ?? pool.nowhere]!;
  return withRankPenalty(
    shares,
    rank.map((own) => 2 * count * Math.max(0, own - lowest)),
  );
}

function cordoned({ closed, rank }: BrokerTable): number[] {
  return closed.filter((b) => rank[b] === RANK.cordoned);
}

/** Returns the shares of the leaderships as they would be if no broker were cordoned. */
function usualLeaders(pool: BrokerTable, count: number): Shares {
  const leading = pool.best([...pool.leading, ...cordoned(pool)], (b) => pool.openRank(b));
  return pool.sharesAmong(leading, count);
}

function* leaderTarget({ brokers, pools, pins }: Sharing, counted: readonly Counted[]): Steps<RoleShares> {
  const sharesOf = memoized((pool: BrokerTable, count: number, held: number): Shares => {
    const shares = leaderShares(pool, count, held);
    // Pins may put floors and ceilings out of reach. A `rankPenalty` turns on squared distances, which then
    // still find the most balanced leaders.
    return pins.length > 0 ? withRankPenalty(shares, shares.rankPenalty ?? pool.counts()) : shares;
  });
  const byPool = new Map<BrokerTable, [all: number, open: number]>();
  counted.forEach(({ shards, leaders }, r) => {
    const [all, open] = byPool.get(pools[r]!) ?? [0, 0];
    byPool.set(pools[r]!, [all + shards, open + shards - leaders]);
  });
  const usual = yield* sumOf(brokers, byPool, ([pool, [all]]) => [pool, usualLeaders(pool, all).exact]);
  const rest = yield* sumOf(brokers, byPool, ([pool, [, open]]) => [
    pool,
    pool.sharesAmong(pool.leading, open).exact,
  ]);
  return {
    shares: yield* mapInSteps(counted, ({ shards, leaders }, r) => sharesOf(pools[r]!, shards, leaders)),
    totals: beside(cordoned(brokers), rounded(usual), rounded(rest)),
  };
}

function* copyTarget(
  { brokers, snapshot }: Sharing,
  counted: readonly Counted[],
  kinds: readonly Kind[],
  totals: Float64Array,
): Steps<RoleShares> {
  const tolerant = (parts: Float64Array): Shares => rounded(parts, snapshot.policy.copyTolerance);
  const sharesOf = memoized(({ pool, parts }: Kind, count: number, held: number) => {
    const usual = tolerant(parts.map((part) => part * count));
    if (pool.closed.length === 0) return usual;
    const vessels = [...parts].map((part, b) => ({
      weight: part || EPSILON,
      least: 0,
      most: pool.takes[b]! * count,
    }));
    const left = usual.exact.reduce((sum, n) => sum + n, -held);
    return beside(pool.closed, usual, tolerant(waterFill(left, vessels)));
  });
  const shares = yield* mapInSteps(counted, ({ shards, copies }, r) => sharesOf(kinds[r]!, shards, copies));
  const { closed } = brokers;
  const usual = tolerant(totals);
  if (closed.length === 0) return { shares, totals: usual };
  const rest = yield* sumOf(brokers, kinds.entries(), ([r, { pool }]) => [pool, shares[r]!.exact]);
  return { shares, totals: beside(closed, usual, tolerant(rest)) };
}

/** Adds up, for each of all brokers, values that are by the brokers of a pool. Each may come with a factor. */
function* sumOf<Item>(
  brokers: BrokerTable,
  items: Iterable<Item>,
  termOf: (item: Item) => [pool: BrokerTable, values: Float64Array, times?: number],
): Steps<Float64Array> {
  const sums = new Float64Array(brokers.nowhere + 1);
  for (const item of items) {
    const [{ liveList, inWhole }, values, times = 1] = termOf(item);
    for (const b of liveList) sums[inWhole[b]!]! += times * values[b]!;
    yield;
  }
  return sums;
}

/**
 * Fits the kinds' parts into the brokers' caps. Each cap is divided among the kinds in proportion to what
 * they would put on that broker. Other brokers take the rest, and may become full in turn.
 *
 * @returns each broker's share of all copies
 */
function* fitCaps(brokers: BrokerTable, kinds: readonly Kind[], cap: Int32Array): Steps<Float64Array> {
  const capacities: (Float64Array | undefined)[] = [];
  for (;;) {
    const totals = yield* sumOf(brokers, kinds, ({ pool, parts, shards }) => [pool, parts, shards]);
    const isFull = (b: number): boolean => totals[b]! > cap[b]! + EPSILON;
    if (!brokers.liveList.some(isFull)) return totals;
    for (const [i, kind] of kinds.entries()) {
      const capacity = (capacities[i] ??= kind.parts.map(() => 1));
      for (const own of kind.pool.liveList) {
        const b = kind.pool.inWhole[own]!;
        if (isFull(b)) capacity[own] = (kind.parts[own]! * cap[b]!) / totals[b]!;
      }
      kind.parts = copyParts(kind.pool, kind.rule, capacity);
      yield;
    }
  }
}

/** Wraps a function with a cache of its results. Arguments are compared by identity. */
export function memoized<Args extends unknown[], Value>(
  compute: (...args: Args) => Value,
): (...args: Args) => Value {
  const root = new Map<unknown, unknown>();
  return (...args) => {
    let known = root;
    for (let i = 0; i < args.length - 1; i++) {
      if (!known.has(args[i])) known.set(args[i], new Map());
      known = known.get(args[i]) as typeof root;
    }
    const last = args[args.length - 1];
    if (!known.has(last)) known.set(last, compute(...args));
    return known.get(last) as Value;
  };
}
