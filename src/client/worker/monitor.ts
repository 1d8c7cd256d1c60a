import { EvenkeelError } from '../../errors.ts';
import { counted } from '../../platform/text/counted.ts';
import { describeThrown } from '../../platform/thrown.ts';
import type { WorkerMetric } from '../metrics.ts';
import type { PendingSaves, UnsavedKey } from './keys/key-scope.ts';
import { errorLineOf } from '../session/unserved-report.ts';
import { keyText } from './keys/key-text.ts';
import { RequestCounts, type RequestOutcome } from './request-counts.ts';
import { STORE_HELP, StoreRecord } from './store-record.ts';

/**
 * What a worker is doing.
 *
 * - `joining`: the worker has not had a lease yet. Only events show this state, because `joinCluster`
 *   resolves after it.
 * - `serving`: the worker may serve all its resources, whether or not it owns a shard. Exclusive ones need a
 *   lease.
 * - `withoutLease`: the cluster is out of reach or refuses the worker. It owns no exclusive shard, and keeps
 *   trying.
 * - `closing`: `close` is handing the shards over.
 * - `stopped`: the worker has closed, or another process has replaced it. This state is final.
 */
export type WorkerState = 'joining' | 'serving' | 'withoutLease' | 'closing' | 'stopped';

/** What `onEvent` gets. Each `acquired` is followed by one `released`, with an `activated` between them if the shard got that far. */
export type WorkerEvent<Name extends string = string> =
  | { readonly type: 'state'; readonly state: WorkerState; readonly previous: WorkerState }
  | { readonly type: 'acquired'; readonly resource: Name; readonly shard: number; readonly epoch: number }
  | {
      readonly type: 'activated' | 'released';
      readonly resource: Name;
      readonly shard: number;
      readonly epoch: number;
      /**
       * For `activated`, how long `onActivate` took. For `released`, how long the handlers and requests took
       * to finish.
       */
      readonly durationMs: number;
    };

/** The help text of each metric, keyed by its name without the prefix. A counter's name ends in `_total`. */
const HELP = {
  has_lease: '1 while the worker has a lease, else 0',
  shards: 'Shards that the worker owns',
  requests_in_flight: 'Requests and calls whose work is under way on this worker',
  requests_total: 'Requests and calls whose work has begun on this worker',
  requests_completed_total: 'Requests and calls whose work has ended on this worker',
  request_failures_total:
    'Completed requests and calls that threw, got a status of 500 or more, or were not answered in time',
  request_duration_seconds_total: 'Time from the beginning of their work until their answers began',
  request_wait_seconds_total:
    'Time for which requests and calls have waited for a shard that was moving or starting',
  requests_refused_total: 'Requests and calls for a shard that the worker did not own',
  shards_acquired_total: 'Times that the worker began to own a shard',
  shards_released_total: 'Times that the worker was done with a shard',
  handler_failures_total: 'Errors thrown by onPrepare, onActivate, onShard or onDeactivate',
  hand_over_timeouts_total:
    'Times that a shard stopped waiting for its work after handOverMs, or for its save',
  leases_lost_total: 'Times that the worker lost its lease',
  requests_forwarded_total: 'Requests, upgrades and calls that were passed on, or waited for an owner',
  requests_given_up_total:
    'Requests and upgrades that the worker answered with 502 or 503, and calls that no owner answered',
  ...STORE_HELP,
} as const;

type Gauges = Record<'has_lease' | 'shards', number>;

interface ShardAt<Name> {
  readonly resource: Name;
  readonly shard: number;
  readonly epoch: number;
}

interface UnsavedKeys<Name> {
  readonly resource: Name;
  readonly shard: number;
  readonly keys: number;
  readonly names: readonly string[];
}

interface MonitorOptions<Name extends string> {
  readonly id: string;
  readonly onError?: ((error: EvenkeelError) => void) | undefined;
  readonly onEvent?: ((event: WorkerEvent<Name>) => void) | undefined;
}

/**
 * Tells the program what its worker does, through errors, events and counts. Callbacks run in their own
 * microtask, so one that throws cannot leave a step of the worker half done.
 */
