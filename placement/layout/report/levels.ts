import {
  compareStrings,
  isLive,
  resourceKey,
  whyNoNewCopies,
  type Broker,
  type LeftOut,
  type Levels,
  type Policy,
  type Resource,
  type PlacementSnapshot,
  type Spreads,
} from '../../model/index.ts';
import { BrokerTable, RANK } from '../input/brokers.ts';
import { outside } from '../input/shares.ts';
import { leaderShares, memoized } from '../rules/targets.ts';
import { leaderRow } from './leader-rows.ts';
import { ShareTable } from './share-table.ts';

/**
 * Measures how balanced given counts are, comparing only brokers that the rules treat alike. All counts are
 * indexed by broker, in the order of the brokers' ids.
 */
export class Balance {
  /** The number of resources of which some broker leads more or less than its share. */
  outOfLevel = 0;
  readonly #brokers: BrokerTable;
  readonly #policy: Policy;
  /**
   * The brokers that the `actual` spreads compare: the live brokers, and the draining brokers that still have
   * copies.
   */
  readonly #present: readonly number[];
  /** How many resources each pool has. */
  readonly #pools = new Map<BrokerTable, number>();
  readonly #sharesOf = memoized(leaderShares);
  #leaderSpread = 0;
  #copySpread = 0;
  #actualLeaderSpread = 0;
  #actualCopySpread = 0;

  /**
   * @param isEmpty - whether a broker has no copy. A draining broker without a copy is left out of all
   * spreads
   */
  constructor(brokers: readonly Broker[], policy: Policy, isEmpty = (_id: string): boolean => false) {
    this.#brokers = new BrokerTable(brokers);
    this.#policy = policy;
    const { rows, live, serving } = this.#brokers;
    this.#present = [...rows.keys()].filter(
      (b) => live[b] === 1 || (serving[b] === 1 && !isEmpty(rows[b]!.id)),
    );
  }

  /** Adds one resource, with the leaderships and the copies that each broker has of it. */
  add(resource: Resource, led: Int32Array, copies: Int32Array): void {
    const pool = this.#brokers.poolOf(resource, this.#policy);
    const { serving, rank } = pool;
    this.#pools.set(pool, (this.#pools.get(pool) ?? 0) + 1);
    this.#actualLeaderSpread = Math.max(this.#actualLeaderSpread, spreadOf(led, this.#present));
    this.#actualCopySpread = Math.max(this.#actualCopySpread, spreadOf(copies, this.#present));
    this.#leaderSpread = Math.max(this.#leaderSpread, spreadOf(led, pool.leading));
    this.#copySpread = Math.max(this.#copySpread, spreadOf(copies, pool.open));
    // Shards whose leader is gone count towards no share until they have a new leader.
    const count = led.reduce((sum, n, b) => sum + n * serving[b]!, 0);
    const held = pool.closed.reduce((sum, b) => sum + (rank[b] === RANK.cordoned ? led[b]! : 0), 0);
    const shares = this.#sharesOf(pool, count, held);
    if (led.some((n, b) => serving[b] === 1 && outside(shares, b, n) > 0)) this.outOfLevel++;
  }

  /**
   * Returns the spreads, given each broker's total leaderships and copies. Totals are compared only between
   * brokers that may serve the same resources.
   */
  spreads(led: Int32Array, copies: Int32Array): Spreads & Pick<Levels, 'actual' | 'leftOut'> {
    const amongPeers = (counts: Int32Array, role: 'leading' | 'open'): number => {
      const poolsOf = this.#brokers.rows.map(() => '');
      [...this.#pools.keys()].forEach((pool, i) => pool[role].forEach((b) => (poolsOf[b] += ` ${i}`)));
      const peers = new Map(poolsOf.map((key) => [key, [] as number[]]));
      poolsOf.forEach((key, b) => key !== '' && peers.get(key)!.push(b));
      return Math.max(0, ...[...peers.values()].map((among) => spreadOf(counts, among)));
    };
    return {
      maxLeaderSpreadPerResource: this.#leaderSpread,
      leaderSpreadTotal: amongPeers(led, 'leading'),
      copySpreadTotal: amongPeers(copies, 'open'),
      maxCopySpreadPerResource: this.#copySpread,
      actual: {
        maxLeaderSpreadPerResource: this.#actualLeaderSpread,
        leaderSpreadTotal: spreadOf(led, this.#present),
        copySpreadTotal: spreadOf(copies, this.#present),
        maxCopySpreadPerResource: this.#actualCopySpread,
      },
      leftOut: this.#leftOut(),
    };
  }

  #leftOut(): LeftOut[] {
    const counts = this.#brokers.rows.map(() => new Map<string, number>());
    const count = (b: number, reason: string, resources: number): void => {
      if (resources > 0) counts[b]!.set(reason, (counts[b]!.get(reason) ?? 0) + resources);
    };
    // A broker has the same reason in all pools that it is not in, so those are counted by subtraction.
    const inPools = this.#brokers.counts();
    let all = 0;
    for (const [pool, resources] of this.#pools) {
      all += resources;
      const leading = new Set(pool.leading);
      for (const b of pool.liveList) {
        inPools[b]! += resources;
        if (!leading.has(b)) count(b, whyNotLeading(pool, b), resources);
      }
    }
    const present = new Set(this.#present);
    for (const b of counts.keys())
      count(b, whyNotInPool(this.#brokers, b, present.has(b)), all - inPools[b]!);
    return counts.flatMap((byReason, b) =>
      [...byReason.keys()]
        .sort()
        .map((reason) => ({ broker: this.#brokers.id(b), reason, resources: byReason.get(reason)! })),
    );
  }
}

function whyNotInPool(brokers: BrokerTable, b: number, isPresent: boolean): string {
  if (isLive(brokers.rows[b])) return 'constraints';
  return brokers.serving[b] === 1 && !isPresent ? 'drained' : brokers.lifecycle(b);
}

function whyNotLeading(pool: BrokerTable, b: number): string {
  const row = pool.rows[b]!;
  if (pool.rank[b] === RANK.unreachable) return 'unreachable';
  return whyNoNewCopies(row) ?? (row.damping === undefined ? 'leader_zones' : 'damping');
}

/** Returns the highest count minus the lowest count among the given brokers. */
export function spreadOf(counts: Int32Array, among: readonly number[]): number {
  let least = Infinity;
  let most = 0;
  for (const b of among) {
    least = Math.min(least, counts[b]!);
    most = Math.max(most, counts[b]!);
  }
  return Math.max(0, most - least);
}

/** Counts the leaders and copies of the current rows, and measures their balance. `leaders` has no zeros. */
export function measureLevels(snapshot: PlacementSnapshot): Levels {
  const table = new ShareTable(snapshot);
  for (const row of snapshot.assignments) table.add(row);
  const balance = new Balance(snapshot.brokers, snapshot.policy, (id) => !table.hasCopies(id));
  for (const resource of snapshot.resources) balance.add(resource, ...table.counts(resourceKey(resource)));
  const byId = (counts: ArrayLike<number>): Record<string, number> =>
    Object.fromEntries(table.brokers.map(({ id }, b) => [id, counts[b]!]));
  const [led, copies] = table.counts(null);
  const keys = table.resources.sort(compareStrings);
  return {
    leaders: Object.fromEntries(keys.map((key) => [key, leaderRow(table, key)])),
    leadersTotal: byId(led),
    copiesTotal: byId(copies),
    ...(table.bytes && { bytesTotal: byId(table.bytes) }),
    ...balance.spreads(led, copies),
    ...table.exposure,
  };
}
