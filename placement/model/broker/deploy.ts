import { isServing, type Broker } from './broker.ts';
import { releaseOf } from './traits.ts';
import { compareStrings } from '../fields/order.ts';

/** Two releases that run side by side for this long, while no worker joins or leaves, share the shards as equals, ms. */
export const CANARY_MS = 120_000;

/** Workers of one release are taking the place of others. Shards go only to these, and moves for balance wait. */
export interface Deploy {
  readonly release: string;
  /** When it ends unless another worker joins or leaves, cluster time in ms. */
  readonly endsAtMs: number;
}

/**
 * Returns the deploy that is under way, or `null`. It goes towards the release of the worker that joined last, so a
 * rollback is a deploy like any other. A damped worker has crashed or failed, and does not turn it.
 *
 * @param workers the rows of a resource's workers, including those that are gone
 */
export function deployAmong(workers: readonly Broker[], nowMs: number): Deploy | null {
  const serving = workers.filter(isServing);
  if (serving.every((worker) => releaseOf(worker) === releaseOf(serving[0]))) return null;
  const changedAtMs = workers.reduce((last, row) => Math.max(last, row.downSinceMs ?? row.registeredAtMs), 0);
  // 0 means that a cluster file gives no times.
  if (changedAtMs === 0 || nowMs >= changedAtMs + CANARY_MS) return null;
  const isUnfit = ({ damping, shutdown, drain }: Broker): number =>
    Number(drain || (damping ?? shutdown) !== undefined);
  const newest = serving.reduce((a, b) => {
    const order =
      isUnfit(a) - isUnfit(b) || b.registeredAtMs - a.registeredAtMs || compareStrings(b.id, a.id);
    return order > 0 ? b : a;
  });
  return { release: releaseOf(newest), endsAtMs: changedAtMs + CANARY_MS };
}

/** Whether a deploy is about to replace this worker. */
export function isReplacedBy(deploy: Deploy | null, worker: Broker | undefined): boolean {
  return deploy !== null && releaseOf(worker) !== deploy.release;
}
