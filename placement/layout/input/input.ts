import {
  hasFailed,
  hashText,
  lostAtMs,
  preferLoaded,
  scoreOf,
  successorsOf,
  type Assignment,
  type LayoutHeader,
  type Move,
  type PlacementSnapshot,
  type Reports,
} from '../../model/index.ts';
import { Effort } from '../effort.ts';
import { BrokerTable, RANK } from './brokers.ts';
import { Failures } from './failures.ts';
import { NONE, Sets } from './sets.ts';
import { Shards } from './shards.ts';

/**
 * The state of a shard that no broker can lead now. The layout leaves the shard alone, and counts it towards
 * no broker's share.
 */
export const IDLE = 0;
/** The state of a shard whose leader serves. */
export const LED = 1;
/** The state of a shard that has lost its leader. One of the shard's `successors` will take over. */
export const LEADERLESS = 2;
/** The state of a shard without data, which any broker may lead. */
export const EMPTY = 3;

/** The reports that affect a layout. */
export type LateReports = Pick<Reports, 'unheard' | 'unconfirmed' | 'late' | 'loading'>;

/** Pins the leader or the copies of a shard: a layout counts a pinned part, but does not move it. */
export interface Pin {
  /** Whether the leadership stays where it is. The leader must be live. */
  readonly leader: boolean;
  /**
   * Whether the copies on live brokers stay where they are. The shard still gets the copies that it lacks.
   */
  readonly copies: boolean;
}

/** What a layout may not change. */
export interface LayoutLocks {
  /** If true, each leadership stays where it is, or goes where the shard's aim says. */
  readonly keepsLeaders?: boolean;
  /** The pins, by shard key. Only plans for other systems, such as Kafka, have pins. */
  readonly pins?: ReadonlyMap<string, Pin>;
  /** Whether the policy `zone` allows no more copies in a zone than an even spread needs. Only plans for Kafka ask for that. */
  readonly evenZones?: boolean;
  /**
   * Leaves out the searches that only a small cluster has time for. Tests set this, so that brute force can
   * check the code that large clusters run.
   */
  readonly asLarge?: boolean;
  /** The steps after which the search for leaders and copies is cut off. By default they grow with the cluster. */
  readonly mostSteps?: number;
}

/**
 * The starting point of a layout: a snapshot with indices in place of names, in which the moves in flight
 * count as finished.
 *
 * A rule never writes to the input that it is given. A rule that changes the starting point returns another
 * input, made by `with` or `draft`.
 */
export class LayoutInput {
  readonly snapshot: PlacementSnapshot;
  readonly brokers: BrokerTable;
  readonly shards: Shards;
  /** The pool of each resource. */
  readonly pools: readonly BrokerTable[];
  readonly failures: Failures;
  /** The state of each shard: IDLE, LED, LEADERLESS or EMPTY. */
  readonly state: Uint8Array;
  /** The leader of each shard, or NONE unless the shard is LED. */
  readonly leader: Int32Array;
  readonly copies: Sets;
  /** For each position of `copies`, 1 if that copy is out of sync and is not the destination of a move. */
  readonly behind: Uint8Array;
  /**
   * For each shard, 1 if the shard needs individual attention: it has a move in flight, a copy out of sync, a
   * failure, a home or a pin.
   */
  readonly marked: Uint8Array;
  /**
   * The positions of the copies that are out of sync while their shard has too many copies. These copies are
   * dropped first, whatever balance says.
   */
  readonly stale = new Set<number>();
  /** The move in flight of each shard, if that move can still finish. */
  readonly moves = new Map<number, Move>();
  /** For each LEADERLESS shard, the brokers that may take over at once. */
  readonly successors = new Map<number, readonly number[]>();
  /** For each shard that has a `home`, that broker, which is to get the leadership back. */
  readonly preferredLeaders = new Map<number, number>();
  /**
   * The new shards that fit only after other copies have moved. This layout frees the capacity, and the next
   * layout places the shards.
   */
  readonly reserved: ReadonlySet<number> = new Set();
  /** For each broker, 1 if the broker serves and was heard within its lease. */
  readonly heard: Uint8Array;
  /**
   * For each broker, 1 if the broker registered less than `moveStallMs` ago and still has copies out of sync.
   */
  readonly catchingUp: Uint8Array;
  /** For each broker, 1 if the broker is away but may come back, so that its copies are not replaced yet. */
  readonly awaited: Uint8Array;
  /** For each broker, how many more copies its cap allows right now, before any copy leaves. */
  readonly free: Int32Array;
  /**
   * The brokers that are at their cap without exceeding their share of any resource. Balance alone would
   * never take a copy off such a broker.
   */
  readonly fullAtShare: ReadonlySet<number> = new Set();
  /** If true, each leadership stays where it is, or goes where the shard's aim says. */
  readonly keepsLeaders: boolean;
  readonly evenZones: boolean;
  readonly asLarge: boolean;
  /** The pin of each shard. The list is empty if no shard has a pin. */
  readonly pins: readonly (Pin | undefined)[];
  /** The cluster time (ms) at which this input becomes outdated even if no row changes. */
  expiresAtMs = Infinity;
  /**
   * The brokers that have given their leaderships away for a while. `rules/absence.ts` sets this field and
   * `skipBalancingCopies`.
   */
  readonly absent: readonly number[] = [];
  readonly skipBalancingCopies: LayoutHeader['sparesCopies'];
  /** The steps that this layout has taken. All inputs that are made from this one share it. */
  readonly effort: Effort;
  private readonly shardHash: Int32Array;
  private readonly loading: LateReports['loading'];

