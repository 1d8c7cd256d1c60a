// Gives owners to shards that have no copy to promote, by laying out only their resources. That is quick in any cluster.
import { layout, type ComputedLayout } from '../layout/index.ts';
import {
  EVENTS,
  isService,
  resourceKey,
  WITHOUT_LAYOUT,
  type Assignment,
  type PlacementSnapshot,
  type Resource,
} from '../model/index.ts';
import { withSharers } from '../service/index.ts';
import { shardsOf, type Cluster } from './cluster.ts';
import { byRule, type Pass } from './pass.ts';
import { mayLead, place, promote } from './promote.ts';

/**
 * New streams are placed only up to this part of all shards, and up to this number. They are placed without regard to the
 * brokers' totals, which for more shards would cost many copies later. And nothing interrupts their own layout.
 */
const MOST_NEW = { part: 0.1, shards: 1_000 };
/** How long a new stream waits for a layout that has no other cause, ms. */
const OWN_LAYOUT_MS = 10_000;
const PLACED_ALONE = byRule(
  WITHOUT_LAYOUT,
  'the layout of the cluster took long, so its resource was laid out alone',
);
/** Only the first owners are taken from such a layout, and these rules do not change them. */
const BY_COUNT = { loadTolerance: null, sizeTolerance: null };

/** The resources whose shards cannot wait for a layout of the cluster. */
interface WithoutOwners {
  /** Those that are not durable, and have lost an owner. */
  readonly lost: readonly Resource[];
  /** Those with new shards, while that layout is late. */
  readonly fresh: readonly Resource[];
}

export function listWithoutOwners(
  pass: Pass,
  vacant: ReadonlyMap<string, Assignment>,
  isLayoutLate: boolean,
): WithoutOwners {
  const { cluster } = pass;
  const lost = Array.from(vacant.keys(), (shard) => cluster.resourceOf(shard));
  const fresh = isLayoutLate ? cluster.withUnplaced().map((key) => cluster.resources.get(key)!) : [];
  const ofStreams = fresh.reduce((sum, each) => sum + (isService(each) ? 0 : each.shards), 0);
  const areFew =
    ofStreams <= Math.min(MOST_NEW.shards, MOST_NEW.part * (cluster.assignments.size + cluster.unplaced));
  const placesStreams = ofStreams > 0 && areFew && !awaitsOwnLayout(pass);
  // A layout of all resources would take as long as the one that is late.
  const placed = fresh.length < cluster.resources.size ? fresh : [];
  return {
    lost: [...new Set(lost.filter(({ durable }) => !durable))],
    fresh: placed.filter((each) => isService(each) || placesStreams),
  };
}

/** Returns the cluster time (ms) at which time alone may give a further shard an owner. */
export function giveOwners(
  pass: Pass,
  { lost, fresh }: WithoutOwners,
  vacant: ReadonlyMap<string, Assignment>,
): number {
  const { cluster, steps } = pass;
  const resources = [...new Set([...lost, ...fresh])];
  // The totals of a worker count all its services, so those are laid out too.
  const sharers = withSharers(resources.filter(isService).map(resourceKey), cluster.workersOf);
  const services = [...sharers].flatMap((key) => cluster.resources.get(key) ?? []).filter(isService);
  // Likewise, the totals of a broker count all its ephemeral streams.
  const peers = lost.every(isService) ? [] : listEphemeralStreams(cluster);
  const streams = [...new Set([...resources.filter((each) => !isService(each)), ...peers])];
  const before = steps.length;
  let untilMs = Infinity;
  // Services do not wait for streams, which get their turn in the next pass.
  for (const group of [services, streams]) {
    if (group.length === 0 || steps.length > before) continue;
    const made = layout(snapshotOf(pass, group), pass.reports);
    takeOwners(pass, made, { vacant, fresh: new Set(fresh) });
    untilMs = Math.min(untilMs, made.expiresAtMs ?? Infinity);
  }
  return untilMs;
}

/** A stream without rows is left out, because it may be large, and counts in no total yet. */
function listEphemeralStreams({ resources, assignments }: Cluster): Resource[] {
  return [...resources].flatMap(([key, each]) =>
    !each.durable && !isService(each) && assignments.has(`${key}/0`) ? each : [],
  );
}

function takeOwners(
  pass: Pass,
  { aims, reasons }: ComputedLayout,
  { vacant, fresh }: { vacant: ReadonlyMap<string, Assignment>; fresh: ReadonlySet<Resource> },
): void {
  for (const aim of aims) {
    const { shard, promote: to, replicas: keeps } = aim;
    const resource = pass.cluster.resourceOf(shard);
    const row = pass.written.has(shard) ? undefined : vacant.get(shard);
    if (aim.place !== null && fresh.has(resource))
      place(pass, { ...aim, reason: 'new' }, aim.place, PLACED_ALONE);
    if (row === undefined || to === null || resource.durable || !mayLead(pass, row, to)) continue;
    const why = reasons.why({ shard, role: 'leader', from: row.leader, to, reason: 'failover' });
    promote(pass, row, { to, keeps }, why);
  }
}

/**
 * Whether new streams wait for their own layout, since no other event replaces the current one. That layout
 * seldom moves other shards, and keeps an approval. After a placement here, the next layout must balance the totals
 * again, and needs a new approval.
 */
function awaitsOwnLayout(pass: Pass): boolean {
  const { cluster, policy, nowMs } = pass;
  const { facts, queue, unserved } = cluster;
  const events = facts.events.filter(({ cause }) => EVENTS[cause.event].replaces);
  if (events.length === 0 || events.some(({ cause }) => cause.event !== 'resource_created')) return false;
  const hasApproval =
    policy.approval !== 'none' && facts.layout?.approved === true && queue.left.optional > 0;
  pass.wakeAt(events[0]!.atMs + OWN_LAYOUT_MS);
  return (hasApproval && unserved.size === 0) || nowMs < events[0]!.atMs + OWN_LAYOUT_MS;
}

/** Returns a cluster with only these resources, whose brokers have the free capacity that they really have. */
function snapshotOf(pass: Pass, resources: readonly Resource[]): PlacementSnapshot {
  const { cluster, written, nowMs } = pass;
  const assignments = resources
    .flatMap(shardsOf)
    .flatMap((shard) => written.get(shard) ?? cluster.assignments.get(shard) ?? []);
  const copies = new Map<string, number>();
  for (const { replicas } of assignments)
    for (const id of replicas) copies.set(id, (copies.get(id) ?? 0) + 1);
  const brokers = Array.from(cluster.brokers.values(), (row) =>
    row.maxShards === null
      ? row
      : { ...row, maxShards: (copies.get(row.id) ?? 0) + Math.max(0, pass.freeCapacity(row.id)) },
  );
  return {
    nowMs,
    brokers,
    resources,
    assignments,
    ...cluster.facts,
    policy: { ...pass.policy, ...BY_COUNT },
  };
}
