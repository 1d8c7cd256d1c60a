import {
  hashText,
  lostAtMs,
  scoreOf,
  type Assignment,
  type LayoutHeader,
  type Move,
  type PlacementSnapshot,
  type Reports,
} from '../../model/index.ts';
import { BrokerTable, RANK } from './brokers.ts';
import { Failures } from './failures.ts';
import { NONE, Sets } from './sets.ts';
import { Shards } from './shards.ts';

/** The layout leaves the shard alone, and it counts for nobody: no broker can lead it now. */
export const IDLE = 0;
/** Its leader serves. */
export const LED = 1;
/** One of its `successors` will lead it. */
export const LEADERLESS = 2;
/** It has no data, so any broker may lead it. */
export const EMPTY = 3;

/** The reports that affect a layout. */
export type LateReports = Pick<Reports, 'unheard' | 'unconfirmed' | 'late'>;

/** The parts of a shard that a layout counts, but does not move. */
export interface Pin {
  /** The leader must be live. */
  readonly leader: boolean;
  /** The copies on live brokers. The shard still gets those that it lacks. */
  readonly copies: boolean;
}

/** What a layout may not change. */
export interface LayoutLocks {
  /** Whether a leadership may only stay, or go where its aim says. */
  readonly keepsLeaders?: boolean;
  /** By shard key. Only plans for other systems have pins. */
  readonly pins?: ReadonlyMap<string, Pin>;
  /** Whether the policy `zone` allows no more copies in a zone than an even spread needs. Only plans for Kafka ask for that. */
  readonly evenZones?: boolean;
  /** Whether to leave out the searches that only a small cluster has time for. So brute force can check what large clusters run. */
  readonly asLarge?: boolean;
}

/**
 * The start of a layout: a snapshot in indices, with its moves in flight counted as finished. A rule never writes to the
 * input that it is given. If it changes the start, it returns another input, made by `with` or `draft`.
 */
export class LayoutInput {
  readonly snapshot: PlacementSnapshot;
  readonly brokers: BrokerTable;
  readonly shards: Shards;
  /** By resource. */
  readonly pools: readonly BrokerTable[];
  readonly failures: Failures;
  /** By shard: IDLE, LED, LEADERLESS or EMPTY. */
  readonly state: Uint8Array;
  /** By shard; NONE unless it is LED. */
  readonly leader: Int32Array;
  readonly copies: Sets;
  /** By position of `copies`: 1 if the copy is out of sync, and no move waits for it. */
  readonly behind: Uint8Array;
  /** By shard: 1 if it has a move in flight, a copy out of sync, a failure, a home or a pin. */
  readonly marked: Uint8Array;
  /** Positions of `copies` that are out of sync in a set above its factor. They go first, whatever balance says. */
  readonly stale = new Set<number>();
  /** By shard: its move in flight, if that can finish. */
  readonly moves = new Map<number, Move>();
  /** By LEADERLESS shard: the brokers that may take over at once. */
  readonly successors = new Map<number, readonly number[]>();
  /** By shard: its `home`, the broker that is to get its leadership back. */
  readonly preferredLeaders = new Map<number, number>();
  /** New shards that fit only after other copies have moved. The layout makes capacity free, and the next places them. */
  readonly reserved: ReadonlySet<number> = new Set();
  /** By broker: 1 if it serves and was heard within its lease. */
  readonly heard: Uint8Array;
  /** By broker: 1 if it registered less than `moveStallMs` ago and still has copies out of sync. */
  readonly catchingUp: Uint8Array;
  /** By broker: 1 if it is away with copies that are not replaced yet, because it may come back. */
  readonly awaited: Uint8Array;
  /** By broker: the copies that its cap allows right now, before any leaves. */
  readonly free: Int32Array;
  /** Brokers that are full but hold no more than their share of any resource, so no copy would leave them by itself. */
  readonly fullAtShare: ReadonlySet<number> = new Set();
  /** Whether a leadership may only stay, or go where its aim says. */
  readonly keepsLeaders: boolean;
  readonly evenZones: boolean;
  readonly asLarge: boolean;
  /** By shard. Empty if no shard has a pin. */
  readonly pins: readonly (Pin | undefined)[];
  /** When time alone outdates this input, cluster time in ms. */
  expiresAtMs = Infinity;
  /** The brokers whose leaderships are away for a time. `rules/absence.ts` decides this and the next. */
  readonly absent: readonly number[] = [];
  readonly skipBalancingCopies: LayoutHeader['sparesCopies'];
  private readonly shardHash: Int32Array;

