import { isServing, type WorkerKeyLoads } from '../../../placement/model/index.ts';
import { resourcesOf } from '../../../placement/service/index.ts';
import type { HeartbeatParams } from '../../node/index.ts';
import type { KeyLoadsMessage } from '../../protocol/index.ts';
import type { StateView } from '../../state/index.ts';

/** What workers have last reported about the loads of their keys and about their `check`, in cluster time. */
export class ReportedKeyLoads {
  readonly #state: StateView;
  /** The last report of each worker. */
  readonly #reports = new Map<string, { readonly incarnation: number; readonly loads: WorkerKeyLoads[] }>();

  constructor(state: StateView) {
    this.#state = state;
  }

  note({ broker, incarnation, keyLoads = [], storeCheck: check }: HeartbeatParams, nowMs: number): void {
    const worker = keyLoads.length > 0 || check !== undefined ? this.#state.brokers.get(broker) : undefined;
    if (worker?.incarnation !== incarnation) return this.forget(broker);
    const loads = resourcesOf(worker).map((resource) => {
      const message = keyLoads.find((each) => each.resource === resource) ?? { resource };
      return { broker, ...inClusterTime(message, nowMs), ...(check && { check }) };
    });
    this.#reports.set(broker, { incarnation, loads });
  }

  /** Returns the reports of the running workers. */
  list(): WorkerKeyLoads[] {
    return [...this.#reports].flatMap(([broker, { incarnation, loads }]) => {
      const row = this.#state.brokers.get(broker);
      return row?.incarnation === incarnation && isServing(row) ? loads : [];
    });
  }

  forget(broker: string): void {
    this.#reports.delete(broker);
  }
}

/** Converts a worker's report from ages to cluster time. */
function inClusterTime(
  { resource, loaded, failed }: KeyLoadsMessage,
  nowMs: number,
): Omit<WorkerKeyLoads, 'broker'> {
  const loadedAtMs = loaded ? [nowMs - loaded.agoMs] : [];
  if (failed === undefined) return { resource, loadedAtMs };
  const { agoMs, firstAgoMs, ...facts } = failed;
  const times = { atMs: nowMs - agoMs, firstAtMs: nowMs - firstAgoMs };
  return { resource, loadedAtMs, failed: { ...facts, ...times } };
}
