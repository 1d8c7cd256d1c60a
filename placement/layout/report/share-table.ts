import {
  resourceKey,
  SharedShards,
  ZoneLosses,
  type Assignment,
  type Broker,
  type Levels,
  type PlacementSnapshot,
} from '../../model/index.ts';
import { BrokerTable, RANK } from '../input/brokers.ts';
import { NO_CAP, type Shares } from '../input/shares.ts';
import { sharesFor, type Counted, type RoleShares } from '../rules/targets.ts';
import { estimateZoneTrade } from './zone-trade.ts';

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

type Rows = Pick<PlacementSnapshot, 'brokers' | 'resources' | 'policy' | 'clusterVersion'>;
export type ZoneFigures = Pick<Levels, 'zoneLosses' | 'zoneTrade'>;

/** Counts leaderships and copies by resource and broker, and sets them against the shares that a layout aims at. */
export class ShareTable {
  readonly rows: Rows;
  readonly #brokers: BrokerTable;
  readonly #numbers: ReadonlyMap<string, number>;
  /**
   * The counts as a flat table: a row for each resource and a last row with the totals, each with a column
   * for every broker.
   */
  readonly #counts: Record<ShareRole, Int32Array>;
  #shares: Record<ShareRole, RoleShares> | undefined;
  readonly #pairs: SharedShards<string>;
  #minZones = Infinity;
  readonly #losses = new ZoneLosses();
  /** The pool of each resource, computed on demand. */
  readonly #pools: (BrokerTable | undefined)[] = [];
  #onFewerZones = 0;
  #isMoving = false;
  #zoneFigures: ZoneFigures | undefined;
  #bytes: Float64Array | null = null;

  constructor(rows: Rows) {
    this.rows = rows;
    this.#brokers = new BrokerTable(rows.brokers);
    this.#numbers = new Map(rows.resources.map((resource, r) => [resourceKey(resource), r]));
    this.#pairs = new SharedShards(this.brokers.map(({ id }) => id));
    const size = (rows.resources.length + 1) * rows.brokers.length;
    this.#counts = { leaders: new Int32Array(size), copies: new Int32Array(size) };
  }

  /** The brokers, sorted by id. */
  get brokers(): readonly Broker[] {
    return this.#brokers.rows;
  }