  constructor(
    snapshot: PlacementSnapshot,
    { unheard, unconfirmed, late, loading }: LateReports = { unheard: new Set(), unconfirmed: new Map() },
    { keepsLeaders = false, pins, asLarge = false, evenZones = false, mostSteps }: LayoutLocks = {},
  ) {
    this.snapshot = snapshot;
    this.loading = loading;
    this.keepsLeaders = keepsLeaders;
    this.evenZones = evenZones;
    this.asLarge = asLarge;
    const brokers = (this.brokers = new BrokerTable(snapshot.brokers, null, { late, nowMs: snapshot.nowMs }));
    const shards = (this.shards = new Shards(snapshot));
    this.pins = pins?.size ? shards.rows.map((row) => row && pins.get(row.shard)) : [];
    this.pools = Array.from(shards.resources, (resource) => brokers.poolOf(resource, snapshot.policy));
    this.copies = spaceFor(shards);
    this.effort = new Effort(this.copies.broker.length, mostSteps);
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

  /**
   * Returns the shard's leader. For a LEADERLESS shard it returns the first successor, which has the same
   * rank as the other successors. Otherwise it returns NONE.
   */
  incumbent(s: number): number {
    return this.state[s] === LEADERLESS ? this.successors.get(s)![0]! : this.leader[s]!;
  }

  /**
   * Returns, for each shard, the leader that the current layout aims at, or the current leader if the shard
   * has no aim.
   */
  aimedLeaders(): Int32Array {
    return this.leader.map((b, s) => {
      const aim = this.shards.rows[s]?.aim;
      return aim === undefined ? b : (this.brokers.find(aim.leader) ?? b);
    });
  }

  /**
   * Whether the broker is late and should get no copy of the shard, because enough better brokers have a copy
   * or can take one.
   */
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

  /** Returns the closed brokers that have a copy of the shard. Those copies stay where they are. */
  closedCopies(s: number): readonly number[] {
    const { closed } = this.pool(s);
    return closed.length === 0
      ? closed
      : closed.filter((b) => this.copies.has(s, b) && !this.stale.has(this.copies.positionOf(s, b)));
  }

  /**
   * Returns how many copies a shard of the resource can have: the replication factor, or the number of live
   * brokers if that is lower.
   */
  factor(r: number): number {
    return Math.min(this.shards.resources[r]!.replicationFactor, this.pools[r]!.liveList.length);
  }

  /** Whether the shard takes part in the layout, but has no copy yet. */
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
    const { durable } = this.shards.resource(s);
    const leader = brokers.indexOf(row.leader);
    const serves = brokers.serving[leader] === 1 && row.inSync.includes(row.leader);
    // A leader that is late to confirm is replaced, unless the same process may still serve the shard at an
    // earlier epoch.
    const isLate = served !== undefined && served !== 'leader';
    const successors = durable && (!serves || isLate) ? this.#ableToLead(s, row) : [];
    const keepsLeader = serves && successors.length === 0;
    // The layout starts from where the shard will be after its move in flight, unless that move cannot finish.
    const move = row.move !== null && this.#finishes(s, row.move, keepsLeader, successors) ? row.move : null;
    this.#readCopies(s, row, move);

    if (move !== null) this.moves.set(s, move);
    if (row.home !== undefined) this.preferredLeaders.set(s, brokers.indexOf(row.home));
    if (row.failures !== undefined) this.failures.add(s, row);
    if (keepsLeader) {
      this.state[s] = LED;
      this.leader[s] = move?.role === 'leader' ? brokers.indexOf(move.to) : leader;
    } else if (successors.length > 0) {
      this.state[s] = LEADERLESS;
      this.successors.set(s, move === null ? successors : this.#apartFrom(move, successors));
    }
  }

  /**
   * Records the copies that an unusual shard has once its move has ended. A copy that is about to leave still
   * takes a place on its broker.
   *
   * @param move - the move in flight, or `null` if there is none or it cannot finish
   */
  #readCopies(s: number, row: Assignment, move: Assignment['move']): void {
    const { durable, replicationFactor } = this.shards.resource(s);
    // A move that cannot finish takes its incomplete copy with it.
    const incomplete = row.move?.copied === true && !row.inSync.includes(row.move.to) ? row.move.to : null;
    const leaving = move === null ? incomplete : move.drops;
    for (const id of row.replicas) {
      const b = this.brokers.indexOf(id);
      this.free[b]!--;
      if (id === leaving) continue;
      const position = this.copies.add(s, b);
      if (durable && !row.inSync.includes(id) && id !== move?.to) this.#noteBehind(position, b);
    }
    if (this.copies.size(s) > replicationFactor) this.#noteStale(s, replicationFactor);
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
    // A registration time of 0 means that the cluster file gives no time.
    if (this.brokers.live[b] === 0 || registeredAtMs === 0 || untilMs <= this.snapshot.nowMs) return;
    this.catchingUp[b] = 1;
    this.#expireAt(untilMs);
  }