  constructor(
    snapshot: PlacementSnapshot,
    { unheard, unconfirmed, late }: LateReports = { unheard: new Set(), unconfirmed: new Map() },
    { keepsLeaders = false, pins, asLarge = false, evenZones = false }: LayoutLocks = {},
  ) {
    this.snapshot = snapshot;
    this.keepsLeaders = keepsLeaders;
    this.evenZones = evenZones;
    this.asLarge = asLarge;
    const brokers = (this.brokers = new BrokerTable(snapshot.brokers, null, { late, nowMs: snapshot.nowMs }));
    const shards = (this.shards = new Shards(snapshot));
    this.pins = pins?.size ? shards.rows.map((row) => row && pins.get(row.shard)) : [];
    this.pools = Array.from(shards.resources, (resource) => brokers.poolOf(resource, snapshot.policy));
    this.copies = spaceFor(shards);
    this.marked = new Uint8Array(shards.count);
    this.behind = new Uint8Array(this.copies.broker.length);
    this.state = new Uint8Array(shards.count);
    this.leader = new Int32Array(shards.count).fill(NONE);
    this.shardHash = new Int32Array(shards.count);
    this.heard = brokers.serving.map((serves, b) => Number(serves === 1 && !unheard.has(brokers.id(b))));
    this.catchingUp = new Uint8Array(this.heard.length);
    this.free = brokers.cap.slice();
    this.failures = new Failures(brokers, snapshot.nowMs);
    this.#readRows(unconfirmed);
    this.free = this.free.map((free) => Math.max(0, free));
    this.#expireAt(this.failures.untilMs);
    for (const { deploy } of this.pools) this.#expireAt(deploy?.endsAtMs ?? Infinity);
    if (keepsLeaders) this.#expireAt(snapshot.layout?.expiresAtMs ?? Infinity);
    this.awaited = Uint8Array.from(this.copies.tally(brokers.counts()), (count, b) => {
      const dueMs =
        count > 0 && brokers.serving[b] === 0 ? lostAtMs(brokers.rows[b]!, snapshot.policy) : -Infinity;
      if (dueMs > snapshot.nowMs) this.#expireAt(dueMs);
      return Number(dueMs > snapshot.nowMs);
    });
  }

  /** Returns an input that differs in the given fields, and shares the others. */
  with(changes: Partial<LayoutInput>): LayoutInput {
    // Assigning this many fields to an empty object would make it a slow dictionary in V8.
    const copy = Object.create(LayoutInput.prototype, Object.getOwnPropertyDescriptors(this)) as LayoutInput;
    return Object.assign(copy, changes);
  }

  /** Returns an input with its own `state`, `copies`, `successors` and `free`, for the caller to fill in. */
  draft(): LayoutInput {
    const { state, copies, successors, free } = this;
    return this.with({
      state: state.slice(),
      copies: copies.clone(),
      successors: new Map(successors),
      free: free.slice(),
    });
  }

  pool(s: number): BrokerTable {
    return this.pools[this.shards.resourceOf[s]!]!;
  }

  /** The leader of a shard, or a successor, all of which have one rank; else NONE. */
  incumbent(s: number): number {
    return this.state[s] === LEADERLESS ? this.successors.get(s)![0]! : this.leader[s]!;
  }

