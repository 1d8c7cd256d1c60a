import type { Broker, Levels, PlacementSnapshot } from '../../model/index.ts';
import { RANK, type BrokerTable } from '../input/brokers.ts';
import { NO_CAP, type Shares } from '../input/shares.ts';
import { sharesFor, type Counted, type RoleShares } from '../rules/targets.ts';
import { finish, mapInSteps, type Steps } from '../steps.ts';
import { Pools } from './pools.ts';
import { rowsByKey, ShardTally, type Held, type RowsByKey } from './tally.ts';
import { zoneTradeIn } from './zone-trade.ts';

export const SHARE_ROLES = ['leaders', 'copies'] as const;
export type ShareRole = (typeof SHARE_ROLES)[number];

/** What each broker has and should have, of one resource or in total. The lists are in the order of the brokers' ids. */
export interface ShareRow {
  readonly counts: number[];
  readonly floors: number[];
  /** The ceiling of each broker, or `null` for a broker that keeps whatever it has. */
  readonly ceilings: (number | null)[];
  /**
   * The fewest leaderships or copies that must move until every serving broker is between its floor and its
   * ceiling.
   */
  readonly distance: number;
}

type Rows = RowsByKey & Pick<PlacementSnapshot, 'clusterVersion'>;
export type ZoneFigures = Pick<Levels, 'zoneLosses' | 'zoneTrade'>;

/** Some shares, which are by the brokers of `pool`. `brokers` is the table of all brokers. */
interface Aim {
  readonly shares: Shares;
  readonly pool: BrokerTable;
  readonly brokers: BrokerTable;
}

type Aims = Record<ShareRole, ReadonlyMap<string | null, Aim>>;

/**
 * Sets the counts of leaderships and copies against the shares that a layout aims at. The tally must not change
 * while the table is in use.
 */
export class ShareTable {
  readonly rows: Rows;
  readonly pools: Pools;
  readonly tally: ShardTally;
  #aims: Aims | undefined;
  #zoneFigures: ZoneFigures | undefined;

  constructor(rows: Rows, pools: Pools, tally: ShardTally) {
    this.rows = rows;
    this.pools = pools;
    this.tally = tally;
  }

  /** Counts all shards of a cluster. */
  static of(
    cluster: Pick<PlacementSnapshot, 'brokers' | 'resources' | 'assignments' | 'policy' | 'clusterVersion'>,
  ): ShareTable {
    const rows = { ...cluster, ...rowsByKey(cluster) };
    const tally = new ShardTally();
    for (const row of cluster.assignments) tally.count(row, 1, rows);
    return new ShareTable(rows, new Pools(cluster.brokers, cluster.policy), tally);
  }

  /** The brokers, sorted by id. */
  get brokers(): readonly Broker[] {
    return this.pools.brokers.rows;
  }

  /** The keys of the resources. */
  get resources(): string[] {
    return [...this.rows.resources.keys()];
  }

  /** Returns what each broker has of all resources. */
  totals(role: ShareRole): Int32Array {
    return Int32Array.from(this.brokers, ({ id }) => this.tally.totals.get(id)?.[role] ?? 0);
  }

  /** Returns what the loss of a zone, or of two brokers, would cost. `minZonesPerShard` is 0 if there is no shard. */
  *exposure(): Steps<Pick<Levels, 'minZonesPerShard' | 'worstPair'> & ZoneFigures> {
    const { pairs, spans, totals } = this.tally;
    const worstPair = pairs.worst((id) => totals.get(id)!.copies);
    yield;
    return {
      minZonesPerShard: spans.size === 0 ? 0 : Math.min(...spans.keys()),
      ...(worstPair && { worstPair }),
      ...(yield* this.zoneFigures()),
    };
  }

  /** Returns what the loss of each zone would cost, and what the zone policy does. */
  *zoneFigures(): Steps<ZoneFigures> {
    if (this.#zoneFigures !== undefined) return this.#zoneFigures;
    const { rows, pools, tally } = this;
    let onFewerZones = 0;
    for (const [key, bySpan] of tally.onFewerZones) {
      const { zones } = pools.of(rows.resources.get(key)!);
      for (const [span, shards] of bySpan) if (span < zones.length) onFewerZones += shards;
      yield;
    }
    const zoneLosses = tally.losses.list();
    const zoneTrade = yield* zoneTradeIn(
      pools,
      { ...rows, resources: [...rows.resources.values()], policy: pools.policy },
      {
        copiesOn: (id) => tally.totals.get(id)?.copies ?? 0,
        onFewerZones,
        losses: zoneLosses,
        isMoving: tally.moving > 0,
      },
    );
    return (this.#zoneFigures = {
      ...(zoneLosses.length > 0 && { zoneLosses }),
      ...(zoneTrade && { zoneTrade }),
    });
  }