  /**
   * Returns the brokers that may be promoted: among the heard brokers with a complete copy, those of the
   * lowest rank. A failed copy is never among them, and one that loads only if all do.
   */
  #ableToLead(s: number, row: Assignment): number[] {
    const { move } = row;
    const serves = (id: string): boolean => this.brokers.serving[this.brokers.indexOf(id)] === 1;
    const able = successorsOf(row, serves).filter((id) => this.heard[this.brokers.indexOf(id)] === 1);
    const heard = able.map((id) => this.brokers.indexOf(id));
    const live = heard.filter((b) => this.brokers.live[b] === 1);
    // The lost leader of a fenced shard may have drained already. The walk then cuts over to the move's
    // destination, so the layout must choose the same broker.
    const fenced = live.filter((b) => move?.step === 'fenced' && this.brokers.id(b) === move.to);
    if (fenced.length > 0) return fenced;
    return this.pool(s).best(
      preferLoaded(able, this.loading?.get(row.shard)).map((id) => this.brokers.indexOf(id)),
    );
  }

  #finishes(s: number, move: Move, isLed: boolean, able: readonly number[]): boolean {
    const brokers = this.pool(s);
    const to = brokers.indexOf(move.to);
    if (brokers.live[to] === 0) return false;
    if (move.role === 'leader') return isLed && (move.step === 'fenced' || brokers.rank[to]! < RANK.barred);
    const from = move.from ?? '';
    const isBack =
      move.reason === 'restore' &&
      brokers.live[brokers.find(from) ?? NONE] === 1 &&
      !hasFailed(this.shards.rows[s]!, from);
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
