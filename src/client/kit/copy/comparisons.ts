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
  /** The offset of the copy's first record. It is absent if the copy's storage cannot trim. */
  readonly start?: number | undefined;
  /** Set if the copy wants the message `compared`. */
  readonly uncompared?: true;
  /** Whether the copy answers the message `probe`. */
  readonly answersProbes?: boolean;
  /** The shared connection at which senders queue. Without one, records are sent at once. */
  readonly link?: Link;
  readonly send: SendToCopy;
}

/**
 * The result of comparing a copy's log with the leader's.
 *
 * - `continues`: the copy's log is a prefix of the leader's.
 * - `parts`: judged by epochs, the logs share at most the records below `to`. The copy can check those by the
 *   digest.
 * - `differs`: the logs have different records at the same epoch and offset, so they come from two histories.
 * - `apart`: the logs share at most the records below `to`, and one of them has trimmed those.
 */
export type Verdict =
  | { readonly kind: 'continues' | 'differs' }
  | { readonly kind: 'apart'; readonly to: number }
  | ({ readonly kind: 'parts'; readonly to: number; readonly lastEpoch?: number } & Digests);

/**
 * Compares the logs of copies with their leader's log. Only the latest request of each broker gets a verdict.
 */
export class Comparisons {
  readonly #log: ShardLog;
  readonly #reads: SyncTimes;
  readonly #onFailure: (error: unknown) => void;
  /** For each broker, the request that waits for a read of the leader's log. */
  readonly #open = new Map<string, FollowRequest>();

  constructor(log: ShardLog, reads: SyncTimes, onFailure: (error: unknown) => void) {
    this.#log = log;
    this.#reads = reads;
    this.#onFailure = onFailure;
  }

  /**
   * Compares the requesting copy's log with the leader's. `onVerdict` is called synchronously if no record
   * has to be read.
   */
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

  /** Drops the open requests that match, without a verdict, and returns their brokers. */
  cancel(fits: (request: FollowRequest) => boolean = () => true): string[] {
    const brokers = [...this.#open.values()].filter(fits).map(({ broker }) => broker);
    for (const broker of brokers) this.#open.delete(broker);
    return brokers;
  }

  /**
   * Whether trims have left the logs too few common records to compare. With none in common, a copy can
   * continue only if both logs begin at the same offset.
   */
  #isApart(start: number, to: number): boolean {
    const own = this.#log.start;
    return to > start ? tailStart(start, to) < own : start !== own;
  }

  /**
   * Returns the offset up to which a copy's log may match the leader's, judged by the epoch of its last
   * record. That is `end` if the whole log matches.
   */
  #commonEnd({ start = 0, end, lastEpoch }: FollowRequest): number {
    const log = this.#log;
    if (end <= Math.max(start, log.start)) return end;
    if (end <= log.end && log.epochBefore(end) === lastEpoch) return end;
    return Math.min(end - 1, log.endOfEpoch(lastEpoch));
  }
}
