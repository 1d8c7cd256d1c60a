import { traitLabels } from '../../../placement/model/broker/traits.ts';
import { workerLabel } from '../../../placement/model/broker/workers.ts';
import { EvenkeelError, type ErrorCode } from '../../errors.ts';
import { ResettableTimer } from '../../platform/resettable-timer.ts';
import { counted } from '../../platform/text/counted.ts';
import { unawaited } from '../../platform/unawaited.ts';
import { sleep, within } from '../../platform/waits.ts';
import { SERVICE_ADDRESS, type Registration, type StoreCheckMessage } from '../../protocol/index.ts';
import { tooLate } from '../begun.ts';
import { BrokerClient } from '../session/broker-client.ts';
import { resolveConnecting, type Connecting } from '../connecting/connection-options.ts';
import { checkOptions } from '../connecting/option-checks.ts';
import { ownHopKey } from '../http/hop-keys.ts';
import { parseOrigin, sharedAddress } from '../http/worker-address.ts';
import type { Owner } from '../owner.ts';
import { LEASE_RESERVE } from '../session/lease.ts';
import { LoadReporter } from '../session/load-reporter.ts';
import { statesNonExclusive } from './exclusivity.ts';
import type { WorkerMetric } from '../metrics.ts';
import { WorkerMonitor, type WorkerState } from './monitor.ts';
import {
  checkedResources,
  checkWork,
  DEFAULT_MAX_QUEUED,
  RUN_RULES,
  type RunOptions,
  type Work,
  type OwnedShard,
  type WorkerOptions,
  type WorkerResource,
} from './options.ts';
import type { Admission, Outcome, ScopedWork } from './scopes.ts';
import { Readiness } from './readiness.ts';
import { createResource } from './resources.ts';
import { present } from './present.ts';
import { WorkerShards, type Permission } from './shards.ts';
import { StoreCheck } from './store-check.ts';
import { timesOf } from './handler-times.ts';

const DEFAULT_JOIN_MS = 10_000;
/** How long a closing worker waits for a connection before it ends its shards by itself, ms. */
const RECONNECT_MS = 500;
const IDLE_POLL_MS = 50;
/** A timer that fires this late shows that the event loop was blocked, ms. */
const BLOCKED_MS = 250;
/**
 * The refusals that a joining worker retries. They may pass soon, if the previous process has just ended or
 * the cluster has just started.
 */
const PASSING: ReadonlySet<ErrorCode> = new Set(['broker_connected', 'upgrade_required']);
/** The text that says what a worker does without a lease, depending on how many of its resources need one. */
const WITHOUT_LEASE = {
  all: 'has stopped its shards and keeps trying',
  some: 'has stopped its exclusive shards, serves the others without being sure of them, and keeps trying',
  none: 'serves its shards without being sure of them, and keeps trying',
};

/**
 * joining → member → closing → quiescing → stopped. Each phase may also lead straight to `stopped`, which is final.
 *
 * - `joining`: until the first lease. A refusal that will not pass ends `join`; in later phases it is only reported.
 * - `closing`: the cluster moves the shards away, and the worker serves those that are left.
 * - `quiescing`: the worker ends the shards that nobody has taken, before it gives its lease up.
 */
type Phase =
  | { readonly name: 'joining'; resolve(): void; reject(error: unknown): void }
  | { readonly name: 'member' | 'closing' | 'quiescing' | 'stopped' };

