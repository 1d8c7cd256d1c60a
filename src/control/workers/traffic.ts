import { isServing, type WorkerTraffic } from '../../../placement/model/index.ts';
import type { HeartbeatParams } from '../../node/index.ts';
import type { BrokerRow, StateView } from '../../state/index.ts';
import { resourcesOf, TIMES } from '../../../placement/service/index.ts';

/** A worker is judged by about this many of its last requests. */
const RECENT_REQUESTS = 100;
/**
 * An owner counts as unreachable once this many hops to it have failed, and none has arrived. A hop is a
 * request that one worker passes to another.
 */
const UNREACHABLE_HOPS = 5;

/** The counts of one worker. Times are cluster time, ms. */
interface Tally {
  readonly incarnation: number;
  heardAtMs: number;
  requests: { ended: number; failed: number; atMs: number } | null;
  /** The hops to this worker that have failed since a hop last arrived. */
  hops: { failed: number; sinceMs: number; atMs: number } | null;
}

/** Adds up the requests and hops that workers report in their heartbeats. */
export class Traffic {
  readonly #state: StateView;
  /** The counts by worker id. Only workers that report counts have an entry. */
  readonly #tallies = new Map<string, Tally>();

  constructor(state: StateView) {
    this.#state = state;
  }

  note({ broker, incarnation, requests }: HeartbeatParams, nowMs: number): void {
    const worker = this.#state.brokers.get(broker);
    if (requests === undefined || worker?.incarnation !== incarnation) return;
    const tally = this.#tallyOf(worker) ?? { incarnation, heardAtMs: nowMs, requests: null, hops: null };
    this.#tallies.set(broker, tally);
    tally.heardAtMs = nowMs;
    if (requests.receivedHops > 0) tally.hops = null;
    if (requests.ended > 0) {
      const before = recent(tally.requests, nowMs) ?? { ended: 0, failed: 0 };
      const kept = Math.min(1, Math.max(0, RECENT_REQUESTS - requests.ended) / Math.max(1, before.ended));
      const failed = kept * before.failed + Math.min(requests.failed, requests.ended);
      tally.requests = { ended: kept * before.ended + requests.ended, failed, atMs: nowMs };
    }
    for (const { to, count } of requests.failedHops ?? []) this.#hopsFailed(worker, to, count, nowMs);
  }

  /** Returns the running workers that have had requests lately, or are unreachable. */
  list(nowMs: number): WorkerTraffic[] {
    return [...this.#tallies].flatMap(([broker, tally]) => {
      const row = this.#state.brokers.get(broker);
      if (row?.incarnation !== tally.incarnation || !isServing(row) || row.shutdown !== undefined) return [];
      const { ended = 0, failed = 0 } = recent(tally.requests, nowMs) ?? {};
      const hops = recent(tally.hops, nowMs);
      // The worker must also have sent heartbeats during the failures. Hops to a dead worker fail too, but
      // that is a crash, and not a fault of the release.
      const isUnreachable =
        hops !== null &&
        hops.failed >= UNREACHABLE_HOPS &&
        Math.min(hops.atMs, tally.heardAtMs) - hops.sinceMs >= TIMES.unreachableMs;
      if (ended === 0 && !isUnreachable) return [];
      return { broker, requests: Math.round(ended), failed: Math.round(failed), isUnreachable };
    });
  }

  forget(broker: string): void {
    this.#tallies.delete(broker);
  }

  /**
   * Counts failed hops against the worker `to`. The report is believed only from a worker of the same
   * resource.
   */
  #hopsFailed(from: BrokerRow, to: string, count: number, nowMs: number): void {
    const owner = this.#state.brokers.get(to);
    const tally = owner && this.#tallyOf(owner);
    if (!tally || !resourcesOf(from).some((resource) => resourcesOf(owner).includes(resource))) return;
    const { failed = 0, sinceMs = nowMs } = recent(tally.hops, nowMs) ?? {};
    tally.hops = { failed: failed + count, sinceMs, atMs: nowMs };
  }

  #tallyOf({ id, incarnation }: BrokerRow): Tally | undefined {
    const tally = this.#tallies.get(id);
    return tally?.incarnation === incarnation ? tally : undefined;
  }
}

function recent<T extends { readonly atMs: number }>(counts: T | null, nowMs: number): T | null {
  return counts !== null && nowMs - counts.atMs < TIMES.requestsCountMs ? counts : null;
}
