import type { Resource } from '../../../placement/model/index.ts';
import { hasWorkerLabel } from '../../../placement/model/broker/workers.ts';
import type { AdminResult } from '../../../src/client/index.ts';
import { isGone, isMissed, servicesOf, type BrokerItem } from '../brokers/state.ts';
import { counted, type Tone } from '../ui/text.ts';

export type Replication = AdminResult<'placement.replication'>['items'][number];

export function keyOf({ kind, name }: Resource): string {
  return `${kind}:${name}`;
}

/** A service is a resource whose shards run on workers. */
export function isService({ constraints }: Resource): boolean {
  return hasWorkerLabel(constraints?.brokers);
}

/** Returns `stream`, `cache` or `service`, as in `non-exclusive service`. */
export function kindOf(resource: Resource): string {
  return `${resource.exclusive === false ? 'non-exclusive ' : ''}${isService(resource) ? 'service' : resource.kind}`;
}

/** Returns the workers of a service, including those that are gone. */
export function workersOf(resource: string, brokers: readonly BrokerItem[]): BrokerItem[] {
  return brokers.filter((broker) => servicesOf(broker).includes(resource));
}

/** Whether no worker of the service runs, and that is not because one has crashed. */
export function isScaledToZero(resource: Resource, brokers: readonly BrokerItem[]): boolean {
  return (
    isService(resource) && workersOf(keyOf(resource), brokers).every((row) => isGone(row) && !isMissed(row))
  );
}

/** Returns the worst that clients of a resource see. */
export function resourceStateOf(
  row: Replication | undefined,
  isUnused: boolean,
): {
  readonly text: string;
  readonly tone: Tone;
} {
  if (row === undefined) return { text: 'unknown', tone: 'plain' };
  if (isUnused) return { text: 'scaled to zero', tone: 'plain' };
  const { leaderless, handingOver, refusingAppends = 0, short } = row;
  if (leaderless > handingOver)
    return { text: `${counted(leaderless - handingOver, 'shard')} not served`, tone: 'bad' };
  if (refusingAppends > 0)
    return { text: `${counted(refusingAppends, 'shard refuses', 'shards refuse')} appends`, tone: 'bad' };
  if (short > 0) return { text: `${counted(short, 'shard lacks', 'shards lack')} a copy`, tone: 'warn' };
  return { text: 'served', tone: 'good' };
}
