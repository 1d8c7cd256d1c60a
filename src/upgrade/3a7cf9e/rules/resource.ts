import { resourceKey, shardKey } from '../../../../placement/model/index.ts';
import type { ClusterState, ResourceRow } from '../../../state/index.ts';
import { OLD_LIMITS, type OldCommands } from '../commands.ts';
import { isServing } from './row.ts';

export function createResource(state: ClusterState, { resource }: OldCommands['createResource']): void {
  if (state.resources.has(resourceKey(resource)) || state.resources.size >= OLD_LIMITS.resources) return;
  if (state.shardCount + resource.shards > OLD_LIMITS.shards) return;
  state.putResource({ ...resource, createdRevision: state.appliedIndex });
}

export function alterResource(state: ClusterState, command: OldCommands['alterResource']): void {
  const row = expectedRow(state, command);
  if (row === undefined) return;
  const {
    shards = row.shards,
    replicationFactor = row.replicationFactor,
    zonePolicy = row.zonePolicy,
  } = command;
  if (shards < row.shards || state.shardCount + shards - row.shards > OLD_LIMITS.shards) return;
  const merged = Object.entries({ ...row.labels, ...command.labels });
  const labels = Object.fromEntries(merged.filter((pair): pair is [string, string] => pair[1] !== null));
  if (fitLabels(labels)) state.putResource({ ...row, shards, replicationFactor, zonePolicy, labels });
}

export function deleteResource(state: ClusterState, command: OldCommands['deleteResource']): void {
  const row = expectedRow(state, command);
  if (row === undefined) return;
  for (let number = 0; number < row.shards; number++) state.deleteAssignment(shardKey(row, number));
  state.deleteResource(resourceKey(row));
}

export function abandonShard(state: ClusterState, command: OldCommands['abandonShard']): void {
  const row = state.assignments.get(command.shard);
  if (row === undefined || (command.expectedGeneration ?? row.generation) !== row.generation) return;
  if (!row.inSync.some((id) => isServing(state, id))) state.deleteAssignment(row.shard);
}

export function setPolicy(state: ClusterState, { expectedRevision, patch }: OldCommands['setPolicy']): void {
  if (expectedRevision === null || expectedRevision === state.policyRevision)
    state.setPolicy({ ...state.policy, ...patch });
}

export function fitLabels(labels: Readonly<Record<string, string>>): boolean {
  return Buffer.byteLength(JSON.stringify(labels)) <= OLD_LIMITS.labelBytes;
}

/** Returns the resource, unless the command expects another revision. */
function expectedRow(state: ClusterState, command: OldCommands['deleteResource']): ResourceRow | undefined {
  const row = state.resources.get(resourceKey(command));
  return command.expectedRevision === null || command.expectedRevision === row?.revision ? row : undefined;
}
