import { isServing, type WorkerTraffic } from '../../../placement/model/index.ts';
import type { HeartbeatParams } from '../../node/index.ts';
import type { BrokerRow, StateView } from '../../state/index.ts';
import { resourcesOf, TIMES } from '../../../placement/service/index.ts';
import { RecentTime } from '../reports/recent-time.ts';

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
  readonly time: RecentTime;
  /** The hops to this worker that have failed since a hop last arrived. */
  hops: { failed: number; sinceMs: number; atMs: number } | null;
  /** Whether the worker says that it has never received a hop. */
  neverReached?: boolean;
  /** Whether the worker has been unreachable at some time, and has never been reached. */
  isMissed?: boolean;
}

/** What is known about the way to one running worker. */
export interface Reach {
  readonly broker: string;
  /**
   * - `reached`: it has received a hop, and is not unreachable now.
   * - `untried`: it has received none, and nothing shows that they fail.
   * - `lost`: it has received a hop once, and is unreachable now.
   * - `missed`: it has received none, although other workers have tried.
   */
  readonly state: 'reached' | 'untried' | 'lost' | 'missed';
  /** When a hop to it last failed, cluster time in ms. */
  readonly failedAtMs: number;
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
    const tally = this.#tallyOf(worker) ?? {
      incarnation,
      heardAtMs: nowMs,
      requests: null,
      time: new RecentTime(),
      hops: null,
    };
    this.#tallies.set(broker, tally);
    tally.heardAtMs = nowMs;
    if (requests.receivedHops > 0) tally.hops = null;
    tally.neverReached = requests.neverReached === true;
    tally.isMissed = tally.neverReached && (tally.isMissed === true || isUnreachable(tally, nowMs));
    if (requests.time !== undefined) tally.time.add(requests.time, nowMs);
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
      const isCut = isUnreachable(tally, nowMs);
      const missed = tally.isMissed === true && { wasNeverReached: true as const };
      if (ended === 0 && !isCut && !missed) return [];
      const time = tally.time.read(nowMs);
      return {
        broker,
        requests: Math.round(ended),
        failed: Math.round(failed),
        ...(time && { time }),
        isUnreachable: isCut,
        ...missed,
      };
    });
  }

  /** Returns the reach of every worker that reports counts. The list is empty unless some worker is `missed`. */
  listReach(nowMs: number): Reach[] {
    if (!this.#tallies.values().some(({ isMissed }) => isMissed)) return [];
    return [...this.#tallies].flatMap(([broker, tally]): Reach[] => {
      if (this.#state.brokers.get(broker)?.incarnation !== tally.incarnation) return [];
      const ifReached = isUnreachable(tally, nowMs) ? 'lost' : 'reached';
      const ifNever = tally.isMissed === true ? 'missed' : 'untried';
      return [
        {
          broker,
          state: tally.neverReached === true ? ifNever : ifReached,
          failedAtMs: tally.hops?.atMs ?? -Infinity,
        },
      ];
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

/**
 * The worker must also have sent heartbeats during the failures. Hops to a dead worker fail too, but that is a crash, and
 * not a fault of the release.
 */
function isUnreachable(tally: Tally, nowMs: number): boolean {
  const hops = recent(tally.hops, nowMs);
  return (
    hops !== null &&
    hops.failed >= UNREACHABLE_HOPS &&
    Math.min(hops.atMs, tally.heardAtMs) - hops.sinceMs >= TIMES.unreachableMs
  );
}

function recent<T extends { readonly atMs: number }>(counts: T | null, nowMs: number): T | null {
  return counts !== null && nowMs - counts.atMs < TIMES.requestsCountMs ? counts : null;
}
