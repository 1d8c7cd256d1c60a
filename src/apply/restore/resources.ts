import {
  isService,
  withName,
  resourceId,
  resourceKey,
  shardKey,
  withFreeId,
  type Resource,
} from '../../../placement/model/index.ts';
import { parseResource, resourceProblem, SHARD_BYTES, type CommandOf } from '../../command/index.ts';
import {
  FOUND,
  resourceWithId,
  UNPLACED,
  waitsForDisks,
  type AssignmentRow,
  type ClusterState,
  type ResourceRow,
} from '../../state/index.ts';
import { growthProblem } from '../growth.ts';
import type { Sliced } from '../outcome.ts';
import { moveToName } from '../rename.ts';
import { removeResource } from '../resource.ts';
import { reserveUnplaced } from './waiting.ts';

export type Reported = CommandOf<'takeInventory'>['resources'][number];

/** The broker that reports a resource, and the newest revision that it had seen. */
interface Witness {
  readonly broker: string;
  readonly seenRevision: number;
}

/** Creates, enlarges or renames a resource according to a broker that has seen more than the backup. */
export function* learnResource(state: ClusterState, reported: Reported, witness: Witness): Sliced<void> {
  const found = foundResource(reported);
  if (found === null || resourceProblem(found) !== null) return;
  const known = resourceWithId(state, reported.id);
  if (known?.createdRevision !== reported.resourceRevision)
    return yield* addResource(state, found, reported, witness);
  yield* enlarge(state, known, reported, witness.broker);
  // A report without a name may come from a bare log, so it does not undo a rename.
  if (reported.name !== undefined || known.id === undefined)
    yield* nameResource(state, reported.id, found.name, witness);
}

/** Returns the resource as far as the broker's shards show it, with the name that the broker knows. */
export function foundResource(reported: Reported): Resource | null {
  const { id, name, shards, replicationFactor, minInSync } = reported;
  const named = parseResource(name ?? id.replace(/@\d+$/, ''));
  if (named === null) return null;
  const resource = {
    ...named,
    id,
    shards,
    replicationFactor: Math.max(replicationFactor, minInSync ?? 1),
    ...(minInSync !== undefined && { minInSync }),
    ...exclusivityOf(reported),
    durable: true,
    zonePolicy: null,
    labels: {},
  };
  return withName(resource, named.name);
}

/** Returns `exclusive: false` if the broker reports that. It cannot be undone, so it overrides the backup. */
function exclusivityOf({ exclusive }: Reported): Pick<Resource, 'exclusive'> {
  return exclusive === false ? { exclusive } : {};
}

/** Returns the name, or if another resource has it, the name with `-2` after it, and so on. */
export function freeName(state: ClusterState, wanted: Resource, own: ResourceRow | undefined): string {
  const isTaken = (name: string): boolean =>
    (state.resources.get(resourceKey({ ...wanted, name })) ?? own) !== own;
  let { name } = wanted;
  for (let n = 2; isTaken(name); n++) name = `${wanted.name}-${n}`;
  return name;
}

/**
 * Raises a resource's number of shards to what a broker reports, since each broker knows only some shards.
 * Other settings come from the backup, unless the resource is newer.
 */
function* enlarge(state: ClusterState, known: ResourceRow, reported: Reported, broker: string): Sliced<void> {
  const isNew = known.createdRevision > (state.origin.restore?.knownUpTo ?? 0);
  const shards = Math.max(known.shards, reported.shards);
  const replicationFactor = Math.max(known.replicationFactor, isNew ? reported.replicationFactor : 1);
  const next = { ...known, shards, replicationFactor, ...(isOpen(state, known) && exclusivityOf(reported)) };
  const isLarger = shards > known.shards || replicationFactor > known.replicationFactor;
  const fits =
    (isLarger || next.exclusive !== known.exclusive) &&
    resourceProblem(next) === null &&
    hasRoom(state, next, known.shards);
  if (fits) state.putResource(next);
  if (isOnlyDeclared(state, known)) yield* deleteRows(state, known);
  yield* reserveUnplaced(state, fits ? next : known, broker, FOUND);
}

/**
 * Adds a creation of a resource that the state lacks. Brokers have one log for each id, so of two creations
 * with one id only the later can be served. An existing resource that no broker ever had gives up its id, and
 * passes on its settings if the name is the same.
 */
