import {
  findHolder,
  hasFeature,
  isService,
  resourceFields,
  resourceKey,
  shardKey,
  splitShard,
  withFreeId,
  type Resource,
} from '../../placement/model/index.ts';
import {
  awaitedProblem,
  countChanges,
  deletedKeys,
  firstOf,
  keyOfChange,
  leasedWorkerRefusal,
  notAShard,
  parseShard,
  resourceChanges,
  SHARD_BYTES,
  type CommandOf,
  type ResourceChange,
  type ResourceCommand,
} from '../command/index.ts';
import { countBytes, type ClusterState, type ResourceRow } from '../state/index.ts';
import { growthProblem } from './growth.ts';
import { done, MAX_LISTED, refuse, type Outcome, type Sliced } from './outcome.ts';
import { servingIn, tellMinInSync } from './row.ts';

const RESOURCE_KEYS = Object.keys(resourceFields) as (keyof Resource)[];

/** Creates, alters and deletes resources. All checks come before the first write, so it writes all or nothing. */
export function* changeResources(state: ClusterState, command: ResourceCommand): Sliced<Outcome> {
  const changes = yield* resourceChanges(state, command);
  if ('code' in changes) return refuse(changes.code, changes.message);
  const awaited = changes.some(addsShards) ? awaitedProblem(state) : null;
  if (awaited !== null) return refuse('refused', awaited);
  const leased = leaseProblem(state, deletedKeys(changes));
  if (leased !== null) return leased;
  let bytes = 0;
  for (const [i, change] of changes.entries()) {
    if (i > 0) yield;
    bytes += growthOf(change);
  }
  const keys = changes.map(keyOfChange);
  const full = growthProblem(state, firstOf(keys, MAX_LISTED), bytes);
  if (full !== null) return full;
  for (const [i, change] of changes.entries()) {
    if (i > 0) yield;
    yield* write(state, change);
  }
  if (command.type === 'deleteResource') return done({ shards: changes[0]?.before?.shards });
  return done('unchangedSince' in command ? countChanges(changes) : { resource: keys[0] });
}

/** Refuses to delete these resources while one of their workers may have a lease. */
export function leaseProblem(state: ClusterState, deleted: ReadonlySet<string>): Outcome | null {
  const refusal = hasFeature(state, 'leasedResources')
    ? leasedWorkerRefusal(state, deleted, state.timeMs)
    : null;
  return refusal && refuse(refusal.code, refusal.message);
}

function addsShards({ before, after }: ResourceChange): boolean {
  return after !== null && !isService(after) && after.shards > (before?.shards ?? 0);
}

function growthOf({ before, after }: ResourceChange): number {
  if (after === null) return 0;
  const longer = before === null ? countBytes(after) : bytesAdded(before, after);
  return Math.max(0, longer) + (after.shards - (before?.shards ?? 0)) * SHARD_BYTES;
}

/** Returns by how many bytes a change grows a resource. Only the fields that differ are measured. */
function bytesAdded(before: Resource, after: Resource): number {
  let bytes = 0;
  for (const key of RESOURCE_KEYS) {
    const was = before[key];
    const is = after[key];
    if (was !== is) bytes += fieldBytes(key, is) - fieldBytes(key, was);
  }
  return bytes;
}

function fieldBytes(key: string, value: unknown): number {
  return value === undefined ? 0 : countBytes(key) + countBytes(value);
}

function* write(state: ClusterState, { action, before, after }: ResourceChange): Sliced<void> {
  switch (action) {
    case 'create':
      state.putResource({
        ...withFreeId(after, (id) => state.keysById.has(id)),
        createdRevision: newCreatedRevision(state),
      });
      return;
    case 'alter':
      // `Object.assign` is used because V8 is several times slower at spreading two objects into one.
      state.putResource(Object.assign(evidenceOf(before), after));
      if (after.minInSync !== before.minInSync || after.exclusive !== before.exclusive)
        yield* resend(state, before, after);
      return;
    case 'delete':
      yield* removeResource(state, before);
  }
}

/** Deletes a resource and its rows. */
export function* removeResource(state: ClusterState, resource: Resource): Sliced<void> {
  for (let number = 0; number < resource.shards; number++) {
    state.deleteAssignment(shardKey(resource, number));
    yield;
  }
  state.deleteResource(resourceKey(resource));
}

/**
 * Returns the fields of a resource that identify the history of its records. A change of settings must keep
 * them.
 */
export function evidenceOf({
  createdRevision,
  namedAt,
  abandoned,
}: ResourceRow): Pick<ResourceRow, 'createdRevision' | 'namedAt' | 'abandoned'> {
  return { createdRevision, ...(namedAt !== undefined && { namedAt }), ...(abandoned && { abandoned }) };
}

/** Returns a `createdRevision` that no earlier resource had, not even in a cluster from which this one was rebuilt. */
export function newCreatedRevision(state: ClusterState): number {
  return state.appliedIndex + (state.origin.createdFloor ?? 0);
}

/**
 * Writes all rows of a resource again. Brokers watch only assignments, and learn the resource's settings from
 * its rows.
 */
function* resend(state: ClusterState, resource: ResourceRow, after: Resource): Sliced<void> {
  const isNew = (after.minInSync ?? 1) !== (resource.minInSync ?? 1);
  for (let number = 0; number < resource.shards; number++) {
    const row = state.assignments.get(shardKey(resource, number));
    if (row !== undefined && isNew) tellMinInSync(state, row, after.minInSync);
    else if (row !== undefined) state.putAssignment(row);
    yield;
  }
}

/** Abandons the records of a shard. It deletes the assignment, and the next pass places the shard empty. */
export function abandonShard(state: ClusterState, command: CommandOf<'abandonShard'>): Outcome {
  const { shard, expectedGeneration } = command;
  if (parseShard(shard) === null) return refuse('invalid_argument', notAShard(shard));
  const row = state.assignments.get(shard);
  if (row === undefined) return refuse('not_found', `${shard} has no assignment`);
  if (expectedGeneration !== null && expectedGeneration !== row.generation) {
    return refuse('stale', `${shard} is at generation ${row.generation}, not ${expectedGeneration}`);
  }
  if (row.parked !== undefined)
    return refuse('refused', `${shard} is parked, and has no records: resume it instead`);
  const serving = findHolder(row, servingIn(state));
  // A shard that no leader ever confirmed has no records to lose.
  if (serving !== undefined && row.served !== 'never') {
    return refuse(
      'refused',
      `${shard}: broker ${serving} has a copy in sync, so the shard need not be abandoned`,
    );
  }
  const resource = resourceOf(state, shard);
  if (hasFeature(state, 'evidence') && resource?.durable === true && resource.abandoned !== true)
    state.putResource({ ...resource, abandoned: true });
  state.deleteAssignment(shard);
  return done({ shard });
}

/** Returns the resource of a shard, or `undefined` if the shard does not exist. */
export function resourceOf(state: ClusterState, shard: string): ResourceRow | undefined {
  const { resource, number } = splitShard(shard);
  const row = state.resources.get(resource);
  return row !== undefined && number < row.shards ? row : undefined;
}
