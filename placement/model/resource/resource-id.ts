import { resourceKey } from '../fields/names.ts';
import type { Resource } from './resource.ts';

/** The key by which brokers know a resource: as a rule the key that it was created with. No rename changes it. */
export function resourceId(resource: Resource): string {
  return resource.id ?? resourceKey(resource);
}

/** Returns the resource with another name and the same id. */
export function renamed<Row extends Resource>(resource: Row, name: string): Row {
  return withId({ ...resource, name }, resourceId(resource));
}

/** Gives a new resource its id: its key, or `stream:orders@2` and so on if a renamed resource has that id. */
export function withFreeId(resource: Resource, isTaken: (id: string) => boolean): Resource {
  const key = resourceKey(resource);
  let id = key;
  for (let n = 2; isTaken(id); n++) id = `${key}@${n}`;
  return withId(resource, id);
}

function withId<Row extends Resource>(resource: Row, id: string): Row {
  const { id: _id, ...plain } = resource;
  return id === resourceKey(resource) ? (plain as Row) : { ...resource, id };
}
