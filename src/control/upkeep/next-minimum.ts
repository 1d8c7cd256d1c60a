import { isServing, shardKey, type Resource } from '../../../placement/model/index.ts';
import type { Command } from '../../command/index.ts';
import type { StateView } from '../../state/index.ts';

/** The most commands that one call returns, because each rewrites all rows of a resource. */
const MAX_RAISED_AT_ONCE = 16;

/**
 * Returns the commands that turn `nextMinInSync` into `minInSync`, for the resources in which that stops no append:
 * every shard has so many copies in sync on brokers that serve.
 */
export function dueMinimums(state: StateView): Command[] {
  const commands: Command[] = [];
  for (const resource of state.resources.values()) {
    const { kind, name, nextMinInSync: minInSync, revision } = resource;
    if (minInSync === undefined || !hasInSync(state, resource, minInSync)) continue;
    commands.push({ type: 'alterResource', kind, name, expectedRevision: revision, minInSync });
    if (commands.length === MAX_RAISED_AT_ONCE) break;
  }
  return commands;
}

function hasInSync(state: StateView, resource: Resource, copies: number): boolean {
  const serves = (id: string): boolean => {
    const broker = state.brokers.get(id);
    return broker !== undefined && isServing(broker);
  };
  for (let number = 0; number < resource.shards; number++) {
    const inSync = state.assignments.get(shardKey(resource, number))?.inSync ?? [];
    if (inSync.filter(serves).length < copies) return false;
  }
  return true;
}