/** A worker's membership of the cluster. It decides from its registration and lease whether shards may be served. */
export class WorkerSession<Name extends string, State> {
  /** Resolves when the worker has stopped: with `null` after a `close` that has saved every shard, else with the cause. */
  readonly stopped: Promise<EvenkeelError | null>;
  readonly options: WorkerOptions<Name, State>;
  readonly #resources: readonly WorkerResource<Name>[];
  readonly connecting: Connecting;
  readonly #client: BrokerClient;
  readonly #shards: WorkerShards<Name, State>;
  readonly monitor: WorkerMonitor<Name>;
  /**
   * The error that `serve` throws if another running worker of the resource had the same address at
   * registration.
   */
  addressConflict: EvenkeelError | null = null;
  /** Called when the program's `check` begins to fail. */
  onCheckFails = (): void => {};
  /** Returns whether the work of another stopping worker may still call a key. */
  othersMayCall = (): boolean => false;
  readonly #loads: LoadReporter;
  /**
   * Whether the program has ever called `addLoad`. A worker that measures nothing must not report its shards
   * as idle.
   */
  #measuresLoad = false;
  readonly #joined: Promise<void>;
  #phase: Phase = { name: 'stopped' };
  #onStopped: (cause: EvenkeelError | null) => void = () => {};
  /** A timer that is set while enough of the lease is left to serve. */
  readonly #leaseTimer: ResettableTimer;
  /** A timer that is set while enough of the lease is left to end the shards gracefully. */
  readonly #reserveTimer: ResettableTimer;
  /** A timer that fires if a heartbeat is overdue, so that the lease is in danger. */
  readonly #dangerTimer: ResettableTimer;
  /** The last error since the last successful heartbeat. */
  #trouble: EvenkeelError | null = null;
  #leaving: Promise<void> | null = null;
  /** Why the worker has begun to close by itself. */
  #fatal: EvenkeelError | null = null;
  #isCreating = false;
  #hadLease = false;
  #cannotLoadKeys = false;
  readonly #check: StoreCheck | null;
  #isCheckFailing = false;
  readonly #readiness = new Readiness();

  constructor(options: WorkerOptions<Name, State>) {
    this.options = options;
    this.#resources = checkedResources(options);
    this.connecting = resolveConnecting(options);
    this.monitor = new WorkerMonitor(options);
    this.#joined = new Promise((resolve, reject) => (this.#phase = { name: 'joining', resolve, reject }));
    this.stopped = new Promise((resolve) => (this.#onStopped = resolve));
    this.#leaseTimer = new ResettableTimer(this.connecting.clock);
    this.#reserveTimer = new ResettableTimer(this.connecting.clock);
    this.#dangerTimer = new ResettableTimer(this.connecting.clock);
    const check = options.check?.bind(options);
    this.#check = check ? new StoreCheck(this.connecting.clock, check, (cause) => this.#endFor(cause)) : null;
    this.#client = new BrokerClient({
      ...this.connecting,
      random: options.random,
      clusterId: options.clusterId,
      registration: buildRegistration(options, this.#resources),
      nonExclusive: statesNonExclusive(this.#resources),
      revivable: true,
      trials: true,
      reportDeath: options.reportDeath ?? true,
      unserved: () => this.#shards.unserved(),
      requests: () => this.monitor.requests.take(),
      keyLoads: () => this.#shards.keyLoads(),
      storeCheck: () => this.#runCheck(),
      alarms: () => this.monitor.store.message(),
      unsaved: () => this.#shards.unsaved(),
      otherBrokers: false,
      handlers: {
        onRegistered: () => {
          this.#shards.reconnected();
          this.#update([]);
        },
        onSharedAddress: (other) => this.monitor.report((this.addressConflict = sharedAddress(other))),
        onView: (update) => this.#update(update.kind === 'all' ? 'all' : update.shards),
        onHeartbeat: ({ leaseMs, loadReportMs, discardUnsaved = [], ...verdict }) => {
          this.#readiness.noteVerdict(verdict);
          this.#noteKeyLoadVerdict(verdict.cannotLoad === true);
          this.#shards.discardUnsaved(discardUnsaved);
          this.#renewed(leaseMs);
          this.#shards.waits.repeat();
          if (this.#measuresLoad) this.#loads.beat(loadReportMs);
        },
        onRefused: (error) => {
          this.#update([]);
          this.#refused(error);
        },
        onRetry: (error) => {
          // The shards are checked again, since the failed attempt may have ended the registration.
          this.#update([]);
          if (this.#trouble?.retriable !== false) this.#trouble = error;
        },
        onEnding: () => this.#saveOnLease(),
        onReplaced: () => this.#replaced(),
      },
    });
    this.#shards = new WorkerShards({
      id: options.id,
      resources: this.#resources,
      client: this.#client,
      clock: this.connecting.clock,
      ...timesOf(options),
      handlers: options,
      check: this.#check,
      monitor: this.monitor,
      onLeaseOver: () => this.#update('all'),
      isLeaseEnding: () => this.#reserveTimer.isSet && this.#client.hasLease(),
      othersMayCall: () => this.othersMayCall(),
    });
    this.#loads = new LoadReporter({
      clock: this.connecting.clock,
      served: () => this.#shards.measured(),
      send: (loads) => this.#client.reportLoads(loads),
      onRefused: (error) => this.monitor.report(error),
    });
  }

