import type { SyncTimes } from '../../../platform/disk/sync-times.ts';
import { differ, tailStart, type Digests } from '../storage/digest.ts';
import type { ShardLog } from '../storage/shard-log.ts';
import type { Link } from './link.ts';
import type { SendToCopy } from './protocol.ts';

/** A copy's request for the records from its end on. */
export interface FollowRequest extends Digests {
  readonly broker: string;
  readonly incarnation: number;
  readonly end: number;
  readonly lastEpoch: number;
  /** Absent if its storage or its release cannot trim. */
  readonly start?: number | undefined;
  /** The most records that it takes in one message, if that is less than usual. */
  readonly maxRecords?: number;
  /** Whether its release reads the message `acknowledged`. */
  readonly readsAcknowledged?: boolean;
  /** Without it, records are sent at once. */
  readonly link?: Link;
  readonly send: SendToCopy;
}

/**
 * - `continues`: the leader's log begins with the copy's
 * - `parts`: by their epochs, the logs have at most the records below `to` in common. The copy can check that by the digest
 * - `differs`: the logs have other records at the same epoch and offset, so they are of two histories
 * - `apart`: they have at most the records below `to` in common, and one of the logs has trimmed those
 */
export type Verdict =
  | { readonly kind: 'continues' | 'differs' }
  | { readonly kind: 'apart'; readonly to: number }
  | ({ readonly kind: 'parts'; readonly to: number; readonly lastEpoch?: number } & Digests);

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
    const { broker, start = 0, end, digest, tail } = request;
    const to = this.#commonEnd(request);
    this.#open.delete(broker);
    if (this.#isApart(start, to)) return onVerdict({ kind: 'apart', to });
    if ((digest ?? tail) === undefined || to === start)
      return onVerdict(to === end ? { kind: 'continues' } : { kind: 'parts', to });
    this.#open.set(broker, request);
    this.#reads
      .measure(() => this.#log.digestsBefore(to, start))
      .then((own) => {
        if (this.#open.get(broker) !== request) return;
        this.#open.delete(broker);
        if (own === null) this.compare(request, onVerdict);
        else if (to < end) onVerdict({ kind: 'parts', to, lastEpoch: this.#log.epochBefore(to), ...own });
        else onVerdict({ kind: differ(own, request) ? 'differs' : 'continues' });
      })
      .catch(this.#onFailure);
  }

  /** Gives no verdict to the open requests that fit, and returns their brokers. */
  cancel(fits: (request: FollowRequest) => boolean = () => true): string[] {
    const brokers = [...this.#open.values()].filter(fits).map(({ broker }) => broker);
    for (const broker of brokers) this.#open.delete(broker);
    return brokers;
  }

  /** Without a record in common, a copy can go on only if both logs begin at the same offset. */
  #isApart(start: number, to: number): boolean {
    const own = this.#log.start;
    return to > start ? tailStart(start, to) < own : start !== own;
  }

  /** Returns how far a copy's log matches the leader's, judged by the epoch of its last record; `end` if all of it does. */
  #commonEnd({ start = 0, end, lastEpoch }: FollowRequest): number {
    const log = this.#log;
    if (end <= Math.max(start, log.start)) return end;
    if (end <= log.end && log.epochBefore(end) === lastEpoch) return end;
    return Math.min(end - 1, log.endOfEpoch(lastEpoch));
  }
}
