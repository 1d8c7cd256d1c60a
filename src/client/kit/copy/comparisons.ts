import type { SyncTimes } from '../../../platform/disk/sync-times.ts';
import type { ShardLog } from '../storage/shard-log.ts';
import type { SendToCopy } from './followers.ts';

/** A copy's request for the records from its end on. */
export interface FollowRequest {
  readonly broker: string;
  readonly incarnation: number;
  readonly end: number;
  readonly lastEpoch: number;
  /** Of its log below `end`. Absent if the log is empty, or its broker is older than release 0.4.0. */
  readonly digest?: string | undefined;
  readonly send: SendToCopy;
}

/**
 * - `continues`: the leader's log begins with the copy's
 * - `parts`: by their epochs, the logs have at most the records below `to` in common. The copy can check that by the digest
 * - `differs`: the logs have other records at the same epoch and offset, so they are of two histories
 */
export type Verdict =
  | { readonly kind: 'continues' | 'differs' }
  | { readonly kind: 'parts'; readonly to: number; readonly lastEpoch?: number; readonly digest?: string };

/** Compares the logs of copies with their leader's. Only the last request of each broker gets a verdict. */
export class Comparisons {
  readonly #log: ShardLog;
  readonly #reads: SyncTimes;
  readonly #onFailure: (error: unknown) => void;
  /** By broker: the request that waits for a read of the leader's log. */
  readonly #open = new Map<string, FollowRequest>();

  constructor(log: ShardLog, reads: SyncTimes, onFailure: (error: unknown) => void) {
    this.#log = log;
    this.#reads = reads;
    this.#onFailure = onFailure;
  }

  /** Calls back at once if nothing has to be read. */
  compare(request: FollowRequest, onVerdict: (verdict: Verdict) => void): void {
    const { broker, end, digest } = request;
    const to = this.#commonEnd(request);
    this.#open.delete(broker);
    if (digest === undefined || to === 0)
      return onVerdict(to === end ? { kind: 'continues' } : { kind: 'parts', to });
    this.#open.set(broker, request);
    this.#reads
      .measure(() => this.#log.digestBefore(to))
      .then((own) => {
        if (this.#open.get(broker) !== request) return;
        this.#open.delete(broker);
        if (own === null) return;
        if (to < end) onVerdict({ kind: 'parts', to, lastEpoch: this.#log.epochBefore(to), digest: own });
        else onVerdict({ kind: own === digest ? 'continues' : 'differs' });
      })
      .catch(this.#onFailure);
  }

  /** Gives no verdict to the open requests that fit, and returns their brokers. */
  cancel(fits: (request: FollowRequest) => boolean = () => true): string[] {
    const brokers = [...this.#open.values()].filter(fits).map(({ broker }) => broker);
    for (const broker of brokers) this.#open.delete(broker);
    return brokers;
  }

  /** Returns how far a copy's log matches the leader's, judged by the epoch of its last record; `end` if all of it does. */
  #commonEnd({ end, lastEpoch }: FollowRequest): number {
    const log = this.#log;
    if (end === 0) return 0;
    if (end <= log.end && log.epochBefore(end) === lastEpoch) return end;
    return Math.min(end - 1, log.endOfEpoch(lastEpoch));
  }
}
