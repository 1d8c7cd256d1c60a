import {
  addTo,
  entryOf,
  isServing,
  resourceKey,
  SharedShards,
  splitShard,
  ZoneLosses,
  type Assignment,
  type Broker,
  type PlacementSnapshot,
  type Resource,
} from '../../model/index.ts';
import type { BrokerTable } from '../input/brokers.ts';

/** The leaderships and the copies that one broker has. */
export interface Held {
  leaders: number;
  copies: number;
}

/** How balanced one resource is in its pool. A spread is the highest count minus the lowest. */
export interface Level {
  readonly pool: BrokerTable;
  /** The ids of the draining brokers that were present. */
  readonly draining: string;
  /** The spreads among the brokers that the rules treat alike. */
  readonly leaderSpread: number;
  readonly copySpread: number;
  /** The spreads among all brokers that are present. */
  readonly actualLeaderSpread: number;
  readonly actualCopySpread: number;
  /** Whether some broker leads more or less than its share. */
  readonly isOutOfLevel: boolean;
}

/** The counts of one resource. */
export interface ResourceTally {
  /** What each broker has. Brokers without a copy are left out. */
  readonly held: Map<string, Held>;
  /** How balanced these counts are, once that is known. Any change of the counts clears it. */
  level: Level | null;
}

/** The rows that a shard's count depends on, by key. */
export interface RowsByKey {
  readonly brokers: ReadonlyMap<string, Broker>;
  readonly resources: ReadonlyMap<string, Resource>;
}

export function rowsByKey({
  brokers,
  resources,
}: Pick<PlacementSnapshot, 'brokers' | 'resources'>): RowsByKey {
  return {
    brokers: new Map(brokers.map((row) => [row.id, row])),
    resources: new Map(resources.map((row) => [resourceKey(row), row])),
  };
}

const newTally = (): ResourceTally => ({ held: new Map(), level: null });
const newHeld = (): Held => ({ leaders: 0, copies: 0 });

/** Counts shards by resource, broker and zone. It holds no zeros, and a shard can be taken back. */
export class ShardTally {
  readonly totals = new Map<string, Held>();
  /** The known sizes of the copies on each broker. */
  readonly bytes = new Map<string, number>();
  readonly pairs = new SharedShards<string>();
  readonly losses = new ZoneLosses();
  /** For each number of zones, the shards that span so many. */
  readonly spans = new Map<number, number>();
  /** By resource and number of zones, the shards that span so many although they have more copies. */
  readonly onFewerZones = new Map<string, Map<number, number>>();
  /** The shards that have a size. */
  sized = 0;
  /** The shards that have an aim or a move. */
  moving = 0;
  readonly #resources = new Map<string, ResourceTally>();

  of(resource: string): ResourceTally {
    return this.#resources.get(resource) ?? newTally();
  }

  /** Counts one shard, or takes it back. Unknown brokers and resources are not counted. */
  count(row: Assignment, by: 1 | -1, { brokers, resources }: RowsByKey): void {
    const { leader, replicas, sizeBytes } = row;
    const holders: string[] = [];
    const zones: string[] = [];
    let span = 0;
    for (const id of replicas) {
      const zone = brokers.get(id)?.zone;
      if (zone === undefined) continue;
      holders.push(id);
      if (zone === null || !zones.includes(zone)) span++;
      if (zone !== null) zones.push(zone);
      if (sizeBytes !== undefined) addTo(this.bytes, id, by * sizeBytes);
    }
    hold(this.totals, holders, leader, by);
    this.pairs.count(holders, by);
    addTo(this.spans, span, by);
    if (sizeBytes !== undefined) this.sized += by;

    const key = splitShard(row.shard).resource;
    const resource = resources.get(key);
    if (resource === undefined) return;
    const own = entryOf(this.#resources, key, newTally);
    own.level = null;
    hold(own.held, holders, leader, by);
    if (own.held.size === 0) this.#resources.delete(key);
    if (span < Math.min(replicas.length, resource.replicationFactor)) {
      const bySpan = entryOf(this.onFewerZones, key, () => new Map<number, number>());
      addTo(bySpan, span, by);
      if (bySpan.size === 0) this.onFewerZones.delete(key);
    }
    if (row.aim !== undefined || row.move !== null) this.moving += by;
    if (resource.durable) this.losses.add(servingZones(row.inSync, brokers), resource.minInSync, by);
  }
}

function hold(all: Map<string, Held>, holders: readonly string[], leader: string, by: 1 | -1): void {
  for (const id of holders) {
    const held = entryOf(all, id, newHeld);
    held.copies += by;
    if (id === leader) held.leaders += by;
    if (held.copies === 0) all.delete(id);
  }
}

/**
 * Returns the zones of the brokers that serve. The check is needed because a shard without a leader may list a
 * copy as in sync although its broker is down.
 */
function servingZones(ids: readonly string[], brokers: RowsByKey['brokers']): (string | null)[] {
  const zones = [];
  for (const id of ids) {
    const row = brokers.get(id);
    if (row !== undefined && isServing(row)) zones.push(row.zone);
  }
  return zones;
}
