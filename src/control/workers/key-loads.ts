import { isServing, type WorkerKeyLoads } from '../../../placement/model/index.ts';
import { failOutpacedKeyLoads, resourcesOf } from '../../../placement/service/index.ts';
import type { HeartbeatParams } from '../../node/index.ts';
import type { KeyLoadsMessage } from '../../protocol/index.ts';
import type { StateView } from '../../state/index.ts';

/**
 * How many successful loads are remembered for each worker and resource. The list must reach back to before
 * a late load began.
 */
const KEPT_SUCCESSES = 32;
/**
 * Two times that are closer than this belong to the same load, ms. Two heartbeats give slightly different
 * times for one load.
 */
const SAME_LOAD_MS = 400;
/** The factor by which a slow load of a worker of 0.6.0 fades with each heartbeat that has a later one. */
const SLOWEST_FADING = 15 / 16;

/**
 * What workers have reported in their heartbeats about the loads of their keys, converted to cluster time.
 */
export class ReportedKeyLoads {
  readonly #state: StateView;
  /** The last report of each worker. */
  readonly #reports = new Map<string, { readonly incarnation: number; readonly loads: WorkerKeyLoads[] }>();

  constructor(state: StateView) {
    this.#state = state;
  }

  note({ broker, incarnation, keyLoads }: HeartbeatParams, nowMs: number): void {
    const worker = keyLoads && this.#state.brokers.get(broker);
    if (keyLoads === undefined || worker?.incarnation !== incarnation) return this.forget(broker);
    const before = this.#reports.get(broker)?.loads ?? [];
    const resources = resourcesOf(worker);
    const loads = keyLoads
      .filter(({ resource }) => resources.includes(resource))
      .map((message) => {
        const earlier = before.find(({ resource }) => resource === message.resource);
        return { broker, ...inClusterTime(message, earlier, nowMs) };
      });
    this.#reports.set(broker, { incarnation, loads });
  }

  /** Returns the reports of the running workers, as the rules and health should see them. */
  list(nowMs: number): WorkerKeyLoads[] {
    const all = [...this.#reports].flatMap(([broker, { incarnation, loads }]) => {
      const row = this.#state.brokers.get(broker);
      return row?.incarnation === incarnation && isServing(row) ? loads : [];
    });
    return failOutpacedKeyLoads(all, this.#state.brokers, nowMs);
  }

  forget(broker: string): void {
    this.#reports.delete(broker);
  }
}

/**
 * Converts a worker's report from ages to cluster time.
 *
 * @param earlier - what the worker's earlier heartbeats have said
 */
function inClusterTime(
  { loaded, failed, overdue, ...timeless }: KeyLoadsMessage,
  earlier: WorkerKeyLoads | undefined,
  nowMs: number,
): Omit<WorkerKeyLoads, 'broker'> {
  const lastMs = nowMs - (loaded?.agoMs ?? 0);
  const before = earlier?.loadedAtMs.filter((ms) => ms < lastMs - SAME_LOAD_MS) ?? [];
  const loadedAtMs = loaded ? [...before, lastMs] : [];
  // A worker of 0.6.0 reports only its last load. Its slowest recent one stands in for the mean, so that quick keys do not hide slow ones.
  const slowestMs =
    (earlier?.meanMs ?? 0) * (before.length === earlier?.loadedAtMs.length ? SLOWEST_FADING : 1);
  const successes = {
    ...timeless,
    loadedAtMs: loadedAtMs.slice(-KEPT_SUCCESSES),
    tookMs: loaded?.tookMs ?? 0,
    ...(loaded && { meanMs: loaded.meanMs ?? Math.max(loaded.tookMs, slowestMs) }),
    ...(loaded?.quickestMs !== undefined && { quickestMs: loaded.quickestMs }),
    ...(overdue && { overdue: overdueInClusterTime(overdue, nowMs) }),
  };
  if (failed === undefined) return successes;
  const { agoMs, firstAgoMs, ...facts } = failed;
  return { ...successes, failed: { ...facts, atMs: nowMs - agoMs, firstAtMs: nowMs - firstAgoMs } };
}

function overdueInClusterTime(
  { firstAgoMs, ...facts }: NonNullable<KeyLoadsMessage['overdue']>,
  nowMs: number,
): NonNullable<WorkerKeyLoads['overdue']> {
  return { ...facts, firstAtMs: nowMs - firstAgoMs };
}