  get state(): WorkerState {
    const { name } = this.#phase;
    if (name !== 'member') return name === 'quiescing' ? 'closing' : name;
    const permission = this.#permission();
    const servesAll =
      permission === 'serving' || (permission === 'nonExclusiveOnly' && this.#shards.needLease === 'none');
    return servesAll ? 'serving' : 'withoutLease';
  }

  get isReady(): boolean {
    const isRefused = this.#trouble?.retriable === false && this.state === 'withoutLease';
    return this.#phase.name === 'member' && !isRefused && this.#readiness.isReady;
  }

  get isStopping(): boolean {
    return this.state === 'closing' || this.state === 'stopped';
  }

  /** Whether the worker is stopping, and still has or admits work that may call a key. */
  get mayStillCall(): boolean {
    const { name } = this.#phase;
    if (name === 'closing') return !this.#shards.waits.isDone;
    return name === 'quiescing' && this.#shards.mayCall;
  }

  get failoverMs(): number {
    return this.#client.failoverMs;
  }

  /** Whether the program loads or saves its shards, so that a change after a hand-over would be lost. */
  get keepsState(): boolean {
    return this.options.onActivate !== undefined || this.options.onDeactivate !== undefined;
  }

  /** Whether the worker is a member, with a lease and an open connection. */
  get isInTouch(): boolean {
    return this.#phase.name === 'member' && this.#client.isReady && this.#permission() === 'serving';
  }

  /** Resolves once the worker is registered and has a lease. If it rejects, the worker has stopped. */
  async join(): Promise<void> {
    const { id, timeoutMs = DEFAULT_JOIN_MS } = this.options;
    this.#client.start();
    try {
      await within(this.connecting.clock, timeoutMs, this.#joined, () => {
        const { code = 'unreachable', message = 'no node has answered', data } = this.#trouble ?? {};
        const late = `worker ${id} could not join within ${timeoutMs} ms: ${message}`;
        return Promise.reject(new EvenkeelError(code, late, data));
      });
    } catch (error) {
      this.stop();
      throw error;
    }
  }

  owns(resource: Name, key: string): OwnedShard<Name> | null {
    return this.#shards.ownershipOf(resource, key)?.shard ?? null;
  }

  takesRequests(resource: Name, key: string): boolean {
    return this.#shards.ownershipOf(resource, key)?.work.isClosed === false;
  }

  ownerOf(resource: Name, key: string): Owner | null {
    const owner = this.#shards.ownerOf(resource, key);
    return owner?.leader === this.options.id && !this.takesRequests(resource, key) ? null : owner;
  }

  /** Notes that running work calls a key, which a stopping worker may have to load for that. */
  noteCall(resource: Name, key: string): void {
    this.#shards.noteCall(resource, key);
  }

  /** Like `run`, but the result is `null` in place of a refusal. */
  tryRun<T>(
    resource: Name,
    key: string,
    work: ScopedWork<Name, State, T>,
    admission: Admission,
  ): Promise<Outcome<T> | null> | null {
    const { ordered = false, maxQueued = DEFAULT_MAX_QUEUED, ticket } = admission;
    const ownership = this.#shards.ownershipOf(resource, key, ticket);
    return (
      ownership &&
      (ordered ? ownership.runInOrder(key, maxQueued, work, admission) : ownership.run(key, work, admission))
    );
  }

  async run<T>(resource: Name, key: string, work: Work<Name, State, T>, options?: RunOptions): Promise<T> {
    checkWork('run', work);
    if (options !== undefined) checkOptions('run', options, RUN_RULES);
    const admission = { ...options, isOutside: present().work === undefined };
    const outcome = await this.tryRun(resource, key, (shard) => work(shard), admission);
    if (outcome?.isLate === true && this.keepsState) throw tooLate();
    if (outcome) return outcome.value;
    this.monitor.requestRefused();
    const message = `worker ${this.options.id} does not own this key of ${resource} now: send the request to its owner`;
    const owner = this.ownerOf(resource, key);
    throw new EvenkeelError('unavailable', message, { reason: 'not_owner', ...(owner && { owner }) });
  }

