// Gives the direct calls of a run the patience that Kafka's tools have by themselves.
import type { Clock, Timer } from '../../../platform/clock.ts';
import { SLOW_MS } from '../call-failure.ts';
import type { Workspace } from '../directory/workspace.ts';
import { sleep } from '../sleep.ts';
import type { Brokers } from './brokers.ts';
import { Unanswered } from './outcomes.ts';

/** A read is repeated for as long as Kafka's own client would try. A broker that has died stays listed until its session ends. */
const PATIENCE_MS = 60_000;
const REPEAT_MS = 1_000;
/** A broker learns of a change a moment after the controller has confirmed it, so a read keeps this distance from a write. */
const SETTLE_MS = 500;
/** An interrupted run waits this long for the answer to a write, so that its last poll shows the effect. */
const LAST_WRITE_MS = 2_000;

export interface CallOptions {
  readonly brokers: Brokers;
  readonly clock: Clock;
  readonly note: (text: string) => void;
  readonly workspace: Pick<Workspace, 'checkLock'>;
  /** Without a signal, the operator could not end a wait, so a read is not repeated. */
  readonly signal: AbortSignal | undefined;
  /** When the process has last changed the cluster. */
  readonly lastWrite: { atMs: number };
}

export class Calls {
  readonly #options: CallOptions;

  constructor(options: CallOptions) {
    this.#options = options;
  }

  async read<T>(call: () => Promise<T>): Promise<T> {
    const { brokers, clock, signal, lastWrite, note } = this.#options;
    const settleMs = lastWrite.atMs + SETTLE_MS - clock.now();
    if (settleMs > 0) await sleep(clock, settleMs, signal);
    const startMs = clock.now();
    for (let isNoted = false; ;) {
      try {
        return await this.#untilAborted(call, 0);
      } catch (error) {
        const waitedMs = clock.now() - startMs;
        const mayRepeat = error instanceof Unanswered && signal !== undefined && brokers.hasAnswered;
        if (!mayRepeat || waitedMs >= PATIENCE_MS) throw error;
        if (waitedMs >= SLOW_MS && !isNoted) note(`${error.message}. The run keeps trying`);
        isNoted = waitedMs >= SLOW_MS;
        await sleep(clock, REPEAT_MS, signal);
      }
    }
  }

  /** A write is not repeated here, since the run must first poll the cluster again. */
  async write<T>(call: () => Promise<T>): Promise<T> {
    const { clock, workspace, lastWrite } = this.#options;
    workspace.checkLock();
    try {
      return await this.#untilAborted(call, LAST_WRITE_MS);
    } finally {
      lastWrite.atMs = clock.now();
    }
  }

  /** The library cannot abort a request, so this only stops waiting for it. */
  async #untilAborted<T>(call: () => Promise<T>, graceMs: number): Promise<T> {
    const { clock, signal } = this.#options;
    signal?.throwIfAborted();
    let timer: Timer | undefined;
    let abort = (): void => {};
    const aborted = new Promise<never>((_resolve, reject) => {
      abort = () => void (timer = clock.setTimeout(() => reject(signal!.reason as Error), graceMs));
    });
    signal?.addEventListener('abort', abort, { once: true });
    try {
      return await Promise.race([call(), aborted]);
    } finally {
      signal?.removeEventListener('abort', abort);
      if (timer !== undefined) clock.clearTimeout(timer);
      signal?.throwIfAborted();
    }
  }
}
