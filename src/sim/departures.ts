import type { BrokerFaultHost } from './broker-faults.ts';
import type { SimCluster } from './cluster.ts';
import { ANY_LEADER, type BrokerAction } from './plan.ts';

const OPERATOR_MS = 5_000;

/** Shuts a broker down or evicts it, while clients append. A deaf broker learns nothing of what the cluster does next. */
export function depart(
  action: Extract<BrokerAction, { type: 'shutDown' | 'evict' }>,
  cluster: SimCluster,
  host: BrokerFaultHost,
): void {
  const { target } = action;
  host.append(target);
  if (action.isDeaf)
    host.cut(
      cluster.plan.members.map((id) => [id, target]),
      OPERATOR_MS,
    );
  if (action.type === 'evict') {
    const operator = () => cluster.member(cluster.resolve(ANY_LEADER))?.placement;
    host.during(
      action.forMs,
      () =>
        void operator()
          ?.evict(target, action.force, OPERATOR_MS)
          .catch(() => {}),
      () =>
        void operator()
          ?.readmitAll(OPERATOR_MS)
          .catch(() => {}),
    );
    return;
  }
  const process = cluster.process(target);
  const exit = (): void => {
    if (process?.alive === true) cluster.kill(target, { powerCut: false, downMs: action.downMs });
  };
  cluster.copies.running.get(target)?.close(action.timeoutMs).then(exit, exit);
}