  /** By shard: the leader that the standing layout wants, or else the one that it has. */
  aimedLeaders(): Int32Array {
    return this.leader.map((b, s) => {
      const aim = this.shards.rows[s]?.aim;
      return aim === undefined ? b : (this.brokers.find(aim.leader) ?? b);
    });
  }

  /** Whether a late broker gets no copy of the shard, because enough better ones have one or can take one. */
  passesOver(s: number, b: number): boolean {
    if (this.brokers.late[b] === 0) return false;
    const { liveList, late, takes } = this.pool(s);
    let lacking = this.shards.resource(s).replicationFactor;
    for (const other of liveList) {
      if (late[other]! >= late[b]!) continue;
      const hasRoom = takes[other] === 1 && this.free[other]! >= this.shards.count;
      if (hasRoom || this.copies.has(s, other)) lacking--;
      if (lacking === 0) return true;
    }
    return false;
  }

  /** The closed brokers that keep a copy of the shard. */
  closedCopies(s: number): readonly number[] {
    const { closed } = this.pool(s);
    return closed.length === 0
      ? closed
      : closed.filter((b) => this.copies.has(s, b) && !this.stale.has(this.copies.positionOf(s, b)));
  }

  /** The copies that a shard can have: its replication factor, or fewer if there are fewer live brokers. */
  factor(r: number): number {
    return Math.min(this.shards.resources[r]!.replicationFactor, this.pools[r]!.liveList.length);
  }

  /** Whether the shard takes part but has no copy yet. */
  isNew(s: number): boolean {
    return this.state[s] === EMPTY && this.copies.size(s) === 0;
  }

  isPlacedNow(s: number): boolean {
    return this.isNew(s) && !this.reserved.has(s);
  }

  /** The rendezvous score of a shard on a broker, unsigned 32 bits. */
  score(s: number, b: number): number {
    return scoreOf((this.shardHash[s] ||= hashText(this.shards.key(s))), this.brokers.hash[b]!);
  }