  /**
   * Returns each broker's count beside its floor and ceiling.
   *
   * @param resource - the key of a resource, or `null` for the totals
   */
  row(role: ShareRole, resource: string | null): ShareRow {
    const held = this.#heldOf(resource);
    const aim = finish(this.#findAims())[role].get(resource);
    if (aim === undefined) throw new Error(`no resource has the key ${resource}`);
    const spreadOut = (values: Int32Array): number[] => {
      const all = this.brokers.map(() => 0);
      for (const b of aim.pool.rows.keys()) all[aim.pool.inWhole[b]!] = values[b]!;
      return all;
    };
    return {
      counts: this.brokers.map(({ id }) => held.get(id)?.[role] ?? 0),
      floors: spreadOut(aim.shares.floor),
      ceilings: spreadOut(aim.shares.ceiling).map((most) => (most === NO_CAP ? null : most)),
      distance: distanceOf(held, role, aim),
    };
  }

  /** Returns the `ShareRow.distance` of each resource. */
  *distances(role: ShareRole): Steps<{ readonly resource: string; readonly distance: number }[]> {
    const aims = (yield* this.#findAims())[role];
    return yield* mapInSteps(this.rows.resources.keys(), (resource) => ({
      resource,
      distance: distanceOf(this.#heldOf(resource), role, aims.get(resource)!),
    }));
  }

  /** Returns the counts of a resource that its shares follow from. */
  counted(held: ReadonlyMap<string, Held>, pool: BrokerTable): Counted {
    const { brokers } = this.pools;
    const counted = { shards: 0, leaders: 0, copies: 0 };
    for (const [id, { leaders, copies }] of held) {
      // Shards whose leader is gone count towards no share until they have a new leader.
      counted.shards += leaders * brokers.serving[brokers.indexOf(id)]!;
      const b = pool.find(id) ?? pool.nowhere;
      if (pool.live[b] === 0 || pool.takes[b] === 1) continue;
      if (pool.rank[b] === RANK.cordoned) counted.leaders += leaders;
      counted.copies += copies;
    }
    return counted;
  }

  #heldOf(resource: string | null): ReadonlyMap<string, Held> {
    return resource === null ? this.tally.totals : this.tally.of(resource).held;
  }

  *#findAims(): Steps<Aims> {
    if (this.#aims !== undefined) return this.#aims;
    const { brokers, policy } = this.pools;
    const keys = this.resources;
    const resources = [...this.rows.resources.values()];
    const pools = yield* mapInSteps(resources, (resource) => this.pools.of(resource));
    const counted = yield* mapInSteps(keys, (key, r) => this.counted(this.#heldOf(key), pools[r]!));
    const factor = (r: number): number =>
      Math.min(resources[r]!.replicationFactor, pools[r]!.liveList.length);
    const { leaders, copies } = yield* sharesFor(
      { brokers, pools, pins: [], factor, shards: { resources }, snapshot: { policy } },
      counted,
      brokers.cap,
    );
    function* byKey({ shares, totals }: RoleShares): Steps<Aims[ShareRole]> {
      const aims = new Map<string | null, Aim>([[null, { shares: totals, pool: brokers, brokers }]]);
      yield* mapInSteps(keys, (key, r) => aims.set(key, { shares: shares[r]!, pool: pools[r]!, brokers }));
      return aims;
    }
    return (this.#aims = { leaders: yield* byKey(leaders), copies: yield* byKey(copies) });
  }
}

const floorSums = new WeakMap<Shares, number>();

/** Returns `ShareRow.distance`. It visits only the brokers that have a copy. */
export function distanceOf(
  held: ReadonlyMap<string, Held>,
  role: ShareRole,
  { shares, pool, brokers }: Aim,
): number {
  const { floor, ceiling } = shares;
  let below = floorSums.get(shares);
  if (below === undefined)
    floorSums.set(shares, (below = pool.liveList.reduce((sum, b) => sum + floor[b]!, 0)));
  let above = 0;
  for (const [id, { [role]: count }] of held) {
    if (brokers.serving[brokers.indexOf(id)] === 0) continue;
    const b = pool.find(id);
    above += b === undefined ? count : Math.max(0, count - ceiling[b]!);
    below -= b === undefined ? 0 : Math.min(count, floor[b]!);
  }
  return Math.max(above, below);
}
