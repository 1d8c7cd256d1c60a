import {
  afterMove,
  compareShards,
  compareStrings,
  DEFAULT_POLICY,
  hashText,
  hasOwnPace,
  isFailing,
  isServing,
  resourceKey,
  shardKey,
  splitShard,
  type Assignment,
  type Broker,
  type PlacementSnapshot,
  type Resource,
} from '../model/index.ts';
import { MoveQueue } from './queue.ts';
import { servicesAmong } from '../service/index.ts';

/** The parts of a snapshot that are neither rows nor the time. */
export type Facts = Omit<PlacementSnapshot, 'nowMs' | 'brokers' | 'resources' | 'assignments'>;

/**
 * If more aims than this change between two passes, the queue is rebuilt, because sorting a new queue is then
 * faster than updating the old queue.
 */
const MOST_UPDATES = 2_000;

/** `ofStopping` groups ephemeral shards by their leader. All durable shards share this key, which sorts first. */
export const ANY_OWNER = '';

type Rows = Map<string, Assignment>;

const hashes = new WeakMap<object, number>();

/**
 * The rows of a cluster, indexed so that a pass reads only the shards that need something. The caller writes
 * every change to the cluster; a pass only reads it.
 */
export class Cluster {
  facts: Facts = { policy: DEFAULT_POLICY, firstRegisteredAtMs: null, layout: null, events: [] };
  /** Counts the changes of brokers and resources. */
  version = 0;
  /** Counts the changes of assignments. */
  writes = 0;
  readonly #brokers = new Map<string, Broker>();
  readonly #resources = new Map<string, Resource>();
  readonly #assignments = new Map<string, Assignment>();
  readonly #copies = new Map<string, number>();
  readonly #moving = new Map<string, Assignment>();
  readonly #failing = new Map<string, Assignment>();
  readonly #withFailedCopies = new Map<string, Assignment>();
  /** Rows with an aim or a move. */
  readonly #underWay = new Map<string, Assignment>();
  /** For each broker, the number of shards that the broker leads once the moves in flight have finished. */
  readonly #leaderships = new Map<string, number>();
  /**
   * Like `#leaderships`, by resource and then by broker. It covers only the resources that `leadershipsIn`
   * has been asked about.
   */
  readonly #leadershipsIn = new Map<string, Map<string, number>>();
  /**
   * The next four indexes depend on brokers and resources. A change sets an index to `null`, and the next use
   * rebuilds it.
   */
  #unserved: Map<string, Assignment> | null = null;
  #ofStopping: Map<string, Rows> | null = null;
  #queue: MoveQueue | null = null;
  #workersOf: Map<string, Broker[]> | null = null;
  #updates = 0;
  #shards = 0;

  constructor(snapshot?: PlacementSnapshot) {
    if (snapshot !== undefined) this.follow(snapshot);
  }

  get brokers(): ReadonlyMap<string, Broker> {
    return this.#brokers;
  }

  get resources(): ReadonlyMap<string, Resource> {
    return this.#resources;
  }

  get assignments(): ReadonlyMap<string, Assignment> {
    return this.#assignments;
  }

  /** The number of shards without a row. */
  get unplaced(): number {
    return this.#shards - this.#assignments.size;
  }

  /**
   * The rows with an aim or a move, by shard key.
   *
   * @internal
   */
  get underWay(): ReadonlyMap<string, Assignment> {
    return this.#underWay;
  }

