import { namedResources, worksOn } from '../model/broker/workers.ts';
import {
  dueAtMs,
  EVENTS,
  hasOwnPace,
  hasWorkerLabel,
  isOutdated,
  isServing,
  paceOf,
  policyInForce,
  resourceKey,
  splitShard,
  type Broker,
  type Cause,
  type PendingEvent,
  type Resource,
} from '../model/index.ts';
import type { Cluster } from './cluster.ts';

/** A worker that left within this many times the policy's `settleMs` is a sign of a deploy. */
const DEPLOY_SETTLES = 3;
/** Each such worker makes a join wait this part of the policy's `settleMs` longer, up to all of it. */
const WAIT_PER_DEPARTURE = 0.2;

/** What the pending events mean for a pass. */
export interface Settling {
  /** When they must be answered, cluster time in ms; `Infinity` if there are none. */
  readonly dueAtMs: number;
  /** Whether they end the layout that stands, so that its optional moves wait for the next. */
  readonly isOutdated: boolean;
}

/**
 * Decides how long events wait for others. An event that concerns only ephemeral resources has their short settle time.
 * But one layout answers all events, so while an event for durable resources waits, the short ones wait with it.
 */
export function settlingOf(cluster: Cluster, events: readonly PendingEvent[], nowMs: number): Settling {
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

/**
 * From when a broker may get shards of a resource for balance, cluster time in ms. A resource with its own settle time
 * waits that long after the broker has registered, unless an operator has asked for the layout.
 */
export function settledAtMs(cluster: Cluster, { settleMs }: Resource, broker: string, nowMs: number): number {
  const { registeredAtMs = 0 } = cluster.brokers.get(broker) ?? {};
  // A cluster file may have no time for either.
  if (typeof settleMs !== 'number' || registeredAtMs === 0 || registeredAtMs > nowMs) return 0;
  const isAskedFor = cluster.facts.layout?.because.some(({ event }) => event === 'rebalance') === true;
  return isAskedFor ? 0 : registeredAtMs + settleMs;
}

function isJoin({ event }: Cause): boolean {
  return event === 'broker_joined' || event === 'broker_registered';
}

/** A worker that has handed over its shards ends. The layout did not count on it, and a deploy has hundreds of these. */
function isEmptyDeparture(cluster: Cluster, { event, broker = '' }: Cause): boolean {
  if (event !== 'broker_left' && event !== 'broker_stopped') return false;
  const isAimedAt = cluster.queue.lanes.handOvers.some(({ to }) => to === broker);
  return hasWorkerLabel(cluster.brokers.get(broker)?.labels) && cluster.copiesOn(broker) === 0 && !isAimedAt;
}

/** The state keeps only a few events of a kind, so the join of a worker can displace that of another broker. */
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

/** The longest settle time of the resources that an event concerns; `null` unless all have a pace of their own. */
function ownSettleMs(cluster: Cluster, cause: Cause, nowMs: number): number | null {
  const { policy } = cluster.facts;
  let longest: number | null = null;
  for (const resource of concerned(cluster, cause)) {
    if (!hasOwnPace(resource, cluster.facts)) return null;
    const { settleMs: own } = paceOf(resource, policy);
    // The rest of a longer time is left to `settledAtMs`, so that other resources do not wait for it.
    const settleMs = isJoin(cause) ? Math.min(own, policyInForce(policy).ephemeralSettleMs) : own;
    const departures =
      typeof resource.settleMs === 'number' ? 0 : recentDepartures(cluster, resource, cause, nowMs);
    const inDeploy = Math.min(
      policy.settleMs,
      settleMs + Math.ceil(departures * WAIT_PER_DEPARTURE * policy.settleMs),
    );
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

/**
 * Counts the workers of a resource that have left lately, if the event is a join. In a deploy the next old worker will
 * stop soon, and its shards should go to the new one. Shards that balance had brought there first would move in vain.
 */
function recentDepartures(cluster: Cluster, resource: Resource, cause: Cause, nowMs: number): number {
  if (!isJoin(cause)) return 0;
  if (!hasWorkerLabel(resource.constraints?.brokers)) return 0;
  const sinceMs = nowMs - DEPLOY_SETTLES * cluster.facts.policy.settleMs;
  // A worker that returns under its id leaves no trace of its departure but its new registration.
  const leftAtMs = (row: Broker): number | null =>
    isServing(row)
      ? cause.event === 'broker_registered' && row.incarnation > 1
        ? row.registeredAtMs
        : null
      : row.downSinceMs;
  const key = resourceKey(resource);
  return [...cluster.brokers.values()].filter(
    (row) => (leftAtMs(row) ?? -Infinity) > sinceMs && worksOn(row.labels, key),
  ).length;
}
