// Compares the load of each broker with its bound and with its fair share. `stage.ts` defines both.
import {
  compareShards,
  resourceKey,
  splitShard,
  type Assignment,
  type Broker,
  type Policy,
  type Resource,
} from '../../model/index.ts';
import { RANK, type BrokerTable } from '../input/brokers.ts';
import { Pools } from '../report/pools.ts';
import { fairShares, connectPools, meansWithin, type PoolLoad } from './shares.ts';

/** The most shards that `tooHot` names. */
const MOST_NAMED = 5;

/** The load of the shards that one broker leads. */
export interface BrokerLoad {
  readonly broker: string;
  readonly load: number;
  /**
   * The broker's bound, which is in proportion to its weight. It is `null` if the broker has no share of any
   * load, as during a drain or a cordon.
   */
  readonly bound: number | null;
  /** `load` divided by `bound`. */
  readonly ratio: number | null;
  /**
   * The broker's fair share, which is at most `bound`. A hot shard or zone raises only the fair shares of the
   * brokers that must carry it.
   */
  readonly fairShare: number | null;
}

/** A shard whose load alone would put any leader above its share by more than the tolerance. */
export interface HotShard {
  readonly shard: string;
  readonly load: number;
  /** The share of the load that is due to the largest broker that may lead the shard. */
  readonly share: number;
}

/** How balanced the load of a cluster is. */
export interface LoadRatios {
  /** Every broker, sorted by id. */
  readonly brokers: readonly BrokerLoad[];
  /** The broker with the highest ratio of load to bound. No placement can bring the highest ratio below 1. */
  readonly busiest: BrokerLoad & {
    readonly bound: number;
    readonly ratio: number;
    readonly fairShare: number;
  };
  /** The shards that are too hot for any placement: the hottest first, and at most five. */
  readonly tooHot: readonly HotShard[];
}

/**
 * Returns each broker's load against its bound. A shard without a load counts as 0. It reads every assignment once.
 *
 * @returns `null` if no shard has a load, or if no broker could take any.
 */
export function measureLoadRatios(rows: LoadRows): LoadRatios | null {
  const pools = new Pools([...rows.brokers], rows.policy);
  const count = new LoadCount(pools, new Map([...rows.resources].map((row) => [resourceKey(row), row])));
  for (const row of rows.assignments) count.add(row);
  return count.ratios();
}

interface LoadRows {
  readonly brokers: Iterable<Broker>;
  readonly resources: Iterable<Resource>;
  readonly assignments: Iterable<Led>;
  readonly policy: Policy;
}

type Led = Pick<Assignment, 'shard' | 'leader' | 'load'>;

/** Computes `measureLoadRatios` from one assignment at a time, so that a caller can do it in slices. */
export class LoadCount {
  readonly #pools: Pools;
  readonly #resources: ReadonlyMap<string, Resource>;
  readonly #tally: LoadTally<string>;

  constructor(pools: Pools, resources: ReadonlyMap<string, Resource>) {
    this.#pools = pools;
    this.#resources = resources;
    this.#tally = new LoadTally(pools.brokers, (shard) => shard);
  }

  add({ shard, leader, load = 0 }: Led): void {
    const resource = load > 0 ? this.#resources.get(splitShard(shard).resource) : undefined;
    if (resource === undefined) return;
    const { brokers } = this.#pools;
    this.#tally.add(this.#pools.of(resource), brokers.find(leader) ?? brokers.nowhere, shard, load);
  }

  ratios(): LoadRatios | null {
    return this.#tally.ratios(this.#pools.policy.loadTolerance ?? 0);
  }
}

type Loaded = Omit<HotShard, 'share'>;

interface PoolTally extends PoolLoad {
  load: number;
  readonly largestWeight: number;
  /** The pool's hottest shards, the hottest first. */
  readonly hottest: Loaded[];
}

/** Brokers that can pass load to each other, because they may lead the same resources. */
export interface LoadGroup {
  readonly members: readonly number[];
  /** The group's load per unit of weight, if the load could be divided at will. */
  readonly mean: number;
  /**
   * The lowest load per unit of weight that the busiest member can have. It exceeds `mean` if a hot shard or
   * a constraint forces that.
   */
  readonly bound: number;
}

/** Adds up loads by broker and by pool. */
export class LoadTally<Shard> {
  readonly #keyOf: (shard: Shard) => string;
  readonly #brokers: BrokerTable;
  readonly #led: Float64Array;
  readonly #pools = new Map<BrokerTable, PoolTally>();
  /** For each broker, the hottest shard that the broker leads, among the shards whose load is shared. */
  readonly #hottest: ({ readonly load: number; readonly pool: PoolTally } | undefined)[] = [];

  /** @param keyOf - returns the key of a shard. It is called only for the hottest shards */
  constructor(brokers: BrokerTable, keyOf: (shard: Shard) => string) {
    this.#keyOf = keyOf;
    this.#brokers = brokers;
    this.#led = new Float64Array(brokers.nowhere + 1);
  }

