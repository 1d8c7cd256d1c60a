import { EvenkeelError } from '../../errors.ts';
import { Backoff } from '../../platform/backoff.ts';
import type { Clock } from '../../platform/clock.ts';
import { ResettableTimer } from '../../platform/resettable-timer.ts';
import { unawaited } from '../../platform/unawaited.ts';
import type { OwnedShard } from './options.ts';

/** The pauses before a failed handler is called again. A handler that has run for `maxMs` starts with a clean record. */
const BACKOFF = { firstMs: 500, maxMs: 30_000 };
/** After this many failures the worker asks the cluster to give the shard to another. */
const FAILURES_PER_RELEASE = 3;

export interface RunnerHost<Name extends string> {
  readonly clock: Clock;
  readonly handOverMs: number;
  /** Returns whether the lease holds. If it does not, the host stops every runner. */
  readonly confirmLease: () => boolean;
  readonly onShard: (shard: OwnedShard<Name>) => unknown;
  readonly onError: (error: EvenkeelError) => void;
  /** No handler runs any more, or the wait for it is over. */
  readonly onIdle: () => void;
  /** The handler keeps failing. */
  readonly onFailing: () => void;
}

/** Runs the handler of one shard while the worker may serve it: one call at a time, and again after a failure. */
export class ShardRunner<Name extends string> {
  /** The present ownership. Its signal has not aborted. */
  owned: OwnedShard<Name> | null = null;
  readonly #resource: Name;
  readonly #shard: number;
  readonly #host: RunnerHost<Name>;
  readonly #backoff = new Backoff(BACKOFF);
  #epoch: number | null = null;
  #controller: AbortController | null = null;
  /** The call of the handler that the runner waits for. */
  #call: OwnedShard<Name> | null = null;
  readonly #retry: ResettableTimer;
  readonly #limit: ResettableTimer;
  #failures = 0;

  constructor(resource: Name, shard: number, host: RunnerHost<Name>) {
    this.#resource = resource;
    this.#shard = shard;
    this.#host = host;
    this.#retry = new ResettableTimer(host.clock);
    this.#limit = new ResettableTimer(host.clock);
  }

  get isIdle(): boolean {
    return this.#call === null;
  }

  /** Serves the shard at this epoch, or with `null` stops. Ownership of another epoch has ended when this returns. */
  serve(epoch: number | null): void {
    if (epoch === this.#epoch) return;
    this.#epoch = epoch;
    this.#retry.clear();
    if (this.#call !== null && !this.#limit.isSet)
      this.#limit.set(() => this.#stopWaiting(), this.#host.handOverMs);
    this.#abort();
    this.#startIfDue();
  }

  #abort(): void {
    const controller = this.#controller;
    this.owned = null;
    this.#controller = null;
    controller?.abort();
  }

  #startIfDue(): void {
    const epoch = this.#epoch;
    if (epoch === null || this.owned !== null || this.#call !== null || this.#retry.isSet) return;
    // After a pause of the process, this may run before the timer that notices the end of the lease.
    if (!this.#host.confirmLease()) return;
    this.#controller = new AbortController();
    this.owned = { resource: this.#resource, shard: this.#shard, epoch, signal: this.#controller.signal };
    this.#call = this.owned;
    unawaited(this.#run(this.owned));
  }

  async #run(call: OwnedShard<Name>): Promise<void> {
    const startedAtMs = this.#host.clock.now();
    try {
      await this.#host.onShard(call);
    } catch (error) {
      this.#failed(call, error, this.#host.clock.now() - startedAtMs);
    }
    if (this.#call === call) this.#finish();
  }

  #failed({ signal }: OwnedShard<Name>, cause: unknown, ranMs: number): void {
    const { onError, onFailing } = this.#host;
    const why = cause instanceof Error ? cause.message : String(cause);
    if (signal.aborted) {
      const isAbort = cause instanceof Error && cause.name === 'AbortError';
      if (!isAbort) onError(this.#error('internal', `failed while it stopped: ${why}`, cause));
      return;
    }
    if (ranMs >= BACKOFF.maxMs) {
      this.#failures = 0;
      this.#backoff.reset();
    }
    const delayMs = this.#backoff.next();
    this.#retry.set(() => this.#startIfDue(), delayMs);
    this.#abort();
    onError(this.#error('internal', `failed, and is called again in ${delayMs} ms: ${why}`, cause));
    if (++this.#failures % FAILURES_PER_RELEASE === 0) onFailing();
  }

  #stopWaiting(): void {
    const { handOverMs, onError } = this.#host;
    const what = `has not returned ${handOverMs} ms after its signal aborted; the shard no longer waits for it`;
    onError(this.#error('deadline_exceeded', what));
    this.#finish();
  }

  #finish(): void {
    this.#limit.clear();
    this.#call = null;
    this.#startIfDue();
    this.#host.onIdle();
  }

  #error(code: 'internal' | 'deadline_exceeded', what: string, cause?: unknown): EvenkeelError {
    const data = { resource: this.#resource, shard: this.#shard };
    const error = new EvenkeelError(code, `the handler of ${data.resource}/${data.shard} ${what}`, data);
    if (cause !== undefined) error.cause = cause;
    return error;
  }
}