  /** The keys of the resources. */
  get resources(): string[] {
    return [...this.#numbers.keys()];
  }

  /** What the loss of a zone, or of two brokers, would cost. `minZonesPerShard` is 0 if there is no shard. */
  get exposure(): Pick<Levels, 'minZonesPerShard' | 'worstPair'> & ZoneFigures {
    const worstPair = this.#pairs.worst();
    return {
      minZonesPerShard: this.#minZones === Infinity ? 0 : this.#minZones,
      ...(worstPair && { worstPair }),
      ...this.zoneFigures,
    };
  }

  /** What the loss of each zone would cost, and what the zone policy does. */
  get zoneFigures(): ZoneFigures {
    return (this.#zoneFigures ??= this.#computeZoneFigures());
  }

  /** The known sizes of the copies on each broker, or `null` if no shard has a size. */
  get bytes(): Float64Array | null {
    return this.#bytes;
  }

  /**
   * Counts one shard. Add all shards before reading any figure. Unknown brokers and resources are not
   * counted.
   */
  add(row: Assignment): void {
    const { shard, leader, replicas, sizeBytes } = row;
    const r = this.#numbers.get(shard.slice(0, shard.lastIndexOf('/')));
    const width = this.brokers.length;
    const totals = this.#numbers.size * width;
    const { leaders, copies } = this.#counts;
    const zones: number[] = [];
    const holders: number[] = [];
    for (const id of replicas) {
      const b = this.#brokers.find(id);
      if (b === undefined) continue;
      holders.push(b);
      const zone = this.#brokers.zone[b]!;
      if (!zones.includes(zone)) zones.push(zone);
      copies[totals + b]!++;
      if (sizeBytes !== undefined) (this.#bytes ??= new Float64Array(width))[b]! += sizeBytes;
      if (r !== undefined) copies[r * width + b]!++;
      if (id !== leader) continue;
      leaders[totals + b]!++;
      if (r !== undefined) leaders[r * width + b]!++;
    }
    this.#pairs.add(holders);
    this.#minZones = Math.min(this.#minZones, zones.length);
    if (r !== undefined) this.#countZones(r, row, zones.length);
  }

  /**
   * Returns the leaderships and the copies on each broker: of the resource with this key, or in total for
   * `null`.
   */
  counts(resource: string | null): [leaders: Int32Array, copies: Int32Array] {
    const r = this.#numberOf(resource);
    return [this.#countsOf('leaders', r), this.#countsOf('copies', r)];
  }

  hasCopies(id: string): boolean {
    return this.counts(null)[1][this.#brokers.indexOf(id)]! > 0;
  }

  /**
   * Returns each broker's count beside its floor and ceiling.
   *
   * @param resource - the key of a resource, or `null` for the totals
   */
  row(role: ShareRole, resource: string | null): ShareRow {
    const r = this.#numberOf(resource);
    const { floor, ceiling } = this.#sharesOf(role, r);
    return {
      counts: [...this.#countsOf(role, r)],
      floors: this.brokers.map((_, b) => floor[b]!),
      ceilings: this.brokers.map((_, b) => (ceiling[b] === NO_CAP ? null : ceiling[b]!)),
      distance: this.distance(role, resource),
    };
  }

  /** Returns `ShareRow.distance` without building the whole row. */
  distance(role: ShareRole, resource: string | null): number {
    const r = this.#numberOf(resource);
    const { floor, ceiling } = this.#sharesOf(role, r);
    const { serving } = this.#brokers;
    let above = 0;
    let below = 0;
    this.#countsOf(role, r).forEach((count, b) => {
      above += serving[b]! * Math.max(0, count - ceiling[b]!);
      below += serving[b]! * Math.max(0, floor[b]! - count);
    });
    return Math.max(above, below);
  }

  /**
   * Adds one shard to the figures about zones.
   *
   * @param span - the number of zones that have a copy of the shard
   */
  #countZones(r: number, { replicas, inSync, aim, move }: Assignment, span: number): void {
    const { durable, minInSync, replicationFactor } = this.rows.resources[r]!;
    this.#isMoving ||= aim !== undefined || move !== null;
    if (span < Math.min(replicas.length, replicationFactor) && span < this.#poolOf(r).zones.length)
      this.#onFewerZones++;
    if (durable) this.#losses.add(this.#servingZones(inSync), minInSync);
  }

  /**
   * Returns the zones of the brokers that serve. The check is needed because a shard without a leader may
   * list a copy as in sync although its broker is down.
   */
  #servingZones(ids: readonly string[]): (string | null)[] {
    const zones = [];
    for (const id of ids) {
      const b = this.#brokers.find(id);
      if (b !== undefined && this.#brokers.serving[b] === 1) zones.push(this.brokers[b]!.zone);
    }
    return zones;
  }

  #poolOf(r: number): BrokerTable {
    return (this.#pools[r] ??= this.#brokers.poolOf(this.rows.resources[r]!, this.rows.policy));
  }

  #computeZoneFigures(): ZoneFigures {
    const zoneLosses = this.#losses.list();
    const [, copies] = this.counts(null);
    const zoneTrade = estimateZoneTrade(this.rows, {
      copiesOn: (id) => copies[this.#brokers.indexOf(id)]!,
      onFewerZones: this.#onFewerZones,
      losses: zoneLosses,
      isMoving: this.#isMoving,
    });
    return { ...(zoneLosses.length > 0 && { zoneLosses }), ...(zoneTrade && { zoneTrade }) };
  }

  #numberOf(resource: string | null): number {
    const r = resource === null ? this.#numbers.size : this.#numbers.get(resource);
    if (r === undefined) throw new Error(`no resource has the key ${resource}`);
    return r;
  }

  #countsOf(role: ShareRole, r: number): Int32Array {
    const width = this.brokers.length;
    return this.#counts[role].subarray(r * width, (r + 1) * width);
  }

  #sharesOf(role: ShareRole, r: number): Shares {
    const { shares, totals } = (this.#shares ??= this.#computeShares())[role];
    return shares[r] ?? totals;
  }

  #computeShares(): Record<ShareRole, RoleShares> {
    const { resources, policy } = this.rows;
    const brokers = this.#brokers;
    const pools = resources.map((_, r) => this.#poolOf(r));
    const counted = pools.map(({ closed, rank, serving }, r): Counted => {
      const led = this.#countsOf('leaders', r);
      const copies = this.#countsOf('copies', r);
      return {
        // Shards whose leader is gone count towards no share until they have a new leader.
        shards: led.reduce((sum, n, b) => sum + n * serving[b]!, 0),
        leaders: closed.reduce((sum, b) => sum + (rank[b] === RANK.cordoned ? led[b]! : 0), 0),
        copies: closed.reduce((sum, b) => sum + copies[b]!, 0),
      };
    });
    const factor = (r: number): number =>
      Math.min(resources[r]!.replicationFactor, pools[r]!.liveList.length);
    return sharesFor(
      { brokers, pools, pins: [], factor, shards: { resources }, snapshot: { policy } },
      counted,
      brokers.cap,
    );
  }
}
