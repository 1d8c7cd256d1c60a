// Gives the direct calls of a run the patience that Kafka's tools have by themselves.
import type { Clock } from '../../../platform/clock.ts';
import { sleep } from '../../../platform/waits.ts';
import { SLOW_MS } from '../call-failure.ts';
import type { Workspace } from '../directory/workspace.ts';
import type { Brokers } from './brokers.ts';
import { reassignmentsIn } from './describe-topics.ts';
import { Unanswered } from './outcomes.ts';

/** A read is repeated for as long as Kafka's own client would try. A broker that has died stays listed until its session ends. */
const PATIENCE_MS = 60_000;
const REPEAT_MS = 1_000;
/** A broker learns of a change a moment after the controller has confirmed it, so a read keeps this distance from a write. */
const SETTLE_MS = 500;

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

/** Repeats a read that has had no answer, unless the cluster has never answered. */
export async function patiently<T>(
  read: () => Promise<T>,
  patienceMs: number,
  { brokers, clock, note, signal }: Pick<CallOptions, 'brokers' | 'clock' | 'note'> & Partial<CallOptions>,
): Promise<T> {
  const startMs = clock.now();
  for (let isNoted = false; ;) {
    try {
      return await read();
    } catch (error) {
      const waitedMs = clock.now() - startMs;
      if (!(error instanceof Unanswered) || !brokers.hasAnswered || waitedMs >= patienceMs) throw error;
      if (waitedMs >= SLOW_MS && !isNoted) note(`${error.message}. The command keeps trying`);
      isNoted = waitedMs >= SLOW_MS;
      await sleep(clock, REPEAT_MS, signal);
    }
  }
}

export class Calls {
  readonly #options: CallOptions;

  constructor(options: CallOptions) {
    this.#options = options;
  }

  /** Returns an answer that is current: the controller has answered through the broker that gave it. */
  async read<T>(call: () => Promise<T>): Promise<T> {
    const { brokers, clock, signal, lastWrite } = this.#options;
    const settleMs = lastWrite.atMs + SETTLE_MS - clock.now();
    if (settleMs > 0) await sleep(clock, settleMs, signal);
    const current = async (): Promise<T> => {
      const answer = await call();
      if (brokers.isProven) return answer;
      await reassignmentsIn(brokers);
      const again = await call();
      if (brokers.isProven) return again;
      throw new Unanswered('reading the cluster', 'no broker that reaches the controller keeps answering');
    };
    return patiently(
      () => this.#untilAborted(current),
      signal === undefined ? 0 : PATIENCE_MS,
      this.#options,
    );
  }

  /**
   * A write is not repeated here, since the run must first poll the cluster again. An interrupt waits for its answer, because
   * the run would forget a setting that took effect only after its last poll.
   */
  async write<T>(call: () => Promise<T>): Promise<T> {
    const { clock, signal, workspace, lastWrite } = this.#options;
    signal?.throwIfAborted();
    workspace.checkLock();
    try {
      return await call();
    } finally {
      lastWrite.atMs = clock.now();
      signal?.throwIfAborted();
    }
  }

  /** The library cannot abort a request, so this only stops waiting for it. */
  #untilAborted<T>(call: () => Promise<T>): Promise<T> {
    const { signal } = this.#options;
    return new Promise((resolve, reject) => {
      signal?.throwIfAborted();
      const abort = (): void => reject(signal!.reason as Error);
      signal?.addEventListener('abort', abort, { once: true });
      call()
        .finally(() => signal?.removeEventListener('abort', abort))
        .then(resolve, reject);
    });
  }
}
