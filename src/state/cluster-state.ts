import {
  hasOwnPace,
  MoveSlots,
  resourceKey,
  splitShard,
  stopsAfter,
  withEvent,
  type Cause,
  type LayoutHeader,
  type PendingEvent,
  type Policy,
  type Stop,
} from '../../placement/model/index.ts';
import { CopyIndex } from './tables/copy-index.ts';
import { hashRow, StateHash, type RowHash } from './hash/hash.ts';
import { EMPTY_HEADER, HEADER_BYTES, STOP_BYTES, STRANDED_BYTES, strandedOf, type Header } from './header.ts';
import { findLayoutEvent } from './layout-events.ts';
import { History } from './tables/history.ts';
import { canonicalHeader, hashAssignment, hashBroker, hashResource, valueHasherOf } from './hash/rows.ts';
import { PreviousRows } from './view/previous-rows.ts';
import { ResourceIds } from './tables/resource-ids.ts';
import { Sessions } from './tables/sessions.ts';
import { ShardMap, type ShardRows } from './tables/shard-map.ts';
import { StagedImports } from './tables/staged-imports.ts';
import { storedAssignment } from './tables/stored-assignment.ts';
import { ShardTable, Table } from './tables/table.ts';
import type { TokenRow } from './tables/tokens.ts';
import type {
  AssignmentRow,
  BrokerRow,
  Change,
  ChangeSet,
  LayoutPart,
  Origin,
  ResourceRow,
  StagedImport,
  StateView,
  StrandedStore,
} from './types.ts';

/** `hashAt` is updated at every multiple of this index, so that members can compare their states under load. */
export const HASH_INTERVAL = 1_000;

const NO_REPLICAS: readonly string[] = [];

type MutableHeader = { -readonly [K in keyof Header]: Header[K] };

/** The view that readers have while an entry is half applied. */
interface FrozenState {
  readonly view: StateView;
  readonly moving: PreviousRows<string, AssignmentRow>;
}

/**
 * The replicated state. Only `src/apply` writes it, one entry at a time: it calls `begin`, any number of writes, and
 * `end`, which returns the changes. Every write also updates the hash, the counts and the indexes, and notes
 * the event that `findLayoutEvent` finds in it.
 */