  #expireAt(ms: number): void {
    this.expiresAtMs = Math.min(this.expiresAtMs, ms);
  }

  #readRows(unconfirmed: LateReports['unconfirmed']): void {
    const { rows } = this.shards;
    for (let s = 0; s < rows.length; s++) {
      const row = rows[s];
      if (row !== undefined)
        this.#read(s, row, unconfirmed.size > 0 ? unconfirmed.get(row.shard) : undefined);
    }
  }

  #read(s: number, row: Assignment, served: string | undefined): void {
    const { brokers } = this;
    const { replicas, inSync } = row;
    let isUsual = row.move === null && served === undefined && (row.home ?? row.failures) === undefined;
    for (let i = 0; isUsual && i < replicas.length; i++)
      isUsual = inSync[i] === replicas[i] || inSync.includes(replicas[i]!);
    this.marked[s] = Number(!isUsual || (this.pins.length > 0 && this.pins[s] !== undefined));
    const leader = brokers.indexOf(row.leader);
    if (!isUsual || brokers.serving[leader] === 0 || !inSync.includes(row.leader))
      return this.#readUnusual(s, row, served);
    for (let i = 0; i < replicas.length; i++) {
      const b = replicas[i] === row.leader ? leader : brokers.indexOf(replicas[i]!);
      this.free[b]!--;
      this.copies.add(s, b);
    }
    this.state[s] = LED;
    this.leader[s] = leader;
  }

  #readUnusual(s: number, row: Assignment, served: string | undefined): void {
    const { brokers } = this;
    const { durable, replicationFactor } = this.shards.resource(s);
    const leader = brokers.indexOf(row.leader);
    const serves = brokers.serving[leader] === 1 && row.inSync.includes(row.leader);
    // A leader that is late to confirm is replaced, unless this very process may still serve the shard.
    const replaced = !serves || (served !== undefined && served !== 'leader');
    const able = replaced && durable ? this.#ableToLead(s, row) : null;
    const isLed = serves && !able?.length;
    const move = row.move !== null && this.#finishes(s, row.move, isLed, able ?? []) ? row.move : null;
    const incomplete = row.move?.copied === true && !row.inSync.includes(row.move.to) ? row.move.to : null;
    const leaves = move === null ? incomplete : move.drops;
    for (const id of row.replicas) {
      const b = id === row.leader ? leader : brokers.indexOf(id);
      this.free[b]!--;
      if (id === leaves) continue;
      const position = this.copies.add(s, b);
      if (durable && !row.inSync.includes(id) && id !== move?.to) this.#noteBehind(position, b);
    }
    if (this.copies.size(s) > replicationFactor) this.#noteStale(s, replicationFactor);
    if (move !== null) this.moves.set(s, move);
    if (row.home !== undefined) this.preferredLeaders.set(s, brokers.indexOf(row.home));
    if (row.failures !== undefined) this.failures.add(s, row);
    if (isLed) {
      this.state[s] = LED;
      this.leader[s] = move?.role === 'leader' ? brokers.indexOf(move.to) : leader;
    } else if (able !== null && able.length > 0) {
      this.state[s] = LEADERLESS;
      this.successors.set(s, move === null ? able : this.#apartFrom(move, able));
    }
  }

  #noteStale(s: number, factor: number): void {
    const live = this.copies.of(s).filter((b) => this.pool(s).live[b] === 1);
    const { zone } = this.brokers;
    const crowding = (b: number): number => live.filter((other) => zone[other] === zone[b]).length;
    const behind = live
      .toSorted((a, b) => crowding(b) - crowding(a))
      .map((b) => this.copies.positionOf(s, b))
      .filter((position) => this.behind[position] === 1);
    for (const position of behind.slice(0, Math.max(0, live.length - factor))) this.stale.add(position);
  }

  #noteBehind(position: number, b: number): void {
    const { registeredAtMs } = this.brokers.rows[b]!;
    const untilMs = registeredAtMs + this.snapshot.policy.moveStallMs;
    this.behind[position] = 1;
    // 0 means that a cluster file gives no time.
    if (this.brokers.live[b] === 0 || registeredAtMs === 0 || untilMs <= this.snapshot.nowMs) return;
    this.catchingUp[b] = 1;
    this.#expireAt(untilMs);
  }

  /** The in-sync copies that may be promoted: those of the lowest rank. */
  #ableToLead(s: number, { inSync, leader, move }: Assignment): number[] {
    const others = inSync.filter((id) => id !== leader).map((id) => this.brokers.indexOf(id));
    const heard = others.filter((b) => this.heard[b] === 1);
    const live = heard.filter((b) => this.brokers.live[b] === 1);
    // The lost leader may have drained already. Then the walk cuts over, and the layout must agree.
    const fenced = live.filter((b) => move?.step === 'fenced' && this.brokers.id(b) === move.to);
    return fenced.length > 0 ? fenced : this.pool(s).best(heard);
  }

  #finishes(s: number, move: Move, isLed: boolean, able: readonly number[]): boolean {
    const brokers = this.pool(s);
    const to = brokers.indexOf(move.to);
    if (brokers.live[to] === 0) return false;
    if (move.role === 'leader') return isLed && (move.step === 'fenced' || brokers.rank[to] !== RANK.barred);
    const isBack = move.reason === 'restore' && brokers.live[brokers.find(move.from ?? '') ?? NONE] === 1;
    return !isBack && (isLed || this.#apartFrom(move, able).length > 0);
  }

  #apartFrom({ from, to, drops }: Move, brokers: readonly number[]): number[] {
    return brokers.filter((b) => ![from, to, drops].includes(this.brokers.id(b)));
  }
}

function spaceFor({ count, resources, first: firstShard, rows }: Shards): Sets {
  const first = new Int32Array(count + 1);
  for (let r = 0; r < resources.length; r++) {
    const { replicationFactor } = resources[r]!;
    for (let s = firstShard[r]!; s < firstShard[r + 1]!; s++)
      first[s + 1] = first[s]! + Math.max(rows[s]?.replicas.length ?? 0, replicationFactor);
  }
  return new Sets(first);
}
