import { resourceKey, shardKey, splitShard } from '../../../placement/model/index.ts';
import { PreviousRows } from '../view/previous-rows.ts';
import type { AssignmentRow, ResourceRow, StateView } from '../types.ts';

/** The index of the resources whose id is not their key. Without renames it is empty. */
export class ResourceIds {
  readonly keys = new Map<string, string>();
  #frozen: PreviousRows<string, string> | null = null;

  add(row: ResourceRow): void {
    if (row.id === undefined) return;
    this.#frozen?.keep(row.id, this.keys.get(row.id));
    this.keys.set(row.id, resourceKey(row));
  }

  delete({ id }: ResourceRow): void {
    if (id === undefined) return;
    this.#frozen?.keep(id, this.keys.get(id));
    this.keys.delete(id);
  }

  /** Returns a view that shows no later write, until `release`. */
  freeze(): ReadonlyMap<string, string> {
    return (this.#frozen = new PreviousRows(this.keys));
  }

  release(): void {
    this.#frozen = null;
  }
}

/** The key by which brokers know a shard: the id of its resource, and its number. */
export function shardIdOf({ shard, resourceId }: AssignmentRow): string {
  return resourceId === undefined ? shard : `${resourceId}/${splitShard(shard).number}`;
}

/** Returns the resource that brokers know by this id, whatever its name is now. */
export function resourceWithId(state: StateView, id: string): ResourceRow | undefined {
  const row = state.resources.get(state.keysById.get(id) ?? id);
  return (row?.id ?? id) === id ? row : undefined;
}

/** Returns the row of the shard that brokers know by this id. */
export function assignmentWithId(state: StateView, id: string): AssignmentRow | undefined {
  if (state.keysById.size === 0) return state.assignments.get(id);
  const { resource, number } = splitShard(id);
  const owner = resourceWithId(state, resource);
  const row = owner && state.assignments.get(shardKey(owner, number));
  return row !== undefined && shardIdOf(row) === id ? row : undefined;
}
