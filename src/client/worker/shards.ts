import { splitShard } from '../../../placement/model/fields/names.ts';
import { isFailing } from '../../../placement/model/shard/failing.ts';
import { EvenkeelError } from '../../errors.ts';
import type {
  KeyLoadsMessage,
  UnsavedMessage,
  ShardReportMessage,
  WatchedAssignment,
  WatchedBroker,
} from '../../protocol/index.ts';
import type { BrokerClient } from '../session/broker-client.ts';
import { shardOf } from '../keys.ts';
import type { Owner } from '../owner.ts';
import type { MeasuredShard } from '../session/load-reporter.ts';
import { SendQueue } from '../session/send-queue.ts';
import type { UnservedShard } from '../session/unserved-report.ts';
import { Departure } from './departure.ts';
import { Exclusivity } from './exclusivity.ts';
import { KeyLoadTracker } from './keys/key-loads.ts';
import type { PendingSaves } from './keys/key-scope.ts';
import { unsavedReport } from './keys/unsaved-report.ts';
import { LeaveTogether } from './leave-together.ts';
import type { OwnedShard, WorkerResource } from './options.ts';
import type { Ownership, OwnershipHost } from './ownership.ts';
import { MoveWaits } from './move-waits.ts';
import { Preparations } from './preparations.ts';
import { ResourceRecord } from './resource-record.ts';
import { SaveRecord } from './save-record.ts';
import { ShardRunner } from './shard-runner.ts';
import { StartQueue } from './start-queue.ts';
import type { StoreCheck } from './store-check.ts';
import type { Ticket } from './tickets.ts';

/** The fraction of an ending lease that requests may use. The rest is for the save. */
const REQUESTS_PART = 1 / 8;

interface ShardsOptions<Name extends string, State> extends Omit<
  OwnershipHost<Name, State>,
  'confirmRight' | 'isSure' | 'isExclusive' | 'shards' | 'keyLoads' | 'saves'
> {
  readonly id: string;
  readonly resources: readonly WorkerResource<Name>[];
  readonly client: BrokerClient;
  readonly prepareMs: number;
  /** The program's `check`, if it has one. */
  readonly check: StoreCheck | null;
  /** Called when the lease turns out to be over. The callback must update the permission. */
  readonly onLeaseOver: () => void;
  /** Whether the lease is no longer being renewed, but enough of it is left to end shards gracefully. */
  readonly isLeaseEnding: () => boolean;
  /** Whether the work of another stopping worker may still call a key. */
  readonly othersMayCall: () => boolean;
}

/** What the worker may do with the rows of its view. */
export type Permission =
  /** The worker must not act on the rows, since they may be meant for an earlier registration. */
  | 'outdated'
  /** The worker confirms and drains shards but serves none, since the lease is over or about to be. */
  | 'withoutLease'
  /** Like `withoutLease`, but the worker still serves the shards of non-exclusive resources. */
  | 'nonExclusiveOnly'
  | 'serving';

/** A resource, with a runner for each shard that the worker has led, keyed by shard number. */
interface Table<Name extends string, State> extends WorkerResource<Name> {
  readonly runners: Map<number, ShardRunner<Name, State>>;
  readonly exclusivity: Exclusivity;
  readonly record: ResourceRecord;
  readonly keyLoads: KeyLoadTracker;
}

/** Follows the rows that name a worker: confirms new shards, runs their handlers, and drains those that are fenced. */
export class WorkerShards<Name extends string, State> {
  readonly waits: MoveWaits;
  readonly #options: ShardsOptions<Name, State>;
  /** The table of each resource, under both its name as given and its key. */
  readonly #tables = new Map<string, Table<Name, State>>();
  /** The runners, keyed by the shard's id. */
  readonly #runners = new Map<string, ShardRunner<Name, State>>();
  /** The ids of renamed shards, keyed by their present names. */
  readonly #ids = new Map<string, string>();
  readonly #confirmations: SendQueue;
  readonly #drains: SendQueue;
  readonly #verdicts: SendQueue;
  readonly #prepared: SendQueue;
  readonly #preparations: Preparations<Name> | null;
  readonly #starts: StartQueue;
  readonly #saves: SaveRecord;
  #departure: Departure | null = null;
  #together: LeaveTogether | null = null;
  /** The shards that running handlers have called during the stop. */
  readonly #called = new Set<string>();
  #permission: Permission = 'outdated';
  #isClosing = false;
  #isQuiescing = false;
  #onIdle = (): void => {};

