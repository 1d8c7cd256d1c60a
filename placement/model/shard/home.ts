import type { Assignment } from './assignment.ts';
import type { Broker } from '../broker/broker.ts';
import { hasWorkerLabel } from '../broker/workers.ts';
import { afterMove } from './route.ts';

/** Whether maintenance, damping or a bad disk keeps the broker from leading for a while. */
export function isRestricted(broker: Broker | undefined): boolean {
  return (broker?.maintenance ?? broker?.disk ?? broker?.damping) !== undefined && broker?.drain === false;
}

/**
 * Whether the broker gives its leaderships away only for a while, and remains their `home`. A damped worker
 * does not count, because it keeps its shards.
 */
export function isTemporarilyAbsent(broker: Broker | undefined): boolean {
  return (
    isRestricted(broker) &&
    ((broker?.maintenance ?? broker?.disk) !== undefined || !hasWorkerLabel(broker?.labels))
  );
}

/**
 * Returns the home of a row that has just got its aim from a new layout. A home lapses if that broker could
 * lead again, but the layout wants another leader.
 *
 * @param absent The brokers that the layout waits for.
 */
export function decideHome(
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

/**
 * Returns the row with the given home. The row gets no home if `home` is undefined, or if that broker has no
 * copy.
 */
export function withHome<Row extends Assignment>(row: Row, home: string | undefined): Row {
  if (home !== undefined && row.replicas.includes(home)) return home === row.home ? row : { ...row, home };
  if (row.home === undefined) return row;
  const { home: _home, ...rest } = row;
  return rest as Row;
}