export class ClusterState implements StateView {
  readonly #hash = new StateHash();
  readonly #brokers = new Table<string, BrokerRow>(this.#hash, hashBroker);
  readonly #resources = new Table<string, ResourceRow>(this.#hash, hashResource);
  readonly #assignments = new ShardTable<AssignmentRow>(this.#hash, hashAssignment);
  readonly #ids = new ResourceIds();
  readonly sessions = new Sessions(this.#hash);
  readonly history = new History(this.#hash);
  readonly imports = new StagedImports(this.#hash);
  readonly tokenTable = new Table<string, TokenRow>(this.#hash, valueHasherOf('token'));
  /** The limit on the state's size that the command being applied carries, if any. */
  maxBytes: number | undefined;
  /** The least epoch that the entry being applied may open. */
  epochFloor = 0;
  /**
   * The staged parts of a layout whose last part has not arrived, keyed by number. Readers do not see them.
   */
  readonly layoutParts = new Table<number, LayoutPart>(this.#hash, valueHasherOf('layoutPart'));
  /** The rows with an aim. */
  readonly aimed = new ShardMap<AssignmentRow>();
  /**
   * The cached count of move slots, which depends on the resources and the cluster version. It is `null`
   * until the next use recounts it.
   */
  #slots: MoveSlots | null = null;
  readonly #copies = new CopyIndex();
  readonly #moving = new Map<string, AssignmentRow>();
  #shardCount = 0;
  readonly #header: MutableHeader = { ...EMPTY_HEADER };
  #changes: Change[] = [];
  #frozen: FrozenState | null = null;

  /** A copy of the current header. */
  get header(): Header {
    return { ...this.#header };
  }
  get appliedIndex(): number {
    return this.#header.appliedIndex;
  }
  get revision(): number {
    return this.#header.revision;
  }
  get timeMs(): number {
    return this.#header.timeMs;
  }
  get brokers(): ReadonlyMap<string, BrokerRow> {
    return this.#brokers.rows;
  }
  get resources(): ReadonlyMap<string, ResourceRow> {
    return this.#resources.rows;
  }
  get keysById(): ReadonlyMap<string, string> {
    return this.#ids.keys;
  }
  get assignments(): ShardRows<AssignmentRow> {
    return this.#assignments.rows;
  }
  get copies(): ReadonlyMap<string, number> {
    return this.#copies.counts;
  }
  get moving(): ReadonlyMap<string, AssignmentRow> {
    return this.#moving;
  }
  get tokens(): ReadonlyMap<string, TokenRow> {
    return this.tokenTable.rows;
  }
  get policy(): Policy {
    return this.#header.policy;
  }
  get policyRevision(): number {
    return this.#header.policyRevision;
  }
  get firstRegisteredAtMs(): number | null {
    return this.#header.firstRegisteredAtMs;
  }
  get maxGeneration(): number {
    return this.#header.maxGeneration;
  }
  get layout(): LayoutHeader | null {
    return this.#header.layout;
  }
  get events(): readonly PendingEvent[] {
    return this.#header.events;
  }
  get stops(): readonly Stop[] {
    return this.#header.stops;
  }
  get origin(): Origin {
    return this.#header.origin;
  }
  get clusterVersion(): number {
    return this.#header.clusterVersion;
  }
  get longLeasesUntilMs(): number {
    return this.#header.longLeasesUntilMs;
  }
  get longestLeaseMs(): number {
    return this.#header.longestLeaseMs;
  }
  get hashAt(): { readonly index: number; readonly hash: string } {
    return this.#header.hashAt;
  }

  /** The size of all rows in MessagePack. A snapshot has at most this size. */
  get bytes(): number {
    const tables = this.#brokers.bytes + this.#resources.bytes + this.#assignments.bytes;
    const staged = this.imports.bytes + this.layoutParts.bytes;
    const header = HEADER_BYTES + this.stops.length * STOP_BYTES + strandedOf(this).length * STRANDED_BYTES;
    return header + tables + this.sessions.bytes + staged + this.tokenTable.bytes + this.history.bytes;
  }

  /** The move slots in use. Moves of resources with their own pace take none. */
  get slots(): MoveSlots {
    if (this.#slots !== null) return this.#slots;
    const slots = new MoveSlots();
    for (const { shard, move } of this.#moving.values())
      if (move !== null && this.#takesSlots(shard)) slots.add(move);
    return (this.#slots = slots);
  }

  /** Number of shards that are not placed yet. */
  get unplacedShards(): number {
    return this.#shardCount - this.assignments.size;
  }

  get stagedImports(): readonly StagedImport[] {
    return this.imports.list();
  }

  get stateHash(): string {
    const { hashAt: _derived, ...header } = canonicalHeader(this.#header);
    return this.#hash.digest(hashRow('header', header));
  }

  /** Number of shards of all resources, placed or not. */
  get shardCount(): number {
    return this.#shardCount;
  }

  /** Returns the shards with a copy on this broker, including staged and joining ones, in no order. */
  readonly shardsOn = (broker: string): Iterable<string> => this.#copies.shardsOn(broker);

  /** The state as readers see it: without the entry that `freeze` was called for. */
  get readerView(): StateView {
    return this.#frozen?.view ?? this;
  }

  get isFrozen(): boolean {
    return this.#frozen !== null;
  }

  /** Call this before `begin` if the entry is applied in several slices. Readers see none of it until its `end`. */
  freeze(): void {
    const { incarnationFloor: _internal, ...counters } = this.#header;
    const moving = new PreviousRows(this.#moving);
    const view: StateView = {
      ...counters,
      stateHash: this.stateHash,
      bytes: this.bytes,
      stagedImports: this.stagedImports,
      tokens: this.tokens,
      history: this.history,
      brokers: this.#brokers.freeze(),
      resources: this.#resources.freeze(),
      keysById: this.#ids.freeze(),
      assignments: this.#assignments.freeze(),
      copies: this.#copies.freeze(),
      shardsOn: (broker) =>
        [...this.#copies.shardsSinceFreeze(broker)].filter((shard) =>
          view.assignments.get(shard)?.replicas.includes(broker),
        ),
      moving,
    };
    this.#frozen = { view, moving };
  }

  /** Starts to apply the entry at `index`, which must be the next one. Cluster time never goes back. */
  begin(index: number, timeMs: number): void {
    if (index !== this.appliedIndex + 1) {
      throw new Error(`entry ${index} cannot be applied after entry ${this.appliedIndex}`);
    }
    this.#header.appliedIndex = index;
    if (timeMs > this.timeMs) this.#header.timeMs = timeMs;
    this.imports.expire(this.timeMs);
  }

  /** What the entry being applied has changed so far. */
  get changes(): readonly Change[] {
    return this.#changes;
  }

  /** Ends the entry. Returns its changes, or `null` if readers see none. */
  end(): ChangeSet | null {
    const changes = this.#changes;
    this.#changes = [];
    this.#release();
    const index = this.appliedIndex;
    if (index % HASH_INTERVAL === 0) this.#header.hashAt = { index, hash: this.stateHash };
    return this.revision === index ? { revision: index, changes } : null;
  }

  /** Makes the entry a revision even if it changes no row, so that it can add to the history. */
  markRevision(): void {
    this.#header.revision = this.appliedIndex;
  }

  putBroker(broker: Omit<BrokerRow, 'revision'>): void {
    const row = this.#withRevision(broker);
    const previous = this.#brokers.put(row.id, row);
    this.#changed({ kind: 'broker', broker: row, previous });
  }

  deleteBroker(id: string): void {
    const row = this.#brokers.delete(id);
    if (row === undefined) return;
    this.#header.incarnationFloor = Math.max(this.#header.incarnationFloor, row.incarnation);
    this.#changed({ kind: 'brokerRemoved', id });
  }

  /**
   * Writes a resource's row.
   * @param replaces The row under the old name, if this is a rename.
   */
  putResource(resource: Omit<ResourceRow, 'revision'>, replaces?: ResourceRow): void {
    const row = this.#withRevision(resource);
    if (replaces !== undefined) this.deleteResource(resourceKey(replaces), resourceKey(row));
    const previous = this.#resources.put(resourceKey(row), row);
    this.#slots = null;
    this.#ids.add(row);
    this.#shardCount += row.shards - (previous?.shards ?? 0);
    this.#changed({ kind: 'resource', resource: row, previous: replaces ?? previous });
  }

  deleteResource(key: string, renamedTo?: string): void {
    const row = this.#resources.delete(key);
    if (row === undefined) return;
    this.#slots = null;
    this.#shardCount -= row.shards;
    this.#ids.delete(row);
    this.#changed({ kind: 'resourceRemoved', resource: key, ...(renamedTo && { renamedTo }) });
  }

  /**
   * Writes a shard's row.
   * @param replaces The row under the old key, if this is a rename.
   */
  putAssignment(assignment: Omit<AssignmentRow, 'revision'>, replaces?: AssignmentRow): void {
    const row = storedAssignment(assignment, this.appliedIndex);
    const id = this.keysById.size > 0 ? this.resources.get(splitShard(row.shard).resource)?.id : undefined;
    if (id !== undefined) row.resourceId = id;
    if (replaces !== undefined) this.deleteAssignment(replaces.shard, row.shard);
    const previous = this.#assignments.put(row.shard, row) ?? null;
    this.#tally(row, previous);
    if (row.generation > this.maxGeneration) this.#header.maxGeneration = row.generation;
    this.#changed({ kind: 'assignment', assignment: row, previous: replaces ?? previous });
  }

  deleteAssignment(shard: string, renamedTo?: string): void {
    const previous = this.#assignments.delete(shard);
    if (previous === undefined) return;
    this.#tally(null, previous);
    this.#changed({ kind: 'removed', shard, previous, ...(renamedTo && { renamedTo }) });
  }

  /** Sets the policy. With `keepsLayout`, the change does not ask for a new layout. */
  setPolicy(policy: Policy, { keepsLayout = false } = {}): void {
    this.#changed({ kind: 'policy', policy, previous: this.policy }, keepsLayout);
    this.#header.policy = policy;
    this.#header.policyRevision = this.appliedIndex;
  }

  setLayout(layout: LayoutHeader): void {
    this.#header.layout = layout;
    this.#changed({ kind: 'layout', layout });
  }

  setStops(stops: readonly Stop[], because: readonly Cause[] = []): void {
    if (stops !== this.stops) this.#changed({ kind: 'stops', stops, previous: this.stops, because });
    this.#header.stops = stops;
  }

  /**
   * Records an event that asks for a new layout, and does nothing for `null`. The event's serial is the index
   * of the entry.
   */
  noteEvent(cause: Cause | null): void {
    if (cause === null) return;
    this.#header.events = withEvent(this.events, { serial: this.appliedIndex, atMs: this.timeMs, cause });
    this.setStops(stopsAfter(this.stops, cause), [cause]);
  }

  /**
   * Forgets the events up to a serial, which a layout has answered. Later ones arrived while that layout was
   * being made, and stay.
   */
  answerEvents(upTo: number): void {
    this.#header.events = this.events.filter(({ serial }) => serial > upTo);
  }

  dropLayoutParts(): void {
    for (const part of this.layoutParts.rows.keys()) this.layoutParts.delete(part);
  }

  setClusterVersion(version: number): void {
    this.#header.clusterVersion = version;
    this.#slots = null;
  }

  allowLongLeases(untilMs: number): void {
    this.#header.longLeasesUntilMs = Math.max(this.longLeasesUntilMs, untilMs);
  }

  setLongestLease(ms: number): void {
    this.#header.longestLeaseMs = ms;
  }

  /** Raises the highest generation, above which new shards begin. */
  raiseMaxGeneration(generation: number): void {
    this.#header.maxGeneration = Math.max(this.maxGeneration, generation);
  }

  noteOrigin(known: Origin): void {
    this.#header.origin = { ...this.origin, ...known };
  }

  setStranded(stranded: readonly StrandedStore[]): void {
    const { stranded: _before, ...origin } = this.origin;
    this.#header.origin = stranded.length === 0 ? origin : { ...origin, stranded };
  }

  noteRegistration(timeMs: number): void {
    if (this.firstRegisteredAtMs === null) this.#header.firstRegisteredAtMs = timeMs;
  }

  /** This method and the next three load a snapshot into an empty state. They keep the revisions of the rows. */
  loadHeader(header: Header): void {
    Object.assign(this.#header, header);
  }

  loadBroker(row: BrokerRow): void {
    this.#brokers.put(row.id, row);
  }

  loadResource(row: ResourceRow): void {
    this.#resources.put(resourceKey(row), row);
    this.#shardCount += row.shards;
    this.#ids.add(row);
  }

  loadAssignments(rows: readonly AssignmentRow[], sumOfHashes: RowHash): void {
    this.#assignments.load(rows, sumOfHashes);
    for (const row of rows) this.#tally(row, null);
  }

  #withRevision<Row extends object>(row: Row): Row & { revision: number } {
    return { ...row, revision: this.appliedIndex };
  }

  #release(): void {
    if (this.#frozen === null) return;
    this.#frozen = null;
    this.#brokers.release();
    this.#copies.release();
    this.#resources.release();
    this.#ids.release();
    this.#assignments.release();
  }

  #changed(change: Change, keepsLayout = false): void {
    if (!keepsLayout) this.noteEvent(findLayoutEvent(change));
    this.#changes.push(change);
    this.markRevision();
  }

  /** Updates the counts and indexes for a row and the one that it replaces. */
  #tally(row: AssignmentRow | null, previous: AssignmentRow | null): void {
    const shard = (row ?? previous)?.shard ?? '';
    const now = row?.replicas ?? NO_REPLICAS;
    const before = previous?.replicas ?? NO_REPLICAS;
    for (const broker of before) if (!now.includes(broker)) this.#copies.remove(broker, shard);
    for (const broker of now) if (!before.includes(broker)) this.#copies.add(broker, shard);
    this.#tallyMove(shard, row, previous);
    if (row?.aim !== undefined) this.aimed.set(shard, row);
    else if (previous?.aim !== undefined) this.aimed.delete(shard);
  }

  #takesSlots(shard: string): boolean {
    return !hasOwnPace(this.resources.get(splitShard(shard).resource), this);
  }

  #tallyMove(shard: string, row: AssignmentRow | null, previous: AssignmentRow | null): void {
    const move = row?.move ?? null;
    const ended = previous?.move ?? null;
    if (move === null && ended === null) return;
    this.#frozen?.moving.keep(shard, this.#moving.get(shard));
    const slots = this.#takesSlots(shard) ? this.#slots : null;
    if (ended !== null) slots?.remove(ended);
    if (move === null || row === null) this.#moving.delete(shard);
    else {
      slots?.add(move);
      this.#moving.set(shard, row);
    }
  }
}
