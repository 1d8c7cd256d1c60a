import {
  changeAfterSilence,
  compareStrings,
  delaysShutdown,
  evicted,
  EvictionCost,
  evictionUnderWay,
  isServing,
  policyInForce,
  readmitted,
  withCondition,
  withoutCondition,
  type Broker,
  type DiskHealth,
} from '../model/index.ts';
import type { WhatIfCluster } from './cluster.ts';

/** An event by which a broker stops, is evicted, or reports its disk. */
export type DepartureAction = { readonly broker: string } & (
  | { readonly type: 'shutdown' | 'readmit' | 'unresponsive' }
  | { readonly type: 'evict'; readonly force: boolean }
  | { readonly type: 'disk'; readonly health: DiskHealth }
);

/** Applies the event, or returns why the cluster refuses it. */
export function depart(cluster: WhatIfCluster, broker: Broker, action: DepartureAction): string | null {
  if (action.type === 'evict') {
    const cost = measureEvictionCost(cluster, broker);
    if (cost.refusal !== null && !action.force) return cost.refusal;
    putGone(cluster, evicted(broker, 'operator', cluster.nowMs));
  } else if (action.type === 'readmit') cluster.putBroker(readmitted(broker));
  else if (!isServing(broker)) return `broker ${broker.id} is ${broker.lifecycle}`;
  else if (action.type === 'unresponsive') return evictUnresponsive(cluster, broker);
  else
    cluster.putBroker(
      withCondition(broker, action.type === 'disk' ? { disk: action.health } : { stopping: true }),
    );
  return null;
}

/**
 * Evicts a broker as if it had missed its last deadline. If the cluster would spare the broker, the event is
 * refused, because the simulator cannot show a broker that stays and does not answer.
 */
function evictUnresponsive(cluster: WhatIfCluster, broker: Broker): string | null {
  const spared = policyInForce(cluster.facts.policy).evictUnresponsive
    ? (evictionUnderWay(cluster.brokers.values(), (id) => cluster.copiesOn(id) > 0) ??
      measureEvictionCost(cluster, broker).text)
    : 'evictUnresponsive is off';
  if (spared !== null) return `the cluster would not evict ${broker.id}: ${spared}`;
  putGone(cluster, evicted(broker, 'unresponsive', cluster.nowMs));
  return null;
}

function measureEvictionCost(cluster: WhatIfCluster, { id }: Broker): EvictionCost {
  const cost = new EvictionCost(id, cluster.brokers);
  for (const row of cluster.rowsOn(id)) cost.add(row, cluster.resourceOf(row.shard));
  return cost;
}

/**
 * Stops each stopping broker that no shard waits for, or every stopping broker if `isLate`. Returns whether
 * any broker has stopped.
 */
export function finishShutdowns(cluster: WhatIfCluster, { isLate }: { readonly isLate: boolean }): boolean {
  const isNeeded = ({ id }: Broker): boolean =>
    cluster
      .rowsOn(id)
      .some((row) => delaysShutdown({ ...cluster.resourceOf(row.shard), ...row }, id, cluster.brokers));
  const done = [...cluster.brokers.values()].filter(
    (broker) => broker.shutdown === 'stopping' && (isLate || !isNeeded(broker)),
  );
  for (const broker of done.sort((a, b) => compareStrings(a.id, b.id))) {
    putGone(cluster, {
      ...withoutCondition(broker),
      lifecycle: 'down',
      downSinceMs: cluster.nowMs,
      shutdown: 'stopped',
    });
  }
  return done.length > 0;
}

/** Writes a broker that no longer serves. Each shard that has another in-sync copy drops this one from its in-sync set. */
export function putGone(cluster: WhatIfCluster, broker: Broker): void {
  cluster.putBroker(broker);
  // Every other in-sync copy can acknowledge without this broker, because a simulated failover takes no time.
  for (const row of cluster.rowsOn(broker.id))
    cluster.change(
      row,
      changeAfterSilence(row, broker.id, () => true),
    );
}
