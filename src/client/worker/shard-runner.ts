import { Backoff } from '../../platform/backoff.ts';
import { ResettableTimer } from '../../platform/resettable-timer.ts';
import type { WatchedAssignment } from '../../protocol/index.ts';
import { reportedErrorOf } from '../session/unserved-report.ts';
import type { UnservedShard } from '../session/unserved-report.ts';
import { KeptKeys } from './keys/kept-keys.ts';
import type { HeldKeys, PendingSaves } from './keys/key-scope.ts';
import { Ownership, type OwnershipHost } from './ownership.ts';
import { TIMES } from '../../../placement/service/times.ts';
import type { Ticket } from './tickets.ts';

/** After this many failures the worker asks the cluster to give the shard to another. */
const FAILURES_PER_RELEASE = 3;
/** How often `verify` polls for the end of an activation, ms. */
const ACTIVATION_POLL_MS = 100;

export interface RunnerHost<Name extends string, State> extends OwnershipHost<Name, State> {
  /** Runs the task in a turn of the event loop in which no other shard starts. */
  readonly inOwnTurn: (task: () => void) => void;
  /** Called when an ownership has ended: nothing of it runs any more, or the wait for it has timed out. */
  readonly onIdle: () => void;
  /** Called when `isFailing` has changed, so that the cluster can be told. */
  readonly onVerdict: () => void;
  /** Whether the loads or saves of `stateByKey` have yet to show that they work. A trial waits for that. */
  readonly isInDoubt: () => boolean;
  /** Returns what `onPrepare` has returned for the next ownership, and forgets it. */
  readonly takePrepared: () => unknown;
}

/**
 * Keeps one shard owned while the worker may serve it, and starts a new ownership after a failure.
 *
 * Invariants: an ownership begins only after the one before it has ended, or has nothing left but saves of
 * `stateByKey`; an ownership that is not ending has the epoch that `serve` was last given.
 */
export class ShardRunner<Name extends string, State> {
  readonly #resource: Name;
  readonly #shard: number;
  readonly #host: RunnerHost<Name, State>;
  readonly #backoff = new Backoff({ firstMs: TIMES.firstRetryMs, maxMs: TIMES.lastRetryMs });
  readonly #retry: ResettableTimer;
  readonly #trial: ResettableTimer;
  #epoch: number | null = null;
  #ownership: Ownership<Name, State> | null = null;
  /**
   * An earlier ownership that is still saving keys. It ends when the next ownership has taken those keys
   * over.
   */
  #saver: Ownership<Name, State> | null = null;
  readonly #kept: KeptKeys;
  /** The epoch of the last row that named this worker as the leader. */
  #ledEpoch: number | null = null;
  #lastEpoch: number | null = null;
  #isQueued = false;
  #failures = 0;
  #hasWorked = false;
  #lastRanMs = 0;
  #isFailing: boolean | null = null;
  /** When the runner got its epoch, or when the present series of failures began, ms. */
  #sinceMs = 0;
  #error = '';

  constructor(resource: Name, shard: number, host: RunnerHost<Name, State>) {
    this.#resource = resource;
    this.#shard = shard;
    this.#host = host;
    this.#kept = new KeptKeys(host.onIdle);
    this.#retry = new ResettableTimer(host.clock);
    this.#trial = new ResettableTimer(host.clock);
  }

  /** The present ownership, unless it is ending. */
  get ownership(): Ownership<Name, State> | null {
    return this.#ownership?.isOwned === true ? this.#ownership : null;
  }

  /** Like `ownership`, but also one that is ending, if it still takes a call with this ticket. */
  ownershipFor(ticket: Ticket | undefined): Ownership<Name, State> | null {
    return this.#ownership?.takes(ticket) === true ? this.#ownership : this.ownership;
  }

  get isIdle(): boolean {
    return this.#ownership === null && this.#saver === null && !this.keepsKeys;
  }

  get mayCall(): boolean {
    return this.#ownership?.mayCall === true;
  }

  /** Whether values of `stateByKey` are left from an ownership that was interrupted. */
  get keepsKeys(): boolean {
    return !this.#kept.isEmpty;
  }

  get pendingSaves(): PendingSaves | null {
    return this.#saver?.pendingSaves ?? this.#ownership?.pendingSaves ?? this.#kept.pendingSaves;
  }

