// Workers hold no shard of a stream, so a service is a problem of its own, together with the services that share its
// workers. If all events concern such services, only those are laid out, and all other shards keep their aims.
import type { ComputedLayout } from './layout/index.ts';
import type { Vacancies } from './memo.ts';
import {
  brokerEvent,
  compareShards,
  copyCauseOf,
  emptyPrice,
  EVENTS,
  hasWorkerLabel,
  isCutOff,
  isOptional,
  isService,
  isServing,
  isTemporarilyAbsent,
  LASTING_PARTS,
  namedObjective,
  objectiveList,
  resourceEvent,
  resourceKey,
  splitShard,
  storedBytes,
  type Assignment,
  type Broker,
  type Cause,
  type Findings,
  type LayoutHeader,
  type PlacementSnapshot,
} from './model/index.ts';
import { collectCauses, replanSome, type Replanned } from './replan.ts';
import { resourcesOfCause, withSharers } from './service/index.ts';
import { MoveQueue, shardsOf, type Cluster, type Pass } from './walk/index.ts';

/** Beside fewer shards than this, all at rest, a whole layout is quick and disturbs nothing. Its figures are also exact. */
const FEW_SHARDS = 1_000;

/**
 * The brokers and resources for which the current layout was made. The state keeps only a few events of each kind, so
 * only a comparison with these rows shows all that has changed.
 */
export interface Basis extends Pick<Cluster, 'brokers' | 'resources'> {
  /** The serial of the last event that the layout answers. */
  readonly answers: number;
  /** The keys of the resources that had a shard without a leader. Such a shard may get one without a further event. */
  readonly lacking: ReadonlySet<string>;
  /** The objective of the last whole layout, and the streams' part of it. */
  readonly measured: Pick<ComputedLayout, 'objective' | 'objectiveOfStreams'>;
}

/**
 * Whether a whole layout of this cluster puts the balance of streams off because a worker is away. Only another whole
 * layout makes up for that.
 */
export function waitsForWorker(cluster: Cluster): boolean {
  const isAway = (row: Broker): boolean =>
    !isServing(row) || row.shutdown !== undefined || isTemporarilyAbsent(row);
  return cluster.brokers
    .values()
    .some((row) => hasWorkerLabel(row.labels) && isAway(row) && cluster.copiesOn(row.id) > 0);
}

/** Whether the current layout has answered every event, and has put nothing off. */
export function isFinal({ facts: { layout, events } }: Cluster): boolean {
  return events.length === 0 && layout?.expiresAtMs === null && layout.sparesCopies !== 'resting';
}

export function takeBasis(
  { brokers, resources, facts, unserved }: Cluster,
  { objective, objectiveOfStreams }: Basis['measured'],
  { waiting, unplaceable }: Findings,
): Basis {
  const lacking = [...unserved.values(), ...waiting, ...unplaceable];
  return {
    measured: { objective, ...(objectiveOfStreams && { objectiveOfStreams }) },
    brokers: new Map(brokers),
    resources: new Map(resources),
    answers: facts.events.at(-1)?.serial ?? 0,
    lacking: new Set(lacking.map(({ shard }) => splitShard(shard).resource)),
  };
}

/** Some services and their workers, as a cluster of their own. */
export interface ServicesAlone {
  readonly snapshot: PlacementSnapshot;
  readonly has: (shard: string) => boolean;
  readonly measured: Basis['measured'];
}

