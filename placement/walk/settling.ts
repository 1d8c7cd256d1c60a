import { namedResources } from '../model/broker/workers.ts';
import {
  dueAtMs,
  EVENTS,
  hasOwnPace,
  hasWorkerLabel,
  isOutdated,
  paceOf,
  policyInForce,
  resourceKey,
  splitShard,
  type Cause,
  type PendingEvent,
  type Resource,
} from '../model/index.ts';
import { endsDeploy, joinWaitMs, resourcesOf } from '../service/index.ts';
import type { Cluster } from './cluster.ts';

/** What the pending events mean for a pass. */
export interface Settling {
  /** When the events must be answered, cluster time in ms; `Infinity` if there are none. */
  readonly dueAtMs: number;
  /** Whether the events will replace the current layout, so that its optional moves should not start. */
  readonly isOutdated: boolean;
}

/**
 * Decides how long the pending events wait for further events. An event that concerns only ephemeral
 * resources has their short settle time. But one layout answers all events, so while an event for durable
 * resources is waiting, the other events wait with it.
 */
export function decideSettling(cluster: Cluster, events: readonly PendingEvent[], nowMs: number): Settling {
  const { policy } = cluster.facts;
  const usual: PendingEvent[] = [];
  const quick: PendingEvent[] = [];
  const harmless: PendingEvent[] = [];
  let settleMs = 0;
  for (const event of events) {
    const own = ownSettleMs(cluster, event.cause, nowMs);
    if (own === null) usual.push(event);
    else if (isEmptyDeparture(cluster, event.cause)) harmless.push(event);
    else quick.push(event);
    settleMs = Math.max(settleMs, own ?? 0);
  }
  if (usual.length === events.length)
    return { dueAtMs: dueAtMs(events, policy), isOutdated: isOutdated(events) };
  const all = [...usual, ...lostRegistrations(cluster, events)].sort((a, b) => a.atMs - b.atMs);
  const quickAtMs =
    quick.length > 0 ? dueAtMs(quick, { ...policy, settleMs }) : (harmless[0]?.atMs ?? 0) + policy.settleMs;
  const isUrgent = quick.some(({ cause }) => !EVENTS[cause.event].settles);
  const waitsForUsual =
    !isUrgent && all.some(({ cause }) => EVENTS[cause.event].replaces && cause.event !== 'broker_removed');
  return {
    dueAtMs: Math.min(dueAtMs(all, policy), waitsForUsual ? Infinity : quickAtMs),
    isOutdated: isOutdated(usual) || isOutdated(quick),
  };
}

function isJoin({ event }: Cause): boolean {
  return event === 'broker_joined' || event === 'broker_registered';
}

/**
 * Whether the event is the exit of a worker that has already handed over its shards. Such an exit needs no
 * quick layout, and a deploy has hundreds of them. The last worker of a release is an exception: its exit
 * ends the deploy, and what the deploy has left uneven should not wait.
 */
function isEmptyDeparture(cluster: Cluster, { event, broker = '' }: Cause): boolean {
  const row = cluster.brokers.get(broker);
  const resources = resourcesOf(row);
  if ((event !== 'broker_left' && event !== 'broker_stopped') || resources.length === 0) return false;
  if (cluster.copiesOn(broker) > 0 || cluster.queue.lanes.handOvers.some(({ to }) => to === broker))
    return false;
  return !resources.some((resource) => endsDeploy(row!, cluster.workersOf.get(resource) ?? []));
}

/**
 * Reconstructs the joins of brokers whose events were dropped. The state keeps only a few events of each
 * kind, so the join of a worker can displace the join of a broker.
 */
function lostRegistrations(cluster: Cluster, events: readonly PendingEvent[]): PendingEvent[] {
  const first = events.find(({ cause }) => isJoin(cause));
  if (first === undefined) return [];
  return [...cluster.brokers.values()]
    .filter(({ registeredAtMs, labels }) => registeredAtMs >= first.atMs && !hasWorkerLabel(labels))
    .map(({ id, registeredAtMs }): PendingEvent => ({
      ...first,
      atMs: registeredAtMs,
      cause: { event: 'broker_joined', broker: id },
    }))
    .filter(({ cause }) => ownSettleMs(cluster, cause, 0) === null);
}

/**
 * Returns the longest settle time among the resources that an event concerns. Returns `null` unless all these
 * resources have a pace of their own.
 */
function ownSettleMs(cluster: Cluster, cause: Cause, nowMs: number): number | null {
  const { policy } = cluster.facts;
  let longest: number | null = null;
  for (const resource of concerned(cluster, cause)) {
    if (!hasOwnPace(resource, cluster.facts)) return null;
    const { settleMs: own } = paceOf(resource, policy);
    // A join waits here for at most the policy's time. `computeArrivals` enforces the rest of a resource's longer
    // time, so that other resources do not wait for it.
    const settleMs = isJoin(cause) ? Math.min(own, policyInForce(policy).ephemeralSettleMs) : own;
    const workers =
      isJoin(cause) && typeof resource.settleMs !== 'number'
        ? cluster.workersOf.get(resourceKey(resource))
        : [];
    const inDeploy = joinWaitMs(workers ?? [], {
      nowMs,
      leastMs: settleMs,
      mostMs: policy.settleMs,
      isReturn: cause.event === 'broker_registered',
    });
    longest = Math.max(longest ?? 0, settleMs, inDeploy);
  }
  return longest;
}

function* concerned({ brokers, resources }: Cluster, cause: Cause): Iterable<Resource> {
  const named = (key: string): Resource[] => [resources.get(key) ?? []].flat();
  if (cause.shard !== undefined) return yield* named(splitShard(cause.shard).resource);
  if (cause.resource !== undefined) return yield* named(cause.resource);
  if (cause.broker === undefined) return yield* resources.values();
  const labels = brokers.get(cause.broker)?.labels;
  if (hasWorkerLabel(labels)) return yield* namedResources(labels).flatMap(({ resource }) => named(resource));
  for (const resource of resources.values())
    if (!hasWorkerLabel(resource.constraints?.brokers)) yield resource;
}
