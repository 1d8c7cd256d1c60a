import { isServing, type Broker } from '../../placement/model/index.ts';
import type { AssignmentRow, BrokerRow, StateView } from '../state/index.ts';

/** The `rule` of the decision by which a shard waits for the brokers' disks: the backup had its row, or had none. */
export const RESTORED = 'restored';
export const FOUND = 'found';
/** The most items of each list in one part of an inventory, and the most shards that one entry resumes. */
export const MAX_INVENTORY_ITEMS = 1_000;

/** Whether no copy may lead the shard yet, because a restore has left open which one is the newest. */
export function waitsForDisks({ inSync, decision }: AssignmentRow): boolean {
  return inSync.length === 0 && (decision?.rule === RESTORED || decision?.rule === FOUND);
}

/** Whether a broker has not registered since the restore, and no operator has given it up. */
export function isAwaited(broker: Broker & Pick<BrokerRow, 'imported'>): boolean {
  return broker.imported && (isServing(broker) || broker.lifecycle === 'down');
}

/** Returns the brokers that may have a newer copy of any shard than those reported so far, sorted. */
export function awaitedBrokers({ brokers }: Pick<StateView, 'brokers'>): string[] {
  return [...brokers.values()]
    .filter(isAwaited)
    .map(({ id }) => id)
    .sort();
}