  add(pool: BrokerTable, leader: number, shard: Shard, load: number): void {
    this.#led[leader]! += load;
    // A cordoned broker keeps its load, so that load is not part of what the other brokers share.
    if (pool.rank[pool.fromWhole(leader)] === RANK.cordoned || pool.leading.length === 0) return;
    const sum = this.#pools.get(pool) ?? this.#addPool(pool);
    sum.load += load;
    if (load > (this.#hottest[leader]?.load ?? 0)) this.#hottest[leader] = { load, pool: sum };
    const { hottest } = sum;
    if (hottest.length === MOST_NAMED && load < hottest[MOST_NAMED - 1]!.load) return;
    const loaded = { shard: this.#keyOf(shard), load };
    if (hottest.length === MOST_NAMED && hotterFirst(loaded, hottest[MOST_NAMED - 1]!) > 0) return;
    hottest.push(loaded);
    hottest.sort(hotterFirst).splice(MOST_NAMED);
  }

  groups(): LoadGroup[] {
    const { weight } = this.#brokers;
    return connectPools([...this.#pools.values()]).map(({ members, pools }) => {
      const meanWithin = meansWithin(pools, weight);
      const mean = meanWithin(members);
      let bound = mean;
      for (const { members: leading, largestWeight, hottest } of pools)
        bound = Math.max(bound, hottest[0]!.load / largestWeight, meanWithin(leading));
      return { members, mean, bound };
    });
  }

  /**
   * Returns each broker's load beside its bound and fair share, or `null` if no broker has a bound.
   *
   * @param tolerance - in percent
   */
  ratios(tolerance: number): LoadRatios | null {
    const { rows, weight } = this.#brokers;
    const groupOf = new Map(this.groups().flatMap((group) => group.members.map((b) => [b, group])));
    const shares = this.#fairShares();
    let busiest: LoadRatios['busiest'] | undefined;
    const brokers = rows.map(({ id: broker }, b): BrokerLoad => {
      const load = this.#led[b]!;
      const bound = (groupOf.get(b)?.bound ?? 0) * weight[b]!;
      if (bound === 0) return { broker, load, bound: null, ratio: null, fairShare: null };
      const row = {
        broker,
        load,
        bound,
        ratio: load / bound,
        fairShare: Math.min(bound, shares[b]! || bound),
      };
      if (busiest === undefined || row.ratio > busiest.ratio) busiest = row;
      return row;
    });
    const tooHot = [...this.#pools.values()].flatMap(({ members: leading, largestWeight, hottest }) => {
      const share = groupOf.get(leading[0]!)!.mean * largestWeight;
      return hottest.flatMap((row) =>
        row.load > share * toleranceToRatio(tolerance) ? { ...row, share } : [],
      );
    });
    return busiest === undefined
      ? null
      : { brokers, busiest, tooHot: tooHot.sort(hotterFirst).slice(0, MOST_NAMED) };
  }

  /** Returns the load of each pool, less the hottest shard of each of these brokers. */
  #poolLoads(without: Iterable<number>): PoolLoad[] {
    const rests = new Map(Array.from(this.#pools.values(), (pool) => [pool, pool.load]));
    for (const b of without) {
      const { pool, load } = this.#hottest[b]!;
      rests.set(pool, Math.max(0, rests.get(pool)! - load));
    }
    return Array.from(rests, ([{ members }, load]) => ({ members, load }));
  }

  /**
   * Computes the fair shares for reports. If a shard is too hot for the share of any broker, its load becomes
   * its leader's fair share, and the other brokers share the rest.
   */
  #fairShares(): Float64Array {
    const { weight } = this.#brokers;
    const hot = new Map<number, number>();
    const isHot = new Uint8Array(weight.length);
    for (;;) {
      const shares = fairShares(this.#poolLoads(hot.keys()), weight, isHot);
      const known = hot.size;
      this.#hottest.forEach((shard, b) => {
        if (shard === undefined || hot.has(b)) return;
        const alone = (shard.load * weight[b]!) / shard.pool.largestWeight;
        if (alone <= shares[b]! || !shard.pool.members.includes(b)) return;
        hot.set(b, alone);
        isHot[b] = 1;
      });
      if (hot.size === known) return shares.map((share, b) => hot.get(b) ?? share);
    }
  }

  #addPool(pool: BrokerTable): PoolTally {
    const members = pool.leading.map((b) => pool.inWhole[b]!);
    const largestWeight = members.reduce((most, b) => Math.max(most, this.#brokers.weight[b]!), 0);
    const sum = { members, largestWeight, load: 0, hottest: [] };
    this.#pools.set(pool, sum);
    return sum;
  }
}

/** Returns the brokers whose load is more than `ratio` times their fair share, the highest ratio first. */
export function aboveFairShare<Row extends BrokerLoad>(brokers: readonly Row[], ratio: number): Row[] {
  const ratioOf = ({ load, fairShare }: Row): number => (fairShare === null ? 0 : load / fairShare);
  return brokers.filter((row) => ratioOf(row) > ratio).sort((a, b) => ratioOf(b) - ratioOf(a));
}

/** Converts a tolerance in percent to the highest allowed ratio, with a small margin for rounding errors. */
export function toleranceToRatio(tolerance: number): number {
  return 1 + tolerance / 100 + 1e-9;
}

function hotterFirst(a: Loaded, b: Loaded): number {
  return b.load - a.load || compareShards(a.shard, b.shard);
}
