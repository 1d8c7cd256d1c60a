import type { Assignment } from './assignment.ts';
import type { Broker } from '../broker/broker.ts';
import { hasWorkerLabel } from '../broker/workers.ts';
import { afterMove } from './route.ts';

/** Whether a mode or its disk keeps the broker from leaderships for a while. */
export function isRestricted(broker: Broker | undefined): boolean {
  return (broker?.maintenance ?? broker?.disk ?? broker?.damping) !== undefined && broker?.drain === false;
}

/** Whether the broker gives its leaderships away only for a while, and remains their `home`. A damped worker keeps its own. */
export function isTemporarilyAbsent(broker: Broker | undefined): boolean {
  return (
    isRestricted(broker) &&
    ((broker?.maintenance ?? broker?.disk) !== undefined || !hasWorkerLabel(broker?.labels))
  );
}

/**
 * The home of a row that has got its aim from a new layout. It lapses if the broker could lead again, and the layout
 * wants another leader.
 *
 * @param absent The brokers that the layout waits for.
 */
export function homeOf(
  row: Assignment,
  brokers: ReadonlyMap<string, Broker>,
  absent: readonly string[],
): string | undefined {
  const { home = row.leader, move } = row;
  const isAbsent = isTemporarilyAbsent(brokers.get(home));
  if (row.home === undefined && (!isAbsent || (move?.reason === 'operator' && move.role === 'leader')))
    return undefined;
  if ((row.aim ?? afterMove(row)).leader === home) return home === row.leader ? undefined : home;
  return isAbsent || absent.includes(home) || !row.inSync.includes(home) ? home : undefined;
}

/** Returns the row with this home, or without any if there is none or the broker has no copy. */
export function withHome<Row extends Assignment>(row: Row, home: string | undefined): Row {
  if (home !== undefined && row.replicas.includes(home)) return home === row.home ? row : { ...row, home };
  if (row.home === undefined) return row;
  const { home: _home, ...rest } = row;
  return rest as Row;
}