export class WorkerMonitor<Name extends string> {
  readonly requests = new RequestCounts();
  readonly store = new StoreRecord();
  readonly #options: MonitorOptions<Name>;
  readonly #counts: Record<Exclude<keyof typeof HELP, keyof Gauges | keyof typeof STORE_HELP>, number> = {
    requests_in_flight: 0,
    requests_total: 0,
    requests_completed_total: 0,
    request_failures_total: 0,
    request_duration_seconds_total: 0,
    request_wait_seconds_total: 0,
    requests_refused_total: 0,
    shards_acquired_total: 0,
    shards_released_total: 0,
    handler_failures_total: 0,
    hand_over_timeouts_total: 0,
    leases_lost_total: 0,
    requests_forwarded_total: 0,
    requests_given_up_total: 0,
  };
  #state: WorkerState = 'joining';
  #hasReportedLoss = false;
  /** The shards that have just been lost with unsaved keys. They are reported together. */
  #lost: { readonly shards: UnsavedKeys<Name>[]; worst: UnsavedKey | null } | null = null;
  #lastFailedSave: EvenkeelError | null = null;
  #reportsStuckSaves = true;

  constructor(options: MonitorOptions<Name>) {
    this.#options = options;
  }

  /** How many ownerships have begun and not ended. */
  get openOwnerships(): number {
    return this.#counts.shards_acquired_total - this.#counts.shards_released_total;
  }

  /**
   * The latest error that may have lost state: `onDeactivate` threw or timed out, or unsaved keys were lost.
   */
  get lastFailedSave(): EvenkeelError | null {
    this.#reportLostKeys();
    return this.#lastFailedSave;
  }

  metrics(gauges: Gauges): WorkerMetric[] {
    const values = { ...gauges, ...this.#counts, ...this.store.metrics() };
    return (Object.keys(HELP) as (keyof typeof HELP)[]).map((name) => ({
      name: `evenkeel_worker_${name}`,
      help: HELP[name],
      type: name.endsWith('_total') ? 'counter' : 'gauge',
      value: values[name],
    }));
  }

  /** Records the worker's state, and emits an event if it has changed. */
  stateIs(state: WorkerState): void {
    const previous = this.#state;
    if (state === previous) return;
    this.#state = state;
    this.#emit({ type: 'state', state, previous });
  }

  leaseLost(): void {
    this.#counts.leases_lost_total++;
  }

  acquired({ resource, shard, epoch }: ShardAt<Name>): void {
    this.#counts.shards_acquired_total++;
    this.#hasReportedLoss = false;
    this.#emit({ type: 'acquired', resource, shard, epoch });
  }

  activated({ resource, shard, epoch }: ShardAt<Name>, durationMs: number): void {
    this.#emit({ type: 'activated', resource, shard, epoch, durationMs });
  }

  released({ resource, shard, epoch }: ShardAt<Name>, durationMs: number): void {
    this.#counts.shards_released_total++;
    this.#reportsStuckSaves = true;
    this.#emit({ type: 'released', resource, shard, epoch, durationMs });
  }

  requestBegan(): void {
    this.#counts.requests_total++;
    this.#counts.requests_in_flight++;
  }

  requestEnded(): void {
    this.#counts.requests_in_flight--;
  }

  /** @param tookMs The time until the answer began. A streamed answer may go on for much longer. */
  requestCompleted(outcome: RequestOutcome, tookMs: number): void {
    if (outcome === 'skipped') return;
    this.requests.requestEnded(outcome, tookMs);
    this.#counts.requests_completed_total++;
    this.#counts.request_duration_seconds_total += tookMs / 1_000;
    if (outcome !== 'succeeded') this.#counts.request_failures_total++;
  }

  requestWaited(ms: number): void {
    this.#counts.request_wait_seconds_total += ms / 1_000;
  }

  requestRefused(): void {
    this.#counts.requests_refused_total++;
  }

  requestForwarded(): void {
    this.#counts.requests_forwarded_total++;
  }

  requestGivenUp(): void {
    this.#counts.requests_given_up_total++;
  }

  handlerFailed(
    { resource, shard }: Omit<ShardAt<Name>, 'epoch'>,
    what: string,
    cause: unknown,
  ): EvenkeelError {
    const why = describeThrown(cause);
    const message = `the handler of ${resource}/${shard} ${what}: ${why}`;
    const error = new EvenkeelError('internal', message, { resource, shard });
    if (cause !== undefined) error.cause = cause;
    this.#counts.handler_failures_total++;
    this.report(error);
    return error;
  }

  drainTimedOut({ resource, shard }: ShardAt<Name>, afterMs: number): void {
    const message =
      `a handler or request of ${resource}/${shard} has not returned ${afterMs} ms after its signal aborted; ` +
      'the shard no longer waits for it';
    this.#counts.hand_over_timeouts_total++;
    this.report(new EvenkeelError('deadline_exceeded', message, { resource, shard }));
  }

  saveTimedOut(shard: ShardAt<Name>, afterMs: number): void {
    this.#counts.hand_over_timeouts_total++;
    this.report(this.#unsaved(shard, `within ${afterMs} ms (handOverMs and saveMs), so state may be lost`));
  }

  saveFailed(shard: ShardAt<Name>, cause: unknown): void {
    this.#lastFailedSave = this.handlerFailed(shard, 'failed while it stopped, so state may be lost', cause);
  }

  /**
   * Reports that a shard's saves are stuck. A failing store hits many shards at once, so only the first is
   * reported.
   */
  savesStuck({ resource, shard }: ShardAt<Name>, { keys, key, failure }: PendingSaves): void {
    const error = failure === null ? 'no call has returned' : errorLineOf(failure.cause);
    const message =
      `saves keep failing for ${counted(keys, 'key')} of ${resource}/${shard}, and perhaps of other shards, ` +
      `so the worker keeps them and goes on trying: ${error} (the key is ${keyText(key)})`;
    this.#counts.hand_over_timeouts_total++;
    if (this.#reportsStuckSaves)
      this.report(
        new EvenkeelError('deadline_exceeded', message, { resource, shard, key, reason: 'saves_stuck' }),
      );
    this.#reportsStuckSaves = false;
  }

  /** Records that a shard was lost with these keys unsaved. */
  keysLost({ resource, shard }: Omit<ShardAt<Name>, 'epoch'>, keys: readonly UnsavedKey[]): void {
    const names = keys.map(({ name }) => name);
    if (this.#lost === null) queueMicrotask(() => this.#reportLostKeys());
    this.#lost ??= { shards: [], worst: null };
    this.#lost.shards.push({ resource, shard, keys: names.length, names });
    this.#lost.worst ??= keys.find(({ failure }) => failure !== null) ?? null;
  }

  keyDiscarded({ resource, shard }: ShardAt<Name>, key: string): void {
    const message = `an operator has discarded the unsaved changes of the key ${keyText(key)} of ${resource}/${shard}`;
    this.report(new EvenkeelError('internal', message, { resource, shard, key, reason: 'discarded' }));
  }

  /**
   * Reports that a shard was lost before `onDeactivate` had saved it. The end of a lease hits all shards at
   * once, so only the first is reported.
   */
  lostBeforeSave(shard: ShardAt<Name>): void {
    const when = 'before the worker lost the shard, so state may be lost, also of its other shards';
    const error = this.#unsaved(shard, when);
    if (!this.#hasReportedLoss) this.report(error);
    this.#hasReportedLoss = true;
  }

  report(error: EvenkeelError): void {
    const { id, onError } = this.#options;
    const print = (): void => {
      const stack = error.cause instanceof Error ? `${error.cause.stack}\n` : '';
      process.stderr.write(`evenkeel: worker ${id}: ${error.message}\n${stack}`);
    };
    queueMicrotask(() => (onError ?? print)(error));
  }

  #reportLostKeys(): void {
    if (this.#lost === null) return;
    const { shards, worst } = this.#lost;
    this.#lost = null;
    const total = shards.reduce((sum, { keys }) => sum + keys, 0);
    const list = shards.map(({ resource, shard, keys }) => `${keys} of ${resource}/${shard}`).join(', ');
    const message =
      `the worker has given its shards up before it could save ${counted(total, 'key')}, so state may be lost: ${list}` +
      (worst?.failure ? `; the save has failed: ${errorLineOf(worst.failure.cause)}` : '') +
      ` (${total === 1 ? 'the key is' : 'one of them is'} ${keyText(worst?.name ?? shards[0]!.names[0]!)})`;
    const { resource, shard } = shards[0]!;
    const data = { resource, shard, reason: 'not_saved', unsaved: shards };
    this.report((this.#lastFailedSave = new EvenkeelError('deadline_exceeded', message, data)));
  }

  #unsaved({ resource, shard }: ShardAt<Name>, when: string): EvenkeelError {
    const message = `onDeactivate of ${resource}/${shard} has not finished ${when}`;
    const data = { resource, shard, reason: 'not_saved' };
    return (this.#lastFailedSave = new EvenkeelError('deadline_exceeded', message, data));
  }

  #emit(event: WorkerEvent<Name>): void {
    const { onEvent } = this.#options;
    if (onEvent !== undefined) queueMicrotask(() => onEvent(event));
  }
}