  get hasUnsaved(): boolean {
    return this.heldKeys.some(({ unsaved }) => unsaved.length > 0);
  }

  /**
   * The verdict at this epoch: `true` if the handler keeps failing, `false` if it has proved to work, and
   * `null` if neither is known.
   */
  get isFailing(): boolean | null {
    return this.#isFailing;
  }

  /** Whether the shard is served, by a handler that has not failed or has recovered. */
  get works(): boolean {
    return this.#ownership?.isActive === true && (this.#failures === 0 || this.#isFailing === false);
  }

  /** Whether the shard works, or has ever worked on this worker. */
  get hasWorked(): boolean {
    return this.#hasWorked || this.works;
  }

  /** Whether the runner has been told to serve the shard, and not to stop since. */
  get isWanted(): boolean {
    return this.#epoch !== null;
  }

  /**
   * Whether this is the last epoch at which the runner was told to serve, even if it has been stopped since.
   */
  hasServed(epoch: number): boolean {
    return this.#lastEpoch === epoch;
  }

  /** Why the shard is not served although it should be, or `null`. */
  get trouble(): Omit<UnservedShard, 'shard'> | null {
    if (this.#epoch === null || (this.#ownership?.isActive === true && this.#isFailing !== true)) return null;
    const forMs = this.#host.clock.now() - this.#sinceMs;
    if (this.#failures > 0) return { cause: 'handler_fails', forMs, error: this.#error };
    return forMs < TIMES.slowActivationMs ? null : { cause: 'activating', forMs };
  }

  /**
   * Starts to check that the handler works, for a shard that has failed before or a release on trial. The
   * handler passes by running for a while without failing.
   *
   * @param isAwaited Whether the cluster waits for the verdict. If not, the handler must run longer, as long
   * as it takes to clear its failures.
   */
  verify(isAwaited: boolean): void {
    if (this.#epoch === null || this.#isFailing === false) return;
    const watched = this.#ownership?.isActive === true ? this.#ownership : null;
    const runMs = isAwaited ? Math.max(TIMES.worksAfterMs, 2 * this.#lastRanMs) : TIMES.lastRetryMs;
    const forMs = watched === null ? ACTIVATION_POLL_MS : runMs;
    this.#trial.set(
      () => {
        if (watched?.isActive !== true) return this.verify(isAwaited);
        if (isAwaited && this.#host.isInDoubt()) return this.verify(isAwaited);
        this.#isFailing = false;
        this.#host.onVerdict();
      },
      Math.min(forMs, TIMES.lastRetryMs),
    );
  }

  /**
   * Serves the shard at this epoch, or hands it over for `null`. When this returns, the shard is not owned at
   * any other epoch.
   */
  serve(epoch: number | null): void {
    if (epoch === this.#epoch) return;
    this.#turnTo(epoch);
    this.#ownership?.end();
    this.#queueIfDue();
  }

  /** Ends the shard gracefully while the lease runs out. Its requests get only `requestsMs` to finish. */
  hurry(requestsMs: number): void {
    this.serve(null);
    for (const keys of this.heldKeys) keys.hurry();
    this.#ownership?.hurry(requestsMs);
    this.#saver?.hurry(requestsMs);
  }

  giveUpKeyLoads(): void {
    this.#ownership?.giveUpKeyLoads();
  }

  saveInDanger(): void {
    for (const keys of this.heldKeys) keys.saveInDanger();
  }

  /** Gives up the values of `stateByKey` that fail to be saved, as an operator has asked. */
  discardUnsaved(): void {
    for (const keys of this.heldKeys) keys.discard();
  }

  /**
   * Takes a row that names this worker as the leader, and decides about the keys that it has kept. Nobody else has had the shard if
   * its epoch is the same. A fence opens an epoch too, but only on a shard whose row this worker has seen, and confirmed.
   */
  noteLed({ epoch, state }: Pick<WatchedAssignment, 'epoch' | 'state'>, maySave: boolean): void {
    if (this.#kept.isPaused && state !== 'draining' && epoch !== this.#ledEpoch) this.giveUpKeys();
    this.#ledEpoch = epoch;
    if (this.#kept.isPaused && maySave) this.#kept.resume();
  }

  /** Forgets the kept keys, because another worker has had the shard, or this one has stopped. */
  giveUpKeys(): void {
    if (!this.keepsKeys) return;
    const lost = this.#kept.drop();
    if (lost.length > 0) this.#host.monitor.keysLost({ resource: this.#resource, shard: this.#shard }, lost);
    this.#host.onIdle();
  }

  /** Stops at once, because another worker may own the shard at any moment. */
  interrupt(): void {
    this.#turnTo(null);
    this.#kept.pause();
    this.#ownership?.interrupt();
    this.#saver?.interrupt();
  }

  get heldKeys(): HeldKeys[] {
    return [...(this.#saver?.heldKeys ?? []), ...(this.#ownership?.heldKeys ?? []), ...this.#kept.held];
  }

  #turnTo(epoch: number | null): void {
    this.#hasWorked = this.hasWorked;
    this.#epoch = epoch;
    this.#lastEpoch = epoch ?? this.#lastEpoch;
    this.#ledEpoch = epoch ?? this.#ledEpoch;
    this.#sinceMs = this.#host.clock.now();
    this.#isFailing = null;
    // The failures are reset, so that a shard which returns and fails again is reported as quickly as the
    // first time.
    this.#failures = 0;
    this.#backoff.reset();
    this.#retry.clear();
    this.#trial.clear();
  }

  get #isDue(): boolean {
    const isFree = this.#ownership === null || (this.#ownership.hasOnlySaves && this.#mayOvertake);
    return this.#epoch !== null && isFree && !this.#retry.isSet;
  }

  /**
   * Whether a new ownership may start before the old one has saved its keys, because the move was called off
   * or the saves are stuck.
   */
  get #mayOvertake(): boolean {
    const ending = this.#ownership;
    const saves = ending?.isSaving === true ? ending.pendingSaves : null;
    return saves !== null && this.#saver === null && (saves.isStuck || ending?.shard.epoch !== this.#epoch);
  }

  #queueIfDue(): void {
    if (this.#epoch !== null && this.#mayOvertake && !this.#isDue) this.#ownership?.stopWaitingForSaves();
    if (!this.#isDue || this.#isQueued) return;
    this.#isQueued = true;
    this.#host.inOwnTurn(() => this.#start());
  }

  #start(): void {
    const epoch = this.#epoch;
    this.#isQueued = false;
    // The lease is checked by the clock, since after a pause of the process this may run before the lease's
    // timer.
    if (epoch === null || !this.#isDue || !this.#host.confirmRight()) return;
    const shard = { resource: this.#resource, shard: this.#shard, epoch };
    this.#saver ??= this.#ownership;
    const ownership: Ownership<Name, State> = new Ownership(shard, this.#host, {
      onFailed: (cause, ranMs) => this.#failed(cause, ranMs),
      onStuck: () => this.#stuck(),
      onSavesLinger: () => this.#queueIfDue(),
      onUnsaved: (keys) => this.#kept.add(keys),
      onEnded: () => {
        if (this.#saver === ownership) this.#saver = null;
        else this.#ownership = null;
        this.#queueIfDue();
        this.#host.onIdle();
      },
    });
    this.#ownership = ownership;
    this.#host.monitor.acquired(shard);
    ownership.start(this.#host.takePrepared());
  }

  /**
   * Handles an `onActivate` that has timed out. That counts as failing at once, since two more tries would
   * each take as long.
   */
  #stuck(): void {
    const { activateMs, onVerdict } = this.#host;
    this.#failed(`onActivate has not returned within ${activateMs} ms (activateMs)`, 0);
    this.#isFailing = true;
    onVerdict();
  }

  #failed(cause: unknown, ranMs: number): void {
    const { monitor, onVerdict } = this.#host;
    if (ranMs >= TIMES.lastRetryMs) {
      this.#failures = 0;
      this.#backoff.reset();
    }
    if (this.#failures === 0) this.#sinceMs = this.#host.clock.now();
    this.#error = reportedErrorOf(cause);
    this.#lastRanMs = ranMs;
    this.#hasWorked ||= ranMs >= TIMES.worksAfterMs;
    const delayMs = this.#backoff.next();
    this.#retry.set(() => this.#queueIfDue(), delayMs);
    const shard = { resource: this.#resource, shard: this.#shard };
    monitor.handlerFailed(shard, `failed, and is called again in ${delayMs} ms`, cause);
    if (++this.#failures % FAILURES_PER_RELEASE !== 0) return;
    this.#isFailing = true;
    onVerdict();
  }
}