  constructor(options: ShardsOptions<Name, State>) {
    const { clock, client } = options;
    this.#options = options;
    this.#starts = new StartQueue(clock);
    this.#saves = new SaveRecord(clock);
    for (const resource of options.resources) {
      const exclusivity = new Exclusivity(resource, (error) => options.monitor.report(error));
      const runners = new Map<number, ShardRunner<Name, State>>();
      const record = new ResourceRecord(runners);
      const keyLoads = new KeyLoadTracker(clock);
      const table = { ...resource, runners, exclusivity, record, keyLoads };
      this.#tables.set(resource.given, table).set(resource.key, table);
    }
    this.#confirmations = new SendQueue(client, clock, (ids) =>
      client.confirm(this.#rows(ids, 'assigning').map(({ shard, generation }) => ({ shard, generation }))),
    );
    this.#drains = new SendQueue(client, clock, (ids) => {
      const rows = this.#rows(ids, 'draining').filter(({ shard }) => this.#isIdle(shard));
      return client.report(rows.map((row) => ({ ...reportOf(row), drained: true })));
    });
    this.#verdicts = new SendQueue(client, clock, (ids) =>
      client.report(this.#rows(ids, 'active').flatMap((row) => this.#verdictOn(row) ?? [])),
    );
    this.#prepared = new SendQueue(client, clock, (ids) => {
      const ready = ids.filter((id) => this.#preparations?.isReady(id) === true);
      const rows = ready.flatMap((id) => client.view.assignments.get(id) ?? []);
      return client.reportPrepared(rows.map(({ shard, generation }) => ({ shard, generation })));
    });
    this.waits = new MoveWaits({
      ...options,
      rowOf: (id) => (this.#permission === 'serving' ? this.#led(id) : undefined),
      workOf: (id) => this.#runners.get(id)?.ownership?.work,
      ids: () => this.#runners.keys(),
      mayHang: (id) => this.#runners.get(id)?.heldKeys.some(({ isDiscarding }) => isDiscarding) === true,
      mustStay: (id) => this.#runners.get(id)?.pendingSaves?.isStuck === true || this.#stays(id),
    });
    const { onPrepare } = options.handlers;
    this.#preparations =
      onPrepare === undefined
        ? null
        : new Preparations({
            ...options,
            onPrepare,
            inOwnTurn: (start) => this.#starts.add(start),
            onReady: (id) => this.#prepared.add(id),
          });
  }

  /** Whether all ownerships have ended, so that no handler, request or save is waited for. */
  get isIdle(): boolean {
    return (
      this.#options.monitor.openOwnerships === 0 &&
      !this.#runners.values().some((runner) => runner.keepsKeys && runner.hasUnsaved)
    );
  }

  /** Whether any shard has work under way that may still call a key. */
  get mayCall(): boolean {
    return this.#runners.values().some(({ mayCall }) => mayCall);
  }

  /** Whether the worker keeps its shards for the calls of running work. */
  get awaitsCalls(): boolean {
    return this.#together?.isOver === false;
  }

  /** Resolves once `isIdle` holds, and late saves have had their time. Only one caller may wait at a time. */
  async idle(): Promise<void> {
    await new Promise<void>((resolve) => {
      this.#onIdle = () => {
        if (this.isIdle) resolve();
      };
      this.#onIdle();
    });
    // The program closes its store next. That would drop the saves in its pool, which may hold the only copy of a change.
    await this.#saves.awaitLateSaves(this.#options.handOverMs + this.#options.saveMs);
  }

  /** How many of the worker's resources it serves only with a lease. */
  get needLease(): 'all' | 'some' | 'none' {
    const needs = [...this.#tables.values()].map(({ exclusivity }) => exclusivity.needsLease);
    if (!needs.includes(true)) return 'none';
    return needs.includes(false) ? 'some' : 'all';
  }

  /** Whether the worker's `check` has passed once, and its release has passed its trial or needs none. */
  get hasPassed(): boolean {
    return this.#own !== undefined && this.#own.untried !== true && !this.#awaitsCheck;
  }

  /**
   * Whether all the worker's shards fail, and none has ever worked here. At least one must have failed here
   * first, since shards that arrive already failing prove nothing.
   */
  get hasNeverWorked(): boolean {
    const { assignments } = this.#options.client.view;
    for (const row of assignments.values()) if (!isFailing(row)) return false;
    for (const { hasWorked } of this.#runners.values()) if (hasWorked) return false;
    return assignments.values().some(({ failed }) => failed?.on[0] === this.#options.id);
  }

  /** Whether `stateByKey` has loaded a key for each resource for which it has tried, and for at least one. */
  get hasLoadedKeys(): boolean {
    const tried = [...this.#tables.values()].filter(({ keyLoads }) => keyLoads.hasTried);
    return tried.length > 0 && tried.every(({ keyLoads }) => keyLoads.hasLoaded);
  }

  get hasSavedKeys(): boolean {
    return this.#saves.hasSaved;
  }

  /** When a load last returned a value, for any resource. */
  get valueAtMs(): number {
    return Math.max(...Array.from(this.#tables.values(), ({ keyLoads }) => keyLoads.valueAtMs));
  }

  /** Why the last load of a key has failed; `undefined` if none has. */
  get keyLoadError(): string | undefined {
    return [...this.#tables.values()].flatMap(({ keyLoads }) => keyLoads.lastError ?? [])[0];
  }

  /**
   * Fails the pending key loads, after the cluster has found that this worker cannot load keys. Hanging loads
   * would only delay the move to a worker that can.
   */
  giveUpKeyLoads(): void {
    for (const runner of this.#runners.values()) runner.giveUpKeyLoads();
  }

  get #awaitsCheck(): boolean {
    return this.#options.check?.hasPassed === false;
  }

  get #own(): WatchedBroker | undefined {
    return this.#options.client.view.brokers.get(this.#options.id);
  }

  /** Returns the ownership of a key, if the worker may serve it at this moment. */
  ownershipOf(resource: string, key: string, ticket?: Ticket): Ownership<Name, State> | null {
    const table = this.#table(resource);
    const ownership = table.runners.get(shardOf(key, table.shards))?.ownershipFor(ticket) ?? null;
    return ownership !== null && this.#mayServe(table) ? ownership : null;
  }

  /** Returns the leader of a key's shard as the worker last heard of it. */
  ownerOf(resource: string, key: string): Owner | null {
    return this.#options.client.view.ownerOf(this.#idOf(resource, key));
  }

  /** Lets a stopping worker load the shard that a running handler calls, since no other worker may be left to do that. */
  noteCall(resource: string, key: string): void {
    if (!this.#isClosing && !this.#isQuiescing) return;
    const id = this.#idOf(resource, key);
    if (this.#called.has(id)) return;
    this.#called.add(id);
    this.#follow(id);
  }

  #idOf(resource: string, key: string): string {
    const table = this.#table(resource);
    const name = `${table.key}/${shardOf(key, table.shards)}`;
    return this.#ids.get(name) ?? name;
  }

  list(): OwnedShard<Name>[] {
    return [...new Set(this.#tables.values())]
      .filter((table) => this.#mayServe(table))
      .flatMap(({ runners }) => [...runners.values()].flatMap(({ ownership }) => ownership?.shard ?? []));
  }

  /** Yields the shards that the worker should serve and does not. */
  *unserved(): Iterable<UnservedShard> {
    for (const [shard, { trouble }] of this.#runners) if (trouble !== null) yield { shard, ...trouble };
  }

  keyLoads(): KeyLoadsMessage[] {
    return [...new Set(this.#tables.values())].flatMap(({ key, keyLoads }) => keyLoads.report(key) ?? []);
  }

  unsaved(): UnsavedMessage | null {
    const checkFails = this.#checkFails;
    const staying = this.#runners.keys().filter((id) => this.#stays(id, checkFails));
    return unsavedReport(this.#pendingSaves(), staying.toArray(), this.#saves);
  }

  /** Saves what `stateByKey` has only in memory, because the lease is in danger. */
  saveInDanger(): void {
    for (const runner of this.#runners.values()) runner.saveInDanger();
  }

  /** Forgets the values that were kept in the hope of a new lease. */
  giveUpKeys(): void {
    for (const runner of this.#runners.values()) runner.giveUpKeys();
  }

  discardUnsaved(ids: readonly string[]): void {
    for (const id of ids) this.#runners.get(id)?.discardUnsaved();
  }

  measured(): MeasuredShard[] {
    return [...this.#runners].flatMap(([shard, { ownership }]) =>
      ownership ? { shard, leadership: ownership } : [],
    );
  }

  /** Acts on the rows of these shards, or on all rows. A change of the permission always affects all rows. */
  update(permission: Permission, shards: readonly string[] | 'all'): void {
    const isAll = shards === 'all' || permission !== this.#permission;
    this.#permission = permission;
    const { assignments } = this.#options.client.view;
    const all = (): Set<string> =>
      new Set([...this.#runners.keys(), ...(this.#preparations?.ids ?? []), ...assignments.keys()]);
    for (const id of isAll ? all() : shards) this.#follow(id);
  }

  /**
   * Stops loading the shards that arrive from now on, since they will soon move on. A worker with `onPrepare`
   * still loads them, because their next move may take long.
   *
   * @param endMs When the keys that are still unsaved will be given up.
   * @param stayMs How long the shards may stay while their keys are saved.
   */
  close(endMs: number, stayMs: number): void {
    const { clock, client, handlers } = this.#options;
    this.#isClosing = this.#preparations === null;
    if (handlers.onDeactivate === undefined) return;
    this.#saves.noteStop(endMs);
    this.#departure = new Departure({
      clock,
      keys: () => [...this.#runners.values()].flatMap(({ heldKeys }) => heldKeys),
      limitMs: stayMs,
      onReady: () => client.beatNow(),
    });
    // The cluster must know which shards stay before it hears of the stop.
    if (this.#departure.keepsShards) client.beatNow();
  }

  /**
   * Ends every ownership gracefully. It begins a new one only for the calls of running work.
   *
   * @param isUrgent Whether the saves need what is left of the lease, so that none may wait for calls.
   */
  quiesce({ isUrgent }: { readonly isUrgent: boolean }): void {
    if (this.#isQuiescing) return;
    this.#isQuiescing = true;
    this.#departure?.stop();
    const { id, clock, client, handOverMs, handlers, othersMayCall } = this.#options;
    const hasShards = client.view.assignments
      .values()
      .some(({ leader, move }) => leader === id || move?.to === id);
    if (hasShards && handlers.onCall !== undefined) {
      this.#together = new LeaveTogether({
        clock,
        handOverMs,
        isUrgent,
        active: () =>
          [...this.#runners].flatMap(([shard, { ownership }]) =>
            ownership?.isActive === true ? [[shard, ownership] as const] : [],
          ),
        mayCall: () => othersMayCall() || this.mayCall,
        onLeaving: (ids) => this.update(this.#permission, ids),
      });
      this.#together.review();
    }
    this.update(this.#permission, 'all');
  }

  stop(): void {
    this.#departure?.stop();
    this.#together?.stop();
    this.waits.stop();
  }

  /** Sends what could not be sent while the worker had no connection. */
  reconnected(): void {
    for (const queue of [this.#confirmations, this.#drains, this.#verdicts, this.#prepared])
      queue.flushSoon();
  }

  /** Yields the shards, by id, that cannot move before `stateByKey` has saved their keys. */
  *#pendingSaves(): Generator<[string, PendingSaves]> {
    for (const [shard, { pendingSaves }] of this.#runners)
      if (pendingSaves !== null) yield [shard, pendingSaves];
  }

  /**
   * Whether a shard should not move yet. That holds for all of a stopping worker that still saves. While the `check` fails, it
   * holds for those with unsaved values, because a hand-over could not save them.
   */
  #stays(id: string, checkFails = this.#checkFails): boolean {
    const runner = this.#runners.get(id);
    if (this.#departure !== null) return this.#departure.keepsShards && (runner?.ownership ?? null) !== null;
    return checkFails && runner?.hasUnsaved === true;
  }

  get #checkFails(): boolean {
    const { error, hasValues = false } = this.#options.check?.report(this.valueAtMs) ?? {};
    return error !== undefined && !hasValues;
  }

  #follow(id: string): void {
    const mayTake = this.#permission !== 'outdated' && !this.#isQuiescing;
    const seen = mayTake ? this.#options.client.view.assignments.get(id) : undefined;
    this.#preparations?.follow(id, seen, () => (seen && this.#placeOf(seen)) ?? null);
    const row = this.#led(id);
    // A shard of a resource that this worker does not name was assigned to an earlier process. It is not
    // served, and will move away.
    const table = row && this.#tables.get(splitShard(row.name ?? id).resource);
    if (row !== undefined) table?.exclusivity.see(row);
    if (row !== undefined && table !== undefined && this.#isPermitted(table))
      this.#serveIfActive(id, row, table);
    else this.#stopServing(id, row, seen);
    if (row !== undefined) this.#queueReports(id, row);
    this.waits.follow(id);
  }

  /** Starts the handlers of a shard that this worker leads, or ends them gracefully if the shard is not active. */
  #serveIfActive(id: string, row: WatchedAssignment, table: Table<Name, State>): void {
    const runner = this.#runners.get(id);
    runner?.noteLed(row, true);
    // A stopping worker takes on a new ownership only for a call, but goes on with one that it has served before.
    const isNeeded = runner?.hasServed(row.epoch) === true || this.#called.has(id);
    const mayStart = this.#isQuiescing
      ? isNeeded && this.#together?.awaits(id) === true
      : isNeeded || !this.#isClosing;
    if (row.state === 'active' && mayStart) this.#ensureRunner(row, table).serve(row.epoch);
    else runner?.serve(null);
  }

  /**
   * Ends the handlers of a shard that this worker may not serve. A parked shard, or one whose lease still
   * lasts, has no other owner yet, so it can end gracefully. Any other shard is interrupted.
   *
   * @param led The shard's row if it names this worker as the leader.
   * @param seen The shard's row, whichever leader it names. It is left out while this worker may take no shard.
   */
  #stopServing(id: string, led: WatchedAssignment | undefined, seen: WatchedAssignment | undefined): void {
    const runner = this.#runners.get(id);
    if (led === undefined && seen?.parked !== undefined && this.#permission === 'serving')
      runner?.serve(null);
    else if (led !== undefined && this.#options.isLeaseEnding())
      runner?.hurry(this.#options.client.leaseLeftMs * REQUESTS_PART);
    else runner?.interrupt();
    const leader = this.#options.client.view.assignments.get(id)?.leader;
    if (this.#permission !== 'outdated' && leader !== this.#options.id) runner?.giveUpKeys();
    if (led !== undefined) runner?.noteLed(led, false);
  }

  /** Queues what the cluster waits to hear about a shard that this worker leads. */
  #queueReports(id: string, row: WatchedAssignment): void {
    if (row.state === 'assigning') this.#confirmations.add(id);
    if (row.state === 'draining' && this.#isIdle(id)) this.#drains.add(id);
    const isOnTrial = this.#own?.untried === true;
    if (isOnTrial) this.#saves.noteTrial();
    if (row.failed ?? isOnTrial) this.#runners.get(id)?.verify(isOnTrial || isFailing(row));
    if (this.#verdictOn(row) !== null) this.#verdicts.add(id);
  }

  /**
   * Returns the report on whether a shard's handler works, or `null` if the row already says the same.
   */
  #verdictOn(row: WatchedAssignment): ShardReportMessage | null {
    const failing = this.#runners.get(row.shard)?.isFailing;
    if (failing === true && !isFailing(row)) return { ...reportOf(row), failing };
    // During a trial, a success is reported only once every resource has passed, since that report ends the
    // trial.
    const isNews =
      this.#own?.untried === true
        ? this.#tables.values().every(({ record }) => record.hasPassed)
        : row.failed !== undefined;
    return failing === false && isNews ? { ...reportOf(row), failing } : null;
  }

  /**
   * Returns the shard's row if this registration leads it. A new registration is not in the in-sync set until
   * the old one's lease is over.
   */
  #led(shard: string): WatchedAssignment | undefined {
    const { id, client } = this.#options;
    const row = this.#permission === 'outdated' ? undefined : client.view.assignments.get(shard);
    return row?.leader === id && row.inSync.includes(id) && row.resourceRevision !== null ? row : undefined;
  }

  #rows(ids: readonly string[], state: WatchedAssignment['state']): WatchedAssignment[] {
    return ids.flatMap((id) => this.#led(id) ?? []).filter((row) => row.state === state);
  }

  #table(resource: string): Table<Name, State> {
    const table = this.#tables.get(resource);
    if (table !== undefined) return table;
    const known = this.#options.resources.map(({ given }) => given).join(', ');
    throw new EvenkeelError('invalid_argument', `this worker works on ${known}, not on ${resource}`);
  }

  /** Whether the current permission lets the worker serve this resource. */
  #isPermitted({ exclusivity }: Table<Name, State>): boolean {
    return (
      this.#permission === 'serving' || (this.#permission === 'nonExclusiveOnly' && !exclusivity.needsLease)
    );
  }

  /**
   * Whether the worker may serve the resource right now, by the clock. The permission may be stale, since
   * timers run late after a pause of the process.
   */
  #mayServe({ exclusivity }: Table<Name, State>): boolean {
    const { client } = this.#options;
    return client.hasLease() || (!exclusivity.needsLease && client.mayServeWithoutLease);
  }

  #confirmRight(table: Table<Name, State>): boolean {
    const mayServe = this.#mayServe(table);
    if (!mayServe) this.#options.onLeaseOver();
    return mayServe;
  }

  #isSure(id: string, { exclusivity }: Table<Name, State>): boolean {
    const { client } = this.#options;
    return exclusivity.isPromised || (client.isReady && client.hasLease() && this.#led(id) !== undefined);
  }

  #isIdle(id: string): boolean {
    return this.#runners.get(id)?.isIdle ?? true;
  }

  #placeOf({ shard: id, name = id }: WatchedAssignment): { resource: Name; shard: number } | undefined {
    const { resource, number } = splitShard(name);
    const table = this.#tables.get(resource);
    return table && { resource: table.given, shard: number };
  }

  #ensureRunner(
    { shard: id, name = id }: WatchedAssignment,
    table: Table<Name, State>,
  ): ShardRunner<Name, State> {
    const { number } = splitShard(name);
    if (name !== id) this.#ids.set(name, id);
    const { clock, handOverMs, saveMs, activateMs, handlers, monitor } = this.#options;
    const runner =
      this.#runners.get(id) ??
      new ShardRunner(table.given, number, {
        clock,
        handOverMs,
        saveMs,
        shards: table.shards,
        keyLoads: table.keyLoads,
        saves: this.#saves,
        isInDoubt: () =>
          this.#awaitsCheck ||
          table.keyLoads.isInDoubt ||
          (this.#saves.isUnproven && this.#runners.values().some(({ hasUnsaved }) => hasUnsaved)),
        activateMs,
        handlers,
        monitor,
        inOwnTurn: (start) => this.#starts.add(start),
        confirmRight: () => this.#confirmRight(table),
        isSure: () => this.#isSure(id, table),
        isExclusive: () => table.exclusivity.isPromised,
        onIdle: () => {
          if (this.#led(id)?.state === 'draining') this.#drains.add(id);
          this.#onIdle();
        },
        onVerdict: () => {
          table.record.note();
          this.#verdicts.add(id);
        },
        takePrepared: () => this.#preparations?.take(id),
      });
    this.#runners.set(id, runner);
    table.runners.set(number, runner);
    return runner;
  }
}

function reportOf({ shard, generation }: WatchedAssignment): ShardReportMessage {
  return { shard, generation, leaderOffset: 0, followers: {} };
}
