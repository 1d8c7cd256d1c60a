import { resourceKey, shardKey, splitShard, withFreeId } from '../../placement/index.ts';
import {
  labelsProblem,
  MAX_RESOURCES,
  MAX_SHARDS,
  notAShard,
  parseShard,
  SHARD_BYTES,
  type Command,
} from '../command/index.ts';
import type { ClusterState, ResourceRow } from '../state/index.ts';
import { bytesOf, growthProblem } from './growth.ts';
import { done, refuse, type Outcome, type Sliced } from './outcome.ts';
import { servingIn } from './row.ts';
import { noneNamed } from '../errors.ts';

type Of<T extends Command['type']> = Extract<Command, { type: T }>;

export function createResource(state: ClusterState, { resource }: Of<'createResource'>): Outcome {
  const key = resourceKey(resource);
  if (state.resources.has(key)) return refuse('already_exists', `${key} already exists`);
  if (state.resources.size >= MAX_RESOURCES) {
    return refuse('limit_exceeded', `the cluster has ${MAX_RESOURCES} resources, its limit`);
  }
  if (state.shardCount + resource.shards > MAX_SHARDS)
    return tooManyShards(state.shardCount + resource.shards);
  const full = growthProblem(state, key, bytesOf(resource) + resource.shards * SHARD_BYTES);
  if (full !== null) return full;
  state.putResource({
    ...withFreeId(resource, (id) => state.keysById.has(id)),
    createdRevision: state.appliedIndex,
  });
  return done({ resource: key });
}

export function alterResource(state: ClusterState, command: Of<'alterResource'>): Outcome {
  const key = resourceKey(command);
  const row = state.resources.get(key);
  if (row === undefined) return refuse('not_found', noneNamed(command.kind, command.name));
  const conflict = revisionConflict(row, command.expectedRevision);
  if (conflict !== null) return conflict;
  const shards = command.shards ?? row.shards;
  if (shards < row.shards) {
    return refuse('invalid_argument', `${key} has ${row.shards} shards: the number can only grow`);
  }
  const total = state.shardCount + shards - row.shards;
  if (total > MAX_SHARDS) return tooManyShards(total);
  const labels = patchLabels(row.labels, command.labels ?? {});
  const problem = labelsProblem(key, labels);
  if (problem !== null) return refuse(problem.code, problem.message);
  const longer = bytesOf(labels) - bytesOf(row.labels);
  const full = growthProblem(state, key, Math.max(0, longer) + (shards - row.shards) * SHARD_BYTES);
  if (full !== null) return full;
  state.putResource({
    ...row,
    shards,
    labels,
    replicationFactor: command.replicationFactor ?? row.replicationFactor,
    zonePolicy: command.zonePolicy === undefined ? row.zonePolicy : command.zonePolicy,
  });
  return done({ resource: key });
}

/** Deletes a resource and all its assignments in one entry. */
export function* deleteResource(state: ClusterState, command: Of<'deleteResource'>): Sliced<Outcome> {
  const key = resourceKey(command);
  const row = state.resources.get(key);
  if (row === undefined) return refuse('not_found', noneNamed(command.kind, command.name));
  const conflict = revisionConflict(row, command.expectedRevision);
  if (conflict !== null) return conflict;
  for (let number = 0; number < row.shards; number++) {
    state.deleteAssignment(shardKey(row, number));
    yield;
  }
  state.deleteResource(key);
  return done({ shards: row.shards });
}

/** Abandons the records of a shard. It deletes the assignment, and the next pass places the shard empty. */
export function abandonShard(state: ClusterState, command: Of<'abandonShard'>): Outcome {
  const { shard, expectedGeneration } = command;
  if (parseShard(shard) === null) return refuse('invalid_argument', notAShard(shard));
  const row = state.assignments.get(shard);
  if (row === undefined) return refuse('not_found', `${shard} has no assignment`);
  if (expectedGeneration !== null && expectedGeneration !== row.generation) {
    return refuse('stale', `${shard} is at generation ${row.generation}, not ${expectedGeneration}`);
  }
  const serving = row.inSync.find(servingIn(state));
  // A shard that no leader ever confirmed has no records to lose.
  if (serving !== undefined && row.served !== 'never') {
    return refuse(
      'refused',
      `${shard}: broker ${serving} has a copy in sync, so the shard need not be abandoned`,
    );
  }
  state.deleteAssignment(shard);
  return done({ shard });
}

/** Returns the resource of a shard, or `undefined` if the shard does not exist. */
export function resourceOf(state: ClusterState, shard: string): ResourceRow | undefined {
  const { resource, number } = splitShard(shard);
  const row = state.resources.get(resource);
  return row !== undefined && number < row.shards ? row : undefined;
}

export function revisionConflict(row: ResourceRow, expected: number | null): Outcome | null {
  return expected === null || expected === row.revision
    ? null
    : refuse(
        'conflict',
        `${resourceKey(row)} is at revision ${row.revision}, not ${expected}: read it again`,
      );
}

function patchLabels(
  labels: Readonly<Record<string, string>>,
  patch: Readonly<Record<string, string | null>>,
): Record<string, string> {
  const merged = new Map(Object.entries(labels));
  for (const [key, value] of Object.entries(patch)) {
    if (value === null) merged.delete(key);
    else merged.set(key, value);
  }
  return Object.fromEntries(merged);
}

function tooManyShards(total: number): Outcome {
  return refuse(
    'limit_exceeded',
    `the cluster would have ${total} shards, more than its limit of ${MAX_SHARDS}`,
  );
}