  /**
   * Returns the keys of the resources that have a shard without a row.
   *
   * @internal
   */
  withUnplaced(): string[] {
    const keys: string[] = [];
    let left = this.unplaced;
    // The newest resources come first, so the search usually ends early.
    for (const [key, resource] of left === 0 ? [] : [...this.#resources].reverse()) {
      const count = shardsOf(resource).filter((shard) => !this.#assignments.has(shard)).length;
      if (count > 0) keys.push(key);
      if ((left -= count) === 0) break;
    }
    return keys;
  }

  /**
   * A checksum of the brokers and resources. Unlike `version`, it is the same in every copy of the cluster.
   *
   * @internal
   */
  get checksum(): number {
    const rows = [...this.#brokers.values(), ...this.#resources.values()];
    return rows.reduce((sum, row) => sum + hashRow(row), 0);
  }

  /** The rows with a move in flight, in shard order. */
  get moving(): Assignment[] {
    return [...this.#moving.values()].sort((a, b) => compareShards(a.shard, b.shard));
  }

  /** The rows whose leader does not serve, by shard key. */
  get unserved(): ReadonlyMap<string, Assignment> {
    if (this.#unserved !== null) return this.#unserved;
    const rows = [...this.#assignments.values()].filter((row) => !this.leaderServes(row));
    return (this.#unserved = new Map(rows.map((row) => [row.shard, row])));
  }

  /**
   * The rows whose leader is stopping, in groups. Ephemeral shards are grouped by their leader's id, and all
   * durable shards are under `ANY_OWNER`.
   */
  get ofStopping(): ReadonlyMap<string, ReadonlyMap<string, Assignment>> {
    if (this.#ofStopping !== null) return this.#ofStopping;
    this.#ofStopping = new Map();
    for (const row of this.#assignments.values()) this.#stoppingGroupOf(row)?.set(row.shard, row);
    return this.#ofStopping;
  }

  /** The rows whose handler fails on their owner, by shard key. */
  get failing(): ReadonlyMap<string, Assignment> {
    return this.#failing;
  }

  /** The rows that have a copy marked as failed, by shard key. */
  get withFailedCopies(): ReadonlyMap<string, Assignment> {
    return this.#withFailedCopies;
  }

  /**
   * The workers of each resource, including the workers that are gone. The resources and the workers are both
   * sorted.
   */
  get workersOf(): ReadonlyMap<string, readonly Broker[]> {
    if (this.#workersOf !== null) return this.#workersOf;
    const found = servicesAmong([...this.#brokers.values()].sort((a, b) => compareStrings(a.id, b.id)));
    return (this.#workersOf = new Map([...found].sort(([a], [b]) => compareStrings(a, b))));
  }

  /** The moves that are left until the current layout is reached. */
  get queue(): MoveQueue {
    this.#updates = 0;
    return (this.#queue ??= new MoveQueue(this, this.#underWay.values()));
  }

  /** Returns the number of copies on a broker, including copies that are joining or about to leave. */
  copiesOn(broker: string): number {
    return this.#copies.get(broker) ?? 0;
  }

  /** The shards that a broker leads once the moves in flight have finished. */
  leadershipsOf(broker: string): number {
    return this.#leaderships.get(broker) ?? 0;
  }

  /** Like `leadershipsOf`, for the shards of one resource. */
  leadershipsIn(resource: string, broker: string): number {
    let counts = this.#leadershipsIn.get(resource);
    if (counts === undefined) {
      this.#leadershipsIn.set(resource, (counts = new Map()));
      for (let number = 0; number < (this.#resources.get(resource)?.shards ?? 0); number++) {
        const row = this.#assignments.get(`${resource}/${number}`);
        if (row !== undefined) counts.set(comingLeader(row), (counts.get(comingLeader(row)) ?? 0) + 1);
      }
    }
    return counts.get(broker) ?? 0;
  }

  /** Whether the shard's resource moves at its own pace, and so does not use the policy's slots. */
  hasOwnPace(shard: string): boolean {
    return hasOwnPace(this.#resources.get(splitShard(shard).resource), this.facts);
  }

  /** Whether the leader's broker is live or draining, and its copy is in sync. */
  leaderServes({ leader, inSync }: Assignment): boolean {
    return isServing(this.#brokers.get(leader)) && inSync.includes(leader);
  }

  /** Whether the shard exists, placed or not. */
  hasShard(shard: string): boolean {
    const { resource, number } = splitShard(shard);
    return Number.isInteger(number) && number >= 0 && number < (this.#resources.get(resource)?.shards ?? 0);
  }

  /** @throws {Error} If the shard's resource does not exist. */
  resourceOf(shard: string): Resource {
    const resource = this.#resources.get(splitShard(shard).resource);
    if (resource === undefined) throw new Error(`${shard} belongs to no resource of the cluster`);
    return resource;
  }

  /** Writes a broker; `undefined` removes it. */
  setBroker(id: string, row: Broker | undefined): void {
    const before = this.#brokers.get(id);
    put(this.#brokers, id, row);
    // Rebuilding these two indexes reads all rows, so they are dropped only if this change can affect them.
    const isNamed = this.copiesOn(id) > 0;
    if (isNamed && isServing(before) !== isServing(row)) this.#unserved = null;
    if (isNamed && isStopping(before) !== isStopping(row)) this.#ofStopping = null;
    this.#queue = null;
    this.#workersOf = null;
    this.version++;
  }

  /** Writes a resource; `undefined` removes it, but not its assignments. */
  setResource(key: string, row: Resource | undefined): void {
    this.#shards += (row?.shards ?? 0) - (this.#resources.get(key)?.shards ?? 0);
    if (row?.durable !== this.#resources.get(key)?.durable) this.#ofStopping = null;
    put(this.#resources, key, row);
    if (row === undefined) this.#leadershipsIn.delete(key);
    this.#queue = null;
    this.version++;
  }

  /** Writes an assignment; `undefined` removes it. */
  setAssignment(shard: string, row: Assignment | undefined): void {
    const before = this.#assignments.get(shard);
    for (const id of before?.replicas ?? []) this.#copies.set(id, this.copiesOn(id) - 1);
    for (const id of row?.replicas ?? []) this.#copies.set(id, this.copiesOn(id) + 1);
    this.#countLeadership(before, -1);
    this.#countLeadership(row, 1);
    put(this.#assignments, shard, row);
    this.writes++;
    if (before !== undefined) this.#stoppingGroupOf(before)?.delete(shard);
    if (row !== undefined) this.#stoppingGroupOf(row)?.set(shard, row);
    put(this.#failing, shard, row && isFailing(row) ? row : undefined);
    put(this.#withFailedCopies, shard, row?.failedCopies ? row : undefined);
    put(this.#moving, shard, row?.move ? row : undefined);
    if (this.#unserved !== null) put(this.#unserved, shard, row && !this.leaderServes(row) ? row : undefined);
    const underWay = row?.move || row?.aim ? row : undefined;
    if (underWay === undefined && !this.#underWay.has(shard)) return;
    put(this.#underWay, shard, underWay);
    if (++this.#updates > MOST_UPDATES) this.#queue = null;
    this.#queue?.update(shard, underWay);
  }

  /**
   * Makes the cluster equal to the snapshot. Rows are compared by identity: each row that is a different
   * object is written, and rows that the snapshot lacks are removed.
   */
  follow({ nowMs: _now, brokers, resources, assignments, ...facts }: PlacementSnapshot): void {
    this.facts = facts;
    align(this.#brokers, brokers, ({ id }) => id, this.setBroker.bind(this));
    align(this.#resources, resources, resourceKey, this.setResource.bind(this));
    align(this.#assignments, assignments, ({ shard }) => shard, this.setAssignment.bind(this));
  }

  /** Returns all rows as a snapshot at the given cluster time, ms. */
  snapshotAt(nowMs: number): PlacementSnapshot {
    const brokers = [...this.#brokers.values()];
    const resources = [...this.#resources.values()];
    return { nowMs, brokers, resources, assignments: [...this.#assignments.values()], ...this.facts };
  }

  #countLeadership(row: Assignment | undefined, by: 1 | -1): void {
    if (row === undefined) return;
    const leader = comingLeader(row);
    this.#leaderships.set(leader, this.leadershipsOf(leader) + by);
    if (this.#leadershipsIn.size === 0) return;
    const counts = this.#leadershipsIn.get(splitShard(row.shard).resource);
    counts?.set(leader, (counts.get(leader) ?? 0) + by);
  }

  /** Returns the group of `ofStopping` that a row belongs to, if there is such an index and its leader is stopping. */
  #stoppingGroupOf({ shard, leader }: Assignment): Rows | undefined {
    if (this.#ofStopping === null || !isStopping(this.#brokers.get(leader))) return undefined;
    const owner = this.#resources.get(splitShard(shard).resource)?.durable === false ? leader : ANY_OWNER;
    if (!this.#ofStopping.has(owner)) this.#ofStopping.set(owner, new Map());
    return this.#ofStopping.get(owner);
  }
}

export function shardsOf(resource: Resource): string[] {
  return Array.from({ length: resource.shards }, (_, number) => shardKey(resource, number));
}

/** The leader of a shard once its move in flight has finished. */
export function comingLeader(row: Assignment): string {
  return (row.move === null ? row : afterMove(row)).leader;
}

function hashRow(row: object): number {
  if (!hashes.has(row)) hashes.set(row, hashText(JSON.stringify(row)));
  return hashes.get(row)!;
}

function isStopping(broker: Broker | undefined): boolean {
  return broker?.shutdown === 'stopping';
}

function put<Row>(rows: Map<string, Row>, key: string, row: Row | undefined): void {
  if (row === undefined) rows.delete(key);
  else rows.set(key, row);
}

function align<Row>(
  known: ReadonlyMap<string, Row>,
  rows: readonly Row[],
  keyOf: (row: Row) => string,
  write: (key: string, row: Row | undefined) => void,
): void {
  for (const row of rows) if (known.get(keyOf(row)) !== row) write(keyOf(row), row);
  if (known.size === rows.length) return;
  const kept = new Set(rows.map(keyOf));
  if (kept.size < rows.length) throw new Error('the snapshot lists a broker, a resource or a shard twice');
  for (const key of known.keys()) if (!kept.has(key)) write(key, undefined);
}
