// An *interim pass* takes the steps that must not wait while another pass computes a long layout. It follows the rules of a
// pass, but starts no move of a layout, and lays out only the resources whose shards lack an owner.
import { layout } from '../layout/index.ts';
import {
  EVENTS,
  isService,
  WITHOUT_LAYOUT,
  type Assignment,
  type PassResult,
  type PlacementSnapshot,
  type Reports,
  type Resource,
} from '../model/index.ts';
import { reliefMoves } from '../service/index.ts';
import { shardsOf, type Cluster } from './cluster.ts';
import { byRule, Pass } from './pass.ts';
import { mayLead, place, promote, vacancies } from './promote.ts';
import { handOverAll, spreadSuspects } from './service-moves.ts';
import { advanceMovesInFlight, startUrgentHandOvers } from './urgent.ts';

/**
 * New streams are placed only up to this part of all shards, and up to this number. They are placed without regard to the
 * brokers' totals, which for more shards would cost many copies later. And nothing interrupts their own layout.
 */
const MOST_NEW = { part: 0.1, shards: 1_000 };
/** How long a new stream waits for a layout that has no other cause, ms. */
const OWN_LAYOUT_MS = 10_000;
const WHY = byRule(WITHOUT_LAYOUT, 'the layout of the cluster took long, so its resource was laid out alone');

export type InterimScope = 'services' | 'all';
export type InterimResult = Pick<PassResult, 'steps' | 'nextDeadlineMs'>;

/** Decides an interim pass, without changing the cluster. A lost leader of a durable shard is left to `failover.ts`. */
export function interimPass(
  cluster: Cluster,
  nowMs: number,
  reports: Reports,
  scope: InterimScope,
): InterimResult {
  const pass = new Pass(cluster, nowMs, reports);
  const vacant = vacancies(pass);
  advanceMovesInFlight(pass, vacant);
  spreadSuspects(pass, vacant);
  giveOwnersWithoutLayout(pass, vacant, scope);
  startUrgentHandOvers(pass, []);
  handOverAll(pass, reliefMoves(pass, cluster.facts.events[0]?.atMs ?? Infinity));
  return {
    // Workers hold no shard of a stream, so the steps of services do not depend on the others.
    steps:
      scope === 'all' ? pass.steps : pass.steps.filter(({ shard }) => isService(cluster.resourceOf(shard))),
    nextDeadlineMs: pass.nextDeadlineMs,
  };
}

/** Gives owners to the shards that cannot wait for a layout of the whole cluster, by laying out their resources alone. */
export function giveOwnersWithoutLayout(
  pass: Pass,
  vacant: ReadonlyMap<string, Assignment>,
  scope: InterimScope,
): void {
  const resources = listWithoutOwners(pass, vacant, scope);
  const before = pass.steps.length;
  // Services do not wait for streams, which get their turn in the next pass.
  for (const group of [resources.filter(isService), resources.filter((each) => !isService(each))]) {
    // A layout of all resources would take as long as the layout of the cluster.
    if (group.length > 0 && group.length < pass.cluster.resources.size) giveOwners(pass, group, vacant);
    if (pass.steps.length > before) break;
  }
}

/** Returns the resources with a new shard, or with a shard that has lost its owner and has no other copy. */
function listWithoutOwners(
  pass: Pass,
  vacant: ReadonlyMap<string, Assignment>,
  scope: InterimScope,
): Resource[] {
  const { cluster } = pass;
  const found = new Set<Resource>();
  for (const shard of vacant.keys()) {
    const resource = cluster.resourceOf(shard);
    if (!resource.durable && (isService(resource) || resource.replicationFactor === 1)) found.add(resource);
  }
  for (const key of cluster.withUnplaced()) found.add(cluster.resources.get(key)!);
  const ofStreams = [...found].reduce((sum, { durable, shards }) => sum + (durable ? shards : 0), 0);
  const areFew =
    ofStreams <= Math.min(MOST_NEW.shards, MOST_NEW.part * (cluster.assignments.size + cluster.unplaced));
  const placesStreams = areFew && !awaitsOwnLayout(pass);
  return [...found].filter(
    (each) => isService(each) || (scope === 'all' && (placesStreams || !each.durable)),
  );
}

/**
 * Whether new streams wait for their own layout, since no other event replaces the current one. That layout
 * seldom moves other shards, and keeps an approval. The layout that follows an interim pass must balance the totals
 * again, and needs a new approval.
 */
function awaitsOwnLayout({ cluster: { facts, queue, unserved }, policy, nowMs }: Pass): boolean {
  const events = facts.events.filter(({ cause }) => EVENTS[cause.event].replaces);
  if (events.length === 0 || events.some(({ cause }) => cause.event !== 'resource_created')) return false;
  const hasApproval =
    policy.approval !== 'none' && facts.layout?.approved === true && queue.left.optional > 0;
  return (hasApproval && unserved.size === 0) || nowMs < events[0]!.atMs + OWN_LAYOUT_MS;
}

function giveOwners(
  pass: Pass,
  resources: readonly Resource[],
  vacant: ReadonlyMap<string, Assignment>,
): void {
  const made = layout(snapshotOf(pass, resources), pass.reports);
  pass.wakeAt(made.expiresAtMs ?? 0);
  for (const aim of made.aims) {
    const { shard, promote: to, replicas: keeps } = aim;
    const row = pass.written.has(shard) ? undefined : vacant.get(shard);
    if (aim.place !== null) place(pass, { ...aim, reason: 'new' }, aim.place, WHY);
    else if (row !== undefined && to !== null && mayLead(pass, row, to))
      promote(pass, row, { to, keeps }, WHY);
  }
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
  return { nowMs, brokers, resources, assignments, ...cluster.facts };
}
