import {
  afterEndedModes,
  brokerEvent,
  BY_HAND,
  changeAfterConfirmation,
  changeAfterSync,
  rowAfterChange,
  clusterFile,
  compareShards,
  inSyncEvent,
  isServing,
  layoutToExport,
  MoveSlots,
  refusalOf,
  resourceKey,
  stepEvent,
  stopsAfter,
  stopsAfterLayout,
  stopsAt,
  withAim,
  withEvent,
  withHome,
  withLapses,
  withoutLapses,
  writeStep,
  type Assignment,
  type Broker,
  type Cause,
  type ClusterFile,
  type DecidedLayout,
  type LayoutHeader,
  type Move,
  type PlacementSnapshot,
  type Policy,
  type Reports,
  type Resource,
  type RowChange,
  type ShardReport,
  type Step,
  type Stop,
} from '../model/index.ts';
import { Cluster } from '../walk/index.ts';

/**
 * The time at which a simulated cluster's first broker counts as having registered. A cluster file lacks that
 * time, so it is set before any settle window.
 */
const LONG_AGO_MS = -(2 ** 42);

/** A finished move, as `simulate` prints it. */
export interface WhatIfMove {
  readonly shard: string;
  readonly role: Move['role'];
  readonly from: string | null;
  readonly to: string;
  readonly reason: Move['reason'];
  /**
   * Whether the move copied data, because the destination had no in-sync copy when the simulator first saw
   * the move.
   */
  readonly copied: boolean;
}

/**
 * A cluster on a virtual clock. Its brokers react at once: a new leader confirms immediately, a new copy is
 * in sync two passes later, and a fenced leader has drained by the next pass.
 */
export class WhatIfCluster extends Cluster {
  readonly #slots = new MoveSlots();
  /** The move that `#slots` counts for each shard. */
  readonly #slotted = new Map<string, Move>();
  /** The pass in which each new copy will come into sync, by shard and then by broker. */
  readonly #arrivals = new Map<string, Map<string, number>>();
  /** Shards whose move in flight copies data. */
  readonly #copying = new Set<string>();
  #maxGeneration = 0;
  /** Cluster time, ms. Starts at the file's export time. */
  nowMs: number;
  readonly #timeMs: number | undefined;
  #events = 0;
  /** Passes begun so far. */
  pass = 0;
  observer: WhatIfObserver | undefined;

  constructor(file: Omit<ClusterFile, 'version'>) {
    super();
    const firstRegisteredAtMs = file.brokers.length > 0 ? LONG_AGO_MS : null;
    this.facts = { policy: file.policy, firstRegisteredAtMs, layout: file.layout ?? null, events: [] };
    this.stops = file.stops ?? [];
    this.#timeMs = file.timeMs;
    this.nowMs = file.timeMs ?? 0;
    for (const broker of file.brokers) {
      const silent = broker.lifecycle === 'down' || broker.lifecycle === 'left';
      this.setBroker(broker.id, silent ? { ...broker, downSinceMs: broker.downSinceMs ?? 0 } : broker);
    }
    for (const resource of file.resources) this.setResource(resourceKey(resource), resource);
    for (const row of file.assignments) {
      this.put(row);
      if (row.move !== null) this.#noteMove(row, row.move);
      this.#confirm(row.shard);
    }
  }