  addLoad(resource: Name, key: string, amount: number): void {
    if (!Number.isFinite(amount) || amount < 0) {
      const given = typeof amount === 'number' ? amount : typeof amount;
      throw new EvenkeelError(
        'invalid_argument',
        `addLoad: the amount must be a finite number, 0 or more, not ${given}`,
      );
    }
    const ownership = this.#shards.ownershipOf(resource, key);
    this.#measuresLoad = true;
    if (ownership !== null) this.#loads.add(ownership, amount);
  }

  shards(): OwnedShard<Name>[] {
    return this.#shards.list();
  }

  metrics(): WorkerMetric[] {
    return this.monitor.metrics({
      has_lease: Number(this.#client.hasLease()),
      shards: this.shards().length,
    });
  }

  /**
   * Hands the shards over, leaves the cluster, and waits for the handlers.
   * @param saveForMs How long the saves of `stateByKey` may take, if that is longer than the hand-overs and
   * one last save.
   */
  async close(timeoutMs: number | undefined, saveForMs = 0): Promise<void> {
    if (this.#phase.name !== 'stopped') await (this.#leaving ??= this.#leave(timeoutMs, saveForMs));
    await this.#shards.idle();
  }

  /** Stops at once, without notifying the cluster. */
  stop(cause: EvenkeelError | null = null): void {
    this.#leaseTimer.clear();
    this.#reserveTimer.clear();
    this.#dangerTimer.clear();
    this.#client.stop();
    this.#loads.close();
    this.#shards.stop();
    this.#enter('stopped');
    this.#onStopped(cause);
  }

  async #leave(givenMs: number | undefined, saveForMs: number): Promise<void> {
    const { clock } = this.connecting;
    const { releaseMs, departMs, closeMs, stopWaitMs } = timesOf(this.options);
    const timeoutMs = givenMs ?? closeMs;
    const endMs = clock.now() + timeoutMs;
    const lastSaveAtMs = clock.now() + Math.max(saveForMs, timeoutMs + releaseMs + 100);
    const earlierFailure = this.monitor.lastFailedSave;
    const quiesce = (): boolean => {
      if (this.#phase.name === 'closing' && this.#shards.waits.delaysStop()) return false;
      const isOverdue = this.#phase.name === 'closing' && timeoutMs > 0 && clock.now() >= endMs;
      const left = isOverdue ? this.shards().length : 0;
      if (left > 0) this.monitor.report(cutShort(left, timeoutMs));
      this.#quiesce({ isUrgent: !this.#client.isReady });
      return (this.#shards.isIdle && !this.#shards.awaitsCalls) || clock.now() >= lastSaveAtMs;
    };
    this.#shards.waits.noteStop(Math.min(stopWaitMs, timeoutMs - departMs));
    this.#shards.close(lastSaveAtMs, timeoutMs - departMs);
    this.#enter('closing');
    const alone = new ResettableTimer(clock);
    const watchNodes = (connectedAtMs: number): void => {
      const atMs = this.#client.isReady ? clock.now() : connectedAtMs;
      if (clock.now() - atMs >= RECONNECT_MS) this.#saveAlone();
      else alone.set(() => watchNodes(atMs), RECONNECT_MS / 10);
    };
    watchNodes(clock.now());
    try {
      // `quiesceMs` is unlimited, since each shard has its own time limits, and `quiesce` ends the wait for
      // the saves of `stateByKey`.
      await this.#client.leave(false, { timeoutMs, quiesce, quiesceMs: Infinity });
    } catch (error) {
      if (!(error instanceof EvenkeelError)) throw error;
      this.monitor.report(error);
    } finally {
      alone.clear();
      // Entering `stopped` drops the keys that are still unsaved, and reports them as lost.
      this.#enter('stopped');
      const { lastFailedSave } = this.monitor;
      this.stop(lastFailedSave === earlierFailure ? this.#fatal : lastFailedSave);
    }
  }

  /** Ends the shards of a closing worker whose nodes are away. They could not move anyway, and the saves need what is left of the lease. */
  #saveAlone(): void {
    if (this.#phase.name === 'closing' && this.options.onDeactivate !== undefined)
      this.#quiesce({ isUrgent: true });
  }

  #quiesce(how: { readonly isUrgent: boolean }): void {
    this.#enter('quiescing');
    this.#shards.quiesce(how);
  }

  #enter(name: 'closing' | 'quiescing' | 'stopped'): void {
    if (this.#phase.name === 'stopped') return;
    this.#phase = { name };
    this.#update([]);
    if (name === 'stopped') this.#shards.giveUpKeys();
  }

  #permission(): Permission {
    const { view, incarnation, isViewCurrent, leaseLeftMs } = this.#client;
    const isCurrent = isViewCurrent && view.brokers.get(this.options.id)?.incarnation === incarnation;
    if (!isCurrent || this.#phase.name === 'stopped') return 'outdated';
    if (this.#leaseTimer.isSet && leaseLeftMs > 0) return 'serving';
    return this.#client.mayServeWithoutLease ? 'nonExclusiveOnly' : 'withoutLease';
  }

  #update(shards: readonly string[] | 'all'): void {
    const permission = this.#permission();
    if (permission === 'serving' && this.#phase.name === 'joining') {
      this.#phase.resolve();
      this.#phase = { name: 'member' };
    }
    if (this.#hadLease && permission !== 'serving' && this.#phase.name === 'member') this.monitor.leaseLost();
    this.#hadLease = permission === 'serving';
    if (permission === 'serving') this.#readiness.advance(this.#shards);
    this.monitor.stateIs(this.state);
    this.#shards.update(permission, shards);
  }

  /** Calls the program's `check`, and returns what the next heartbeat says about it. The program hears of each new failure. */
  #runCheck(): StoreCheckMessage | null {
    if (this.#check === null) return null;
    this.#check.run();
    const report = this.#check.report(this.#shards.valueAtMs);
    if (report.error !== undefined && !this.#isCheckFailing) {
      const message = `the check of this worker fails: ${report.error}`;
      this.monitor.report(new EvenkeelError('unavailable', message, { reason: 'check_fails' }));
      this.onCheckFails();
    }
    this.#isCheckFailing = report.error !== undefined;
    return report;
  }

  #noteKeyLoadVerdict(cannotLoad: boolean): void {
    const isNews = cannotLoad && !this.#cannotLoadKeys;
    this.#cannotLoadKeys = cannotLoad;
    if (cannotLoad) this.#shards.giveUpKeyLoads();
    if (!isNews) return;
    const why =
      this.#check?.error ?? this.#shards.keyLoadError ?? 'the logs of the other workers have the error';
    const message = `the cluster has found that this worker or its release cannot load keys, and keeps shards from it: ${why}`;
    this.monitor.report(new EvenkeelError('unavailable', message, { reason: 'cannot_load' }));
  }

  #renewed(leaseMs: number): void {
    const usableMs = this.#client.leaseLeftMs - leaseMs * LEASE_RESERVE.inOrder;
    if (usableMs <= 0) return;
    const dueAtMs = this.connecting.clock.now() + usableMs;
    this.#trouble = null;
    this.#leaseTimer.set(() => this.#expiring(this.connecting.clock.now() - dueAtMs), usableMs);
    this.#dangerTimer.set(
      () => this.#inDanger(),
      Math.max(0, this.#client.leaseLeftMs - leaseMs * LEASE_RESERVE.inDanger),
    );
    this.#reserveTimer.set(
      () => this.#update('all'),
      this.#client.leaseLeftMs - leaseMs * LEASE_RESERVE.atOnce,
    );
    this.#update([]);
  }

  /** Ends the shards of an evicted worker. Their next owners wait for its lease, so it can save until that is over. */
  async #saveOnLease(): Promise<void> {
    this.#leaseTimer.clear();
    this.#update('all');
    while (this.#client.hasLease() && !this.#shards.isIdle) await sleep(this.connecting.clock, IDLE_POLL_MS);
  }

  #inDanger(): void {
    this.#saveAlone();
    this.#shards.saveInDanger();
  }

