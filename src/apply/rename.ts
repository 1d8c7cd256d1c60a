import { isService, withName, resourceKey, shardKey, stopsRenamed } from '../../placement/model/index.ts';
import { awaitedProblem, namedResource, type Command } from '../command/index.ts';
import { countBytes, type ClusterState, type ResourceRow } from '../state/index.ts';
import { growthProblem } from './growth.ts';
import { done, refuse, type Outcome, type Sliced } from './outcome.ts';

/**
 * Gives a resource and its shards another name. Leaders, copies, epochs, moves and aims stay as they are, and so does
 * the id by which brokers know them.
 */
export function* renameResource(
  state: ClusterState,
  command: Extract<Command, { type: 'renameResource' }>,
): Sliced<Outcome> {
  const before = namedResource(state, command);
  if ('code' in before) return refuse(before.code, before.message);
  if (isService(before))
    return refuse('refused', `${resourceKey(before)} is for workers, which know it by this name`);
  const awaited = awaitedProblem(state);
  if (awaited !== null) return refuse('refused', awaited);
  const after = withName(before, command.to);
  const key = resourceKey(after);
  if (state.resources.has(key)) return refuse('already_exists', `${key} already exists: choose another name`);
  const longer = namesBytes(key, after.id) - namesBytes(resourceKey(before), before.id);
  const refusal = growthProblem(state, key, longer * (before.shards + 1));
  if (refusal !== null) return refusal;
  yield* moveToName(state, before, command.to);
  return done({ resource: key });
}

/** Writes a resource and its rows under a name that is free. */
export function* moveToName(state: ClusterState, before: ResourceRow, name: string): Sliced<void> {
  const after = withName(before, name);
  // The rows get a generation that was never used, so that a late step or report for an earlier shard of this
  // name is refused.
  const generation = state.maxGeneration + 1;
  state.putResource(after, before);
  for (let number = 0; number < before.shards; number++) {
    const row = state.assignments.get(shardKey(before, number));
    if (row !== undefined) {
      const { resourceId: _id, ...kept } = row;
      state.putAssignment({ ...kept, shard: shardKey(after, number), generation }, row);
    }
    yield;
  }
  state.setStops(stopsRenamed(state.stops, { from: resourceKey(before), to: resourceKey(after) }));
}

function namesBytes(key: string, resourceId: string | undefined): number {
  return countBytes({ key, ...(resourceId !== undefined && { resourceId }) });
}
