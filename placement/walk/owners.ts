// Gives owners to shards that have no copy to promote, by laying out only their resources. That is quick in any cluster.
import { layout } from '../layout/index.ts';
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
import { shardsOf } from './cluster.ts';
import { byRule, type Pass } from './pass.ts';
import { askingForLayout, mayLead, place, promote } from './promote.ts';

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

/**
 * Returns the resources whose shards cannot wait for a layout of the cluster: those that are not durable and have lost an
 * owner. While that layout is late, they include the resources with new shards.
 */
export function listWithoutOwners(
  pass: Pass,
  vacant: ReadonlyMap<string, Assignment>,
  isLayoutLate: boolean,
): Resource[] {
  const { cluster } = pass;
  const lost = Array.from(vacant.keys(), (shard) => cluster.resourceOf(shard));
  const fresh = isLayoutLate ? cluster.withUnplaced().map((key) => cluster.resources.get(key)!) : [];
  const ofStreams = fresh.reduce((sum, { durable, shards }) => sum + (durable ? shards : 0), 0);
  const areFew =
    ofStreams <= Math.min(MOST_NEW.shards, MOST_NEW.part * (cluster.assignments.size + cluster.unplaced));
  const placesStreams = ofStreams > 0 && areFew && !awaitsOwnLayout(pass);
  return [
    ...new Set([
      ...lost.filter(({ durable }) => !durable),
      ...fresh.filter(({ durable }) => !durable || placesStreams),
    ]),
  ];
}

/**
 * Gives owners to the vacant shards of these resources, and with `placesNew` also to their new shards.
 *
 * @returns the cluster time (ms) at which time alone may give a further shard an owner
 */
export function giveOwners(
  pass: Pass,
  resources: readonly Resource[],
  { vacant, placesNew }: { vacant: ReadonlyMap<string, Assignment>; placesNew: boolean },
): number {
  const { cluster } = pass;
  // The totals of a worker count all its services, so those are laid out too.
  const keys = withSharers(resources.map(resourceKey), cluster.workersOf);
  const sharers = [...keys].flatMap((key) => cluster.resources.get(key) ?? []);
  const made = layout(
    snapshotOf(pass, [...new Set([...resources, ...sharers.filter(isService)])]),
    pass.reports,
  );
  for (const aim of made.aims) {
    const { shard, promote: to, replicas: keeps } = aim;
    const row = pass.written.has(shard) ? undefined : vacant.get(shard);
    if (aim.place !== null && placesNew) place(pass, { ...aim, reason: 'new' }, aim.place, PLACED_ALONE);
    if (row === undefined || to === null || cluster.resourceOf(shard).durable || !mayLead(pass, row, to))
      continue;
    const why = made.reasons.why({ shard, role: 'leader', from: row.leader, to, reason: 'failover' });
    promote(pass, row, { to, keeps }, askingForLayout(pass, why));
  }
  return made.expiresAtMs ?? Infinity;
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