function* addResource(
  state: ClusterState,
  found: Resource,
  reported: Reported,
  witness: Witness,
): Sliced<void> {
  const { id, resourceRevision: createdRevision } = reported;
  const rival = resourceWithId(state, id);
  const yieldsId = rival !== undefined && isOnlyDeclared(state, rival);
  const isReplaced = rival !== undefined && rival.createdRevision < createdRevision && isOpen(state, rival);
  if ((rival !== undefined && !yieldsId && !isReplaced) || !hasRoom(state, found, 0)) return;
  const namesake = state.resources.get(resourceKey(found));
  const declared = namesake !== undefined && isOnlyDeclared(state, namesake) ? namesake : undefined;
  if (declared !== undefined) yield* removeResource(state, declared);
  if (rival !== undefined && rival !== declared) yield* removeResource(state, rival);
  const settings = declared && {
    ...declared,
    id,
    shards: Math.max(declared.shards, found.shards),
    ...exclusivityOf(reported),
  };
  const resource = { ...(settings ?? found), createdRevision, namedAt: witness.seenRevision };
  yield* freeTheName(state, resource);
  yield* putWaiting(state, withName(resource, freeName(state, resource, undefined)), witness.broker, FOUND);
  if (yieldsId && rival !== declared) {
    const isTaken = (other: string): boolean => other === id || state.keysById.has(other);
    const moved = { ...withFreeId(rival, isTaken), createdRevision: rival.createdRevision };
    yield* putWaiting(state, moved, witness.broker, UNPLACED);
  }
  // The floor is below this creation only after a restore with a wrong clock. It is raised, so that later
  // creations still count as later.
  if (createdRevision > state.appliedIndex + (state.origin.createdFloor ?? 0))
    state.noteOrigin({ createdFloor: createdRevision - state.appliedIndex });
}

/** Gives a resource the name that it had at the newest revision that any broker has reported. */
function* nameResource(
  state: ClusterState,
  id: string,
  name: string,
  { seenRevision }: Witness,
): Sliced<void> {
  const row = resourceWithId(state, id) as ResourceRow;
  if (seenRevision <= (row.namedAt ?? 0) || !mayRename(state, row)) return;
  const wanted = { ...row, name, namedAt: seenRevision };
  state.putResource({ ...row, namedAt: seenRevision });
  if (name === row.name) return;
  yield* freeTheName(state, wanted);
  yield* renameTo(state, id, wanted);
}

/**
 * Renames the resource that holds the wanted name, if its claim to the name is from an earlier revision, or
 * it is the older resource.
 */
function* freeTheName(state: ClusterState, wanted: Omit<ResourceRow, 'revision'>): Sliced<void> {
  const holder = state.resources.get(resourceKey(wanted));
  if (holder === undefined || !mayRename(state, holder)) return;
  const lead =
    (wanted.namedAt ?? 0) - (holder.namedAt ?? 0) || wanted.createdRevision - holder.createdRevision;
  if (lead > 0) yield* moveToName(state, holder, freeName(state, holder, undefined));
}

function* renameTo(state: ClusterState, id: string, wanted: Resource): Sliced<void> {
  const row = resourceWithId(state, id) as ResourceRow;
  const name = freeName(state, wanted, row);
  if (name !== row.name) yield* moveToName(state, row, name);
}

function* putWaiting(
  state: ClusterState,
  resource: Omit<ResourceRow, 'revision'>,
  broker: string,
  rule: string,
): Sliced<void> {
  state.putResource(resource);
  yield* reserveUnplaced(state, resource, broker, rule);
}

function* deleteRows(state: ClusterState, resource: Resource): Sliced<void> {
  for (const { shard } of rowsOf(state, resource)) {
    state.deleteAssignment(shard);
    yield;
  }
}

function hasRoom(state: ClusterState, resource: Resource, shardsBefore: number): boolean {
  return growthProblem(state, resourceId(resource), (resource.shards - shardsBefore) * SHARD_BYTES) === null;
}

function mayRename(state: ClusterState, resource: Resource): boolean {
  return !isService(resource) && isOpen(state, resource);
}

/**
 * Whether the resource has certainly taken no record since the restore, so that an inventory may still change
 * it.
 */
function isOpen(state: ClusterState, resource: Resource): boolean {
  return !resource.durable || allRows(state, resource, waitsForDisks);
}

/** Whether the resource is durable, and nothing shows that a broker ever had it. */
function isOnlyDeclared(state: ClusterState, resource: Resource): boolean {
  return (
    resource.durable &&
    allRows(state, resource, (row) => waitsForDisks(row) && row.decision?.rule === UNPLACED)
  );
}

function allRows(state: ClusterState, resource: Resource, holds: (row: AssignmentRow) => boolean): boolean {
  for (const row of rowsOf(state, resource)) if (!holds(row)) return false;
  return true;
}

function* rowsOf(state: ClusterState, resource: Resource): Iterable<AssignmentRow> {
  for (let number = 0; number < resource.shards; number++) {
    const row = state.assignments.get(shardKey(resource, number));
    if (row !== undefined) yield row;
  }
}