/** Returns the services that need a layout, or `null` if the whole cluster may need one. */
export function findServicesAlone(pass: Pass, vacant: Vacancies, basis: Basis): ServicesAlone | null {
  const { cluster, written, nowMs } = pass;
  const { layout: current } = cluster.facts;
  if (current === null || current.discarded || cluster.workersOf.size === 0) return null;
  if (cluster.resources.size < 2 || nowMs >= (current.expiresAtMs ?? Infinity)) return null;
  const concerned = findConcerned(pass, vacant, basis);
  if (concerned === null) return null;
  const keys = withSharers(concerned, cluster.workersOf);
  const ids = new Set([...keys].flatMap((key) => cluster.workersOf.get(key) ?? []).map(({ id }) => id));
  const resources = [...keys].flatMap((key) => cluster.resources.get(key) ?? []);
  if (resources.length === cluster.resources.size || !resources.every(isService)) return null;

  const rows = resources.flatMap(shardsOf).flatMap((shard) => cluster.assignments.get(shard) ?? []);
  const others = [...cluster.underWay.values()].filter(({ shard }) => !keys.has(splitShard(shard).resource));
  if (others.length === 0 && cluster.assignments.size - rows.length < FEW_SHARDS) return null;
  if (!areApart(cluster, ids, rows, others)) return null;
  const brokers = Array.from(ids, (id) => cluster.brokers.get(id)!);
  const assignments = rows.map((row) => written.get(row.shard) ?? row);
  return {
    snapshot: { nowMs, brokers, resources, assignments, ...cluster.facts },
    has: (shard) => keys.has(splitShard(shard).resource),
    measured: basis.measured,
  };
}

/** Returns the keys of the resources that have an event or a shard without an owner; `null` if that is not known. */
function findConcerned(pass: Pass, vacant: Vacancies, basis: Basis): Set<string> | null {
  const { cluster, steps } = pass;
  const promoted = steps.flatMap(({ step, shard }) => (step === 'promote' ? [shard] : []));
  const keys = new Set([...vacant.keys(), ...promoted].map((shard) => splitShard(shard).resource));
  const causes = listAllCauses(pass, basis);
  if (causes === null) return null;
  for (const cause of causes) {
    const own = resourcesOfCause(cause, cluster.brokers);
    if (own.length === 0) return null;
    // The state names only a few of the shards that have got a leader.
    for (const key of cause.shard === undefined ? own : [...own, ...basis.lacking]) keys.add(key);
  }
  for (const key of cluster.withUnplaced()) keys.add(key);
  return keys.size === 0 ? null : keys;
}

/**
 * Returns the events that wait, with those that the state has dropped, or `null` if these are not known. The state keeps
 * the last event of each kind, so it has dropped none about a shard unless one about a shard waits.
 */
function listAllCauses(pass: Pass, basis: Basis): Cause[] | null {
  const { brokers, resources, facts } = pass.cluster;
  const noted = collectCauses(pass);
  const isBasisWritten = facts.events.every(({ serial }) => serial > basis.answers);
  const isVague = ({ event, shard }: Cause): boolean =>
    (shard !== undefined && event !== 'leader_needed') || !EVENTS[event].replaces;
  if (!isBasisWritten || noted.some(isVague)) return null;
  const isAnyGone =
    basis.brokers.keys().some((id) => !brokers.has(id)) ||
    basis.resources.keys().some((key) => !resources.has(key));
  if (isAnyGone) return null;
  return [
    ...noted,
    ...[...brokers].flatMap(([id, row]) => brokerEvent(basis.brokers.get(id), row) ?? []),
    ...[...resources].flatMap(([key, row]) => resourceEvent(basis.resources.get(key), row) ?? []),
  ];
}

/** Whether these workers and rows are apart from the others. They can overlap if a broker has restarted as a worker, or the reverse. */
function areApart(
  cluster: Cluster,
  ids: ReadonlySet<string>,
  rows: readonly Assignment[],
  others: readonly Assignment[],
): boolean {
  const holders = rows.flatMap(({ replicas }) => replicas);
  return (
    holders.every((id) => ids.has(id)) &&
    holders.length === [...ids].reduce((sum, id) => sum + cluster.copiesOn(id), 0) &&
    !others.some(({ aim }) => aim?.replicas.some((id) => ids.has(id)))
  );
}