  #expiring(lateMs: number): void {
    this.#update([]);
    if (this.#phase.name === 'quiescing') return;
    const why =
      lateMs >= BLOCKED_MS
        ? 'the process was paused, or some code has blocked its event loop'
        : (this.#trouble?.message ?? 'no heartbeat was answered in time');
    const stopped = this.#permission() === 'nonExclusiveOnly' ? this.#shards.needLease : 'all';
    const message = `the lease was not renewed, so the worker ${WITHOUT_LEASE[stopped]}: ${why}`;
    this.monitor.report(new EvenkeelError('unreachable', message));
  }

  #refused(error: EvenkeelError): void {
    const missing = error.code === 'not_found' && error.data['resources'];
    if (Array.isArray(missing)) unawaited(this.#create(missing));
    else this.#failed(error);
    if (error.data['reason'] === 'exiting') this.stop(error);
  }

  async #create(keys: readonly unknown[]): Promise<void> {
    if (this.#isCreating) return;
    this.#isCreating = true;
    try {
      for (const resource of this.#resources)
        if (keys.includes(resource.key) && this.#phase.name !== 'stopped')
          await createResource(this.connecting, resource);
    } catch (error) {
      if (!(error instanceof EvenkeelError)) throw error;
      this.#failed(error);
    } finally {
      this.#isCreating = false;
    }
  }

  /**
   * Handles a refusal. While joining, a permanent one rejects `join`. Later the client keeps trying, and each
   * new cause is reported once.
   */
  #failed(error: EvenkeelError): void {
    const isNew = this.#trouble === null || causeOf(error) !== causeOf(this.#trouble);
    this.#trouble = error;
    if (this.#phase.name === 'joining') {
      if (!error.retriable && !PASSING.has(error.code)) this.#phase.reject(error);
    } else if (isNew && this.#phase.name !== 'stopped') this.monitor.report(error);
  }

  /** Closes the worker in good order, since it may have values for another store. */
  #endFor(cause: EvenkeelError): void {
    if (this.#phase.name !== 'member') return;
    this.#fatal = cause;
    this.monitor.report(cause);
    this.#leaving = this.#leave(undefined, 0);
    unawaited(this.#leaving);
  }

  #replaced(): void {
    const message = `another process has joined as ${this.options.id}, so this worker has stopped for good`;
    const error = new EvenkeelError('stale_incarnation', message);
    this.#failed(error);
    this.stop(error);
  }
}

function cutShort(shards: number, timeoutMs: number): EvenkeelError {
  const message = `close: ${counted(shards, 'shard')} had not moved after ${timeoutMs} ms (timeoutMs), and the next owners get no time to prepare`;
  return new EvenkeelError('deadline_exceeded', message);
}

/**
 * Returns what identifies an error's cause. For `evicted` that is the code, since its message counts the
 * remaining time down.
 */
function causeOf({ code, message }: EvenkeelError): string {
  return code === 'evicted' ? code : message;
}

function buildRegistration<Name extends string, State>(
  options: WorkerOptions<Name, State>,
  resources: readonly WorkerResource[],
): Registration {
  const { id, address, zone, weight, labels, release, onPrepare, onDeactivate, onCall } = options;
  const times = timesOf(options);
  const prepareMs = onPrepare && times.prepareMs;
  const handOverMs = onDeactivate ? times.releaseMs : options.handOverMs;
  const hopKey = parseOrigin(address ?? '') === null ? undefined : ownHopKey();
  const named = resources.flatMap(({ key, shards }) => Object.entries(workerLabel(key, shards)));
  return {
    id,
    addresses: address === undefined ? {} : { [SERVICE_ADDRESS]: address },
    labels: {
      ...labels,
      ...Object.fromEntries(named),
      ...traitLabels({
        release,
        handOverMs,
        prepareMs,
        moveWaitMs: times.moveWaitMs || undefined,
        stopWaitMs: times.stopWaitMs || undefined,
        hopKey,
        takesCalls: onCall && true,
      }),
    },
    ...(zone !== undefined && { zone }),
    ...(weight !== undefined && { weight }),
  };
}