  /** Virtual time since the start, ms. */
  get virtualMs(): number {
    return this.nowMs - (this.#timeMs ?? 0);
  }

  get stops(): readonly Stop[] {
    return this.facts.stops ?? [];
  }

  set stops(stops: readonly Stop[]) {
    this.facts = { ...this.facts, stops };
  }

  tell(change: WhatIfChange): void {
    this.observer?.(change, this.nowMs);
  }

  /** Replaces the pauses and cancellations, and tells the observer if they have changed. */
  putStops(stops: readonly Stop[], because: readonly Cause[] = []): void {
    if (stops !== this.stops) this.tell({ kind: 'stops', stops, previous: this.stops, because });
    this.stops = stops;
  }

  /** Notes an event for the next layout. `null` is ignored. */
  note(cause: Cause | null): void {
    if (cause === null) return;
    const events = withEvent(this.facts.events, { serial: ++this.#events, atMs: this.nowMs, cause });
    this.facts = { ...this.facts, events };
    this.putStops(stopsAfter(this.stops, cause), [cause]);
  }

  putBroker(broker: Broker): void {
    this.tell({ kind: 'broker', broker, previous: this.brokers.get(broker.id) });
    this.note(brokerEvent(this.brokers.get(broker.id), broker));
    this.setBroker(broker.id, broker);
    this.facts = { ...this.facts, firstRegisteredAtMs: this.facts.firstRegisteredAtMs ?? this.nowMs };
  }

  put(row: Assignment): void {
    this.#freeSlot(row.shard);
    this.setAssignment(row.shard, row);
    if (row.move !== null && !this.hasOwnPace(row.shard)) {
      this.#slots.add(row.move);
      this.#slotted.set(row.shard, row.move);
    }
    this.#maxGeneration = Math.max(this.#maxGeneration, row.generation);
  }

  /** Removes a shard whose resource was deleted. */
  forget(shard: string): void {
    this.#freeSlot(shard);
    this.setAssignment(shard, undefined);
    this.#arrivals.delete(shard);
    this.#copying.delete(shard);
  }

  /** Gives a shard another key after a rename. A move in flight continues. */
  rekey(from: string, to: string): void {
    const row = this.assignments.get(from);
    const arrivals = this.#arrivals.get(from);
    if (arrivals !== undefined) this.#arrivals.set(to, arrivals);
    if (this.#copying.has(from)) this.#copying.add(to);
    this.forget(from);
    if (row !== undefined) this.put({ ...row, shard: to });
  }

  #freeSlot(shard: string): void {
    const move = this.#slotted.get(shard);
    if (move) this.#slots.remove(move);
    this.#slotted.delete(shard);
  }

  /** Writes the planner's answer to events. */
  adopt({ header, aims, answers }: DecidedLayout): void {
    const isNew = header.id !== this.facts.layout?.id;
    const events = this.facts.events.filter(({ serial }) => serial > answers);
    this.facts = { ...this.facts, layout: header, events };
    if (!isNew) return;
    this.tell({ kind: 'layout', layout: header });
    this.putStops(stopsAfterLayout(this.stops, header.because), header.because);
    const byShard = new Map(aims.map(({ shard, home, ...aim }) => [shard, { aim, home }]));
    for (const row of this.assignments.values()) {
      const { aim, home } = byShard.get(row.shard) ?? { home: row.home };
      const next = withHome(withAim(row, aim), home);
      if (next !== row) this.put(next);
    }
  }

  /** Simulates a leader's report that exactly these copies are in sync. */
  report(row: Assignment, inSync: readonly string[]): void {
    this.tell({ kind: 'report', inSync, previous: row });
    this.note(inSyncEvent(row, inSync));
    this.change(row, changeAfterSync(row, new Set(inSync), this.nowMs));
  }

  /** Applies a change that a broker reports to a row. `null` changes nothing. */
  change(row: Assignment, change: RowChange | null, { opensEpoch } = { opensEpoch: false }): void {
    if (change !== null) this.put(this.#notingLapses(rowAfterChange(row, change, { opensEpoch }), row));
  }

  #notingLapses(next: Assignment, before: Assignment | undefined): Assignment {
    const { durable, minInSync } = this.resourceOf(next.shard);
    return durable && before !== undefined ? withLapses(next, before, minInSync) : next;
  }

  /** Every assignment that has a copy on the broker, in shard order. */
  rowsOn(broker: string): Assignment[] {
    return [...this.assignments.values()]
      .filter((row) => row.replicas.includes(broker))
      .sort((a, b) => compareShards(a.shard, b.shard));
  }

  serves(broker: string): boolean {
    return isServing(this.brokers.get(broker));
  }

  /** Schedules a copy to come into sync in the given pass, if its broker and its leader are up by then. */
  arriveAt(shard: string, broker: string, pass: number): void {
    const arrivals = this.#arrivals.get(shard) ?? new Map<string, number>();
    this.#arrivals.set(shard, arrivals.set(broker, pass));
  }

  /** Begins a pass: modes and pauses that are over end, and copies that are due come into sync. */
  beginPass(): void {
    this.pass++;
    this.putStops(stopsAt(this.stops, this.nowMs));
    for (const broker of afterEndedModes(this.brokers.values(), this.nowMs)) this.putBroker(broker);
    for (const shard of [...this.#arrivals.keys()].sort(compareShards)) {
      for (const [broker, pass] of this.#arrivals.get(shard) ?? []) {
        if (pass <= this.pass) this.#arrive(shard, broker);
      }
    }
  }

  /** Whether a copy can still come into sync without the clock advancing. */
  get awaitsCopies(): boolean {
    for (const [shard, arrivals] of this.#arrivals) {
      for (const broker of arrivals.keys()) if (this.#canArrive(shard, broker)) return true;
    }
    return false;
  }

  snapshot(): PlacementSnapshot {
    return this.snapshotAt(this.nowMs);
  }

  /**
   * Returns the reports that the leaders would send. A fenced leader has drained as soon as the destination
   * is in sync, and no shard has running work.
   */
  reports(): Reports {
    const shards = new Map<string, ShardReport>();
    for (const row of this.moving) {
      if (row.move === null) continue;
      const { to, progressAtMs } = row.move;
      const synced = row.inSync.includes(to);
      const drained = row.state === 'draining' && synced && this.serves(row.leader);
      const lagRecords = synced ? 0 : null;
      const { generation } = row;
      shards.set(row.shard, { generation, lagRecords, copiedPerSecond: null, drained, progressAtMs });
    }
    const ownersWork = new Map(shards.keys().map((shard) => [shard, 'idle' as const]));
    return { shards, ownersWork, leasedUntilMs: new Map(), unheard: new Set(), unconfirmed: new Map() };
  }

  /**
   * Writes one planned step.
   *
   * @returns The move that the step finished, or `null`.
   * @throws {Error} If a live cluster would refuse the step: the planner has a bug.
   */
  carryOut(step: Step): WhatIfMove | null {
    const current = this.assignments.get(step.shard);
    const refusal = refusalOf(current, step, {
      broker: (id) => this.brokers.get(id),
      copies: (id) => this.copiesOn(id),
      slots: this.hasOwnPace(step.shard) ? null : this.#slots,
      policy: this.facts.policy,
      durable: this.resourceOf(step.shard).durable,
      stagedIncarnation: current?.move ? (this.brokers.get(current.move.to)?.incarnation ?? null) : null,
    });
    if (refusal !== null)
      throw new Error(`the planner decided a ${step.step} that the cluster refuses: ${refusal.detail}`);
    const finished = current === undefined ? null : this.#finishedBy(step, current);
    const byHand = step.why.rule === BY_HAND;
    const stepped = writeStep(current, step, { maxGeneration: this.#maxGeneration });
    const written = this.#notingLapses(stepped, current);
    const row = byHand ? withAim(written, undefined) : written;
    this.tell({ kind: 'step', step, previous: current });
    this.note(stepEvent(current, row, step.step, byHand, this.brokers.get(row.leader)));
    this.put(row);
    const isSame = row.move !== null && row.move.to === current?.move?.to;
    if (!isSame) this.#forgetMove(row);
    if (!isSame && row.move !== null) this.#noteMove(row, row.move);
    this.#confirm(row.shard);
    return finished;
  }

  file(): ClusterFile {
    return clusterFile({
      layout: layoutToExport(this.facts, !this.queue.isEmpty),
      timeMs: this.#timeMs === undefined ? undefined : this.nowMs,
      stops: this.stops,
      brokers: this.brokers.values(),
      resources: this.resources.values(),
      assignments: [...this.assignments.values()].map(withoutLapses),
      policy: this.facts.policy,
    });
  }

  /** Confirms an `assigning` shard at once, if its leader is up. */
  #confirm(shard: string): void {
    const row = this.assignments.get(shard);
    if (row?.state !== 'assigning' || !this.serves(row.leader)) return;
    this.change(
      row,
      changeAfterConfirmation(row, (id) => this.serves(id)),
    );
  }

  #finishedBy(step: Step, current: Assignment): WhatIfMove | null {
    const { move, shard } = current;
    if (move === null || (step.step !== 'cutOver' && step.step !== 'seat')) return null;
    const { role, from, to, reason } = move;
    return { shard, role, from, to, reason, copied: this.#copying.has(shard) };
  }

  #noteMove(row: Assignment, move: Move): void {
    if (row.inSync.includes(move.to)) {
      if (move.copied) this.#copying.add(row.shard);
      return;
    }
    this.#copying.add(row.shard);
    this.arriveAt(row.shard, move.to, this.pass + 2);
  }

  #forgetMove(row: Assignment): void {
    this.#copying.delete(row.shard);
    const arrivals = this.#arrivals.get(row.shard);
    for (const broker of [...(arrivals?.keys() ?? [])]) {
      if (!row.replicas.includes(broker)) arrivals?.delete(broker);
    }
  }

  #arrive(shard: string, broker: string): void {
    const row = this.assignments.get(shard);
    if (row === undefined || !row.replicas.includes(broker) || row.inSync.includes(broker)) {
      this.#arrivals.get(shard)?.delete(broker);
    } else if (this.#canArrive(shard, broker)) {
      this.#arrivals.get(shard)?.delete(broker);
      this.report(row, [...row.inSync, broker]);
    }
    if (this.#arrivals.get(shard)?.size === 0) this.#arrivals.delete(shard);
  }

  /**
   * Whether the broker's copy can catch up, which needs both the broker and a leader that is in sync to be
   * up.
   */
  #canArrive(shard: string, broker: string): boolean {
    const row = this.assignments.get(shard);
    return (
      row !== undefined &&
      row.replicas.includes(broker) &&
      this.serves(broker) &&
      this.serves(row.leader) &&
      row.inSync.includes(row.leader)
    );
  }
}

/** One write to a simulated cluster. */
export type WhatIfChange =
  | { readonly kind: 'broker'; readonly broker: Broker; readonly previous?: Broker | undefined }
  | { readonly kind: 'brokerRemoved'; readonly id: string }
  | { readonly kind: 'resource'; readonly resource: Resource; readonly previous?: Resource | undefined }
  | { readonly kind: 'resourceRemoved'; readonly resource: string }
  | { readonly kind: 'renamed'; readonly previous: Resource; readonly to: string }
  | { readonly kind: 'policy'; readonly policy: Policy; readonly previous?: Policy }
  | {
      readonly kind: 'stops';
      readonly stops: readonly Stop[];
      readonly previous: readonly Stop[];
      readonly because: readonly Cause[];
    }
  | { readonly kind: 'layout'; readonly layout: LayoutHeader }
  | { readonly kind: 'approve' | 'discard' | 'rebalance' }
  | { readonly kind: 'step'; readonly step: Step; readonly previous: Assignment | undefined }
  | { readonly kind: 'report'; readonly inSync: readonly string[]; readonly previous: Assignment };

/** A function that is called for each write to a simulated cluster, with the cluster time in ms. */
export type WhatIfObserver = (change: WhatIfChange, timeMs: number) => void;
