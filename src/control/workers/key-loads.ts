import { isServing, type WorkerLoads } from '../../../placement/model/index.ts';
import { resourcesOf } from '../../../placement/service/index.ts';
import type { HeartbeatParams } from '../../node/index.ts';
import type { KeyLoadsMessage } from '../../protocol/index.ts';
import type { StateView } from '../../state/index.ts';

/** How many times of successful loads are kept for each worker and resource. They must reach back beyond an overdue load. */
const KEPT_SUCCESSES = 32;
/** Two heartbeats date one load a little differently. Times that are closer than this are those of one load, ms. */
const SAME_LOAD_MS = 400;

/** What workers have said in their heartbeats about the loads of their keys, in cluster time. */
export class KeyLoads {
  readonly #state: StateView;
  /** By worker. */
  readonly #reports = new Map<string, { readonly incarnation: number; readonly loads: WorkerLoads[] }>();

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
        const earlier = before.find(({ resource }) => resource === message.resource)?.loadedAtMs ?? [];
        return { broker, ...inClusterTime(message, earlier, nowMs) };
      });
    this.#reports.set(broker, { incarnation, loads });
  }

  /** Returns those of the workers that run. */
  list(): WorkerLoads[] {
    return [...this.#reports].flatMap(([broker, { incarnation, loads }]) => {
      const row = this.#state.brokers.get(broker);
      return row?.incarnation === incarnation && isServing(row) ? loads : [];
    });
  }

  forget(broker: string): void {
    this.#reports.delete(broker);
  }
}

/** @param earlier - the times of the successes in earlier heartbeats */
function inClusterTime(
  { resource, loaded, failed }: KeyLoadsMessage,
  earlier: readonly number[],
  nowMs: number,
): Omit<WorkerLoads, 'broker'> {
  const lastMs = nowMs - (loaded?.agoMs ?? 0);
  const loadedAtMs = loaded ? [...earlier.filter((ms) => ms < lastMs - SAME_LOAD_MS), lastMs] : [];
  const successes = { resource, loadedAtMs: loadedAtMs.slice(-KEPT_SUCCESSES), tookMs: loaded?.tookMs ?? 0 };
  if (failed === undefined) return successes;
  const { agoMs, firstAgoMs, ...facts } = failed;
  return { ...successes, failed: { ...facts, atMs: nowMs - agoMs, firstAtMs: nowMs - firstAgoMs } };
}
