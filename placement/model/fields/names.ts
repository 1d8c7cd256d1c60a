/** The kinds of resource. */
export const KINDS = ['stream', 'cache'] as const;
/** The kind of a resource. It is part of the key: `cache:kv`. */
export type ResourceKind = (typeof KINDS)[number];

/** The pattern of an id, and of each segment of a resource's name. */
export const NAME_SEGMENT = '[A-Za-z0-9][A-Za-z0-9._-]{0,127}';

/** The key of a resource, such as `stream:orders`. */
export function resourceKey(resource: { kind: ResourceKind; name: string }): string {
  return `${resource.kind}:${resource.name}`;
}

/** The key of a shard, such as `stream:orders/3`. */
export function shardKey(resource: { kind: ResourceKind; name: string }, number: number): string {
  return `${resource.kind}:${resource.name}/${number}`;
}

/** Splits `stream:a/b/3` into the resource's key `stream:a/b` and the number 3. */
export function splitShard(shard: string): { resource: string; number: number } {
  const slash = lastSlash(shard);
  return { resource: shard.slice(0, slash), number: Number(shard.slice(slash + 1)) };
}

/** Like `lastIndexOf('/')`, which V8 does not inline. */
export function lastSlash(shard: string): number {
  let at = shard.length - 1;
  while (at >= 0 && shard[at] !== '/') at--;
  return at;
}
