import type { BrokerFaultHost } from './broker-faults.ts';
import type { SimCluster } from './cluster.ts';
import { ANY_LEADER, type BrokerAction } from './plan.ts';

const OPERATOR_MS = 5_000;
const RESTART_TAKES_MS = 100;

/** Shuts a broker down, evicts it or restarts it in a loop, while clients append. A deaf broker learns nothing of what the cluster does next. */
export function depart(
  action: Extract<BrokerAction, { type: 'shutDown' | 'evict' | 'restartLoop' }>,
  cluster: SimCluster,
  host: BrokerFaultHost,
): void {
  const { target } = action;
  host.append(target);
  if (action.type === 'restartLoop') return restartInLoop(action, cluster, host);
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
  shutDown(action, cluster);
}

function shutDown(
  { target, timeoutMs, downMs }: { target: string; timeoutMs: number; downMs: number },
  cluster: SimCluster,
): void {
  const process = cluster.process(target);
  const exit = (): void => {
    if (process?.alive === true) cluster.kill(target, { powerCut: false, downMs });
  };
  cluster.copies.running.get(target)?.close(timeoutMs).then(exit, exit);
}

function restartInLoop(
  { target, everyMs, isClean, forMs }: Extract<BrokerAction, { type: 'restartLoop' }>,
  cluster: SimCluster,
  host: BrokerFaultHost,
): void {
  const { world } = cluster;
  const untilMs = world.nowMs + forMs;
  const restart = (isKilled: boolean): void => {
    if (host.isHealed) return;
    const goesOn = world.nowMs < untilMs;
    cluster.line(target).swallowed = new Set(goesOn ? ['report', 'confirm'] : []);
    if (isKilled) cluster.kill(target, { powerCut: false, downMs: RESTART_TAKES_MS });
    else shutDown({ target, timeoutMs: 0, downMs: RESTART_TAKES_MS }, cluster);
    if (goesOn) world.schedule(everyMs, 'restart loop', () => restart(!isClean));
  };
  restart(true);
}
