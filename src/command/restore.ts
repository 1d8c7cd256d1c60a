import { hasFeature, hasWorkerLabel, isServing, type Broker } from '../../placement/model/index.ts';
import { firstOf } from '../platform/text/lists.ts';
import type { BrokerRow, StateView } from '../state/index.ts';

/** The most items of each list in one part of an inventory, and the most shards that one entry resumes. */
export const MAX_INVENTORY_ITEMS = 1_000;

/** Whether the broker can have records. A worker has no disk. */
export function keepsRecords({ labels }: Pick<Broker, 'labels'>): boolean {
  return !hasWorkerLabel(labels);
}

/** Whether the cluster knows a broker that can have records. */
export function knowsDisks({ brokers }: Pick<StateView, 'brokers'>): boolean {
  for (const broker of brokers.values()) if (keepsRecords(broker)) return true;
  return false;
}

/** Whether a broker has not registered since the restore, and no operator has given it up. */
export function isAbsent(broker: Broker & Pick<BrokerRow, 'imported'>): boolean {
  return broker.imported && (isServing(broker) || broker.lifecycle === 'down');
}

/**
 * Returns the brokers that a restored cluster still waits for, sorted. Each may have a newer copy of any
 * shard than those reported so far.
 */
export function awaitedBrokers(state: Pick<StateView, 'brokers' | 'clusterVersion'>): string[] {
  const awaitsWorkers = !hasFeature(state, 'evidence');
  return [...state.brokers.values()]
    .filter((broker) => isAbsent(broker) && (awaitsWorkers || keepsRecords(broker)))
    .map(({ id }) => id)
    .sort();
}

/**
 * Returns why no resource may be created, renamed or enlarged now, or `null`. An awaited broker may have a
 * stream of that name or records of that shard, which the new one would hide.
 */
export function awaitedProblem(
  state: Pick<StateView, 'brokers' | 'clusterVersion' | 'origin'>,
): string | null {
  if (state.origin.restore === undefined || !hasFeature(state, 'evidence')) return null;
  const awaited = awaitedBrokers(state);
  if (awaited.length === 0) return null;
  return (
    `since the restore, the cluster waits for ${firstOf(awaited)}, which may have newer streams than the backup. Until then ` +
    'no resource can be created, imported, enlarged or renamed: start each broker, or run `evenkeel broker evict` if its disk is lost'
  );
}