/** Joins the new aims of the services with the current aims of all other shards. */
export function joinWithCurrent(
  pass: Pass,
  { has, measured }: ServicesAlone,
  made: ComputedLayout,
  because: readonly Cause[],
): Replanned {
  const { cluster, written } = pass;
  const own = replanSome(pass, made, because, has);
  const current = cluster.facts.layout!;
  const kept = [...cluster.underWay.values()].flatMap((row) =>
    has(row.shard) ? [] : (written.get(row.shard) ?? row),
  );
  const queue = new MoveQueue(cluster, [...kept, ...own.rows]);
  const keptAims = kept.flatMap(({ shard, aim, home }) =>
    aim ? { shard, ...aim, ...(home && { home }) } : [],
  );
  const aims = [...keptAims, ...own.aims].sort((a, b) => compareShards(a.shard, b.shard));
  const moves = Object.values(queue.lanes).flat();
  const hasOptionalLeft = moves.some(
    ({ row, index, reason }) => index >= 0 && isOptional(reason) && !has(row.shard),
  );
  const price = emptyPrice();
  for (const { reason, row } of moves.filter(({ copied }) => copied)) {
    const { copies, bytes } = price[copyCauseOf(reason)];
    price[copyCauseOf(reason)] = { copies: copies + 1, bytes: storedBytes(bytes + (row.sizeBytes ?? 0)) };
  }
  const { id, revision, madeAtMs } = own.header;
  const { sparesCopies, load, gain, deferred } = current;
  const objective = withoutServices(current.objective, measured);
  const { leaderMoves, copies } = queue.left;
  const expiresAtMs = Math.min(current.expiresAtMs ?? Infinity, own.header.expiresAtMs ?? Infinity);
  const header: LayoutHeader = {
    id,
    revision,
    madeAtMs,
    because,
    objective,
    leaderMoves,
    copies,
    discarded: false,
    expiresAtMs: expiresAtMs === Infinity ? null : expiresAtMs,
    approved: own.header.approved || (current.approved && hasOptionalLeft),
    minimumLeaderMoves:
      current.minimumLeaderMoves === null || own.header.minimumLeaderMoves === null ? null : leaderMoves,
    copiesLowerBound: Math.max(0, Math.min(copies, copies - (current.copies - current.copiesLowerBound))),
    minimumCopies: current.minimumCopies === null ? null : copies,
    ...(sparesCopies && { sparesCopies }),
    ...(queue.bytesLeft > 0 && { copyBytes: queue.bytesLeft }),
    ...(queue.bytesLeft > 0 && queue.unsizedLeft > 0 && { unsizedCopies: queue.unsizedLeft }),
    ...(load && { load }),
    ...(current.price && copies > 0 && { price }),
    ...(gain && hasOptionalLeft && { gain }),
    ...(deferred && { deferred }),
  };
  return { decided: { header, aims, answers: own.answers }, queue };
}

/**
 * Takes the services' part out of a header's objective, since their new layout outdates it. The streams' part still
 * holds, and tells the next whole layout whether the current one may stay.
 */
function withoutServices(
  current: LayoutHeader['objective'],
  { objective, objectiveOfStreams }: Basis['measured'],
): LayoutHeader['objective'] {
  const promised = namedObjective(current.after);
  const isOfWholeLayout = LASTING_PARTS.every((name) => promised[name] === objective.after[name]);
  if (!isOfWholeLayout || objectiveOfStreams === undefined) return current;
  return { before: objectiveList(objectiveOfStreams.before), after: objectiveList(objectiveOfStreams.after) };
}

/** Returns the services' layout, with the findings that the last layout had for everything else. */
export function withOtherFindings(
  made: ComputedLayout,
  { has, snapshot }: ServicesAlone,
  last: Findings,
): ComputedLayout {
  const isOther = ({ shard }: { readonly shard: string }): boolean => !has(shard);
  const ids = new Set(snapshot.brokers.map(({ id }) => id));
  const isOwn = (row: Findings['conflicts'][number]): boolean =>
    'rule' in row && (ids.has(row.broker ?? '') || has(row.shard ?? `${row.resource}/0`));
  // The conflict `search` gets one of the services as its subject, so that their next layout replaces it.
  const conflicts = made.conflicts.map((row) =>
    isCutOff(row) ? { ...row, resource: resourceKey(snapshot.resources[0]!) } : row,
  );
  return {
    ...made,
    waiting: [...last.waiting.filter(isOther), ...made.waiting],
    unplaceable: [...last.unplaceable.filter(isOther), ...made.unplaceable],
    unspread: [...last.unspread.filter(isOther), ...made.unspread],
    conflicts: [...last.conflicts.filter((row) => !isOwn(row)), ...conflicts.filter(isOwn)],
  };
}
