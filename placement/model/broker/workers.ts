/**
 * A worker is a broker that keeps no records, and gets shards only of the resources that it names. A worker
 * names each resource in a label with this prefix, such as `evenkeel/worker/stream:jobs=64`, and the
 * constraints of the resource require that label. The label's value is the number of shards, so all workers
 * of a resource map a key to the same shard.
 */
const PREFIX = 'evenkeel/worker/';

type Labels = Readonly<Record<string, string>>;

/** Returns the label that marks the workers of a resource, such as `stream:jobs`. */
export function workerLabel(resource: string, shards: number): Labels {
  return { [PREFIX + resource]: String(shards) };
}

/**
 * Whether the labels include a worker label. On a broker, such a label makes it a worker. In a resource's
 * constraints, it reserves the resource for workers.
 */
export function hasWorkerLabel(labels: Labels | undefined): boolean {
  for (const key in labels) if (key.startsWith(PREFIX)) return true;
  return false;
}

/** Whether a broker with these labels is a worker of the resource. */
export function worksOn(labels: Labels | undefined, resource: string): boolean {
  return labels?.[PREFIX + resource] !== undefined;
}

/** Whether a broker with these labels is a worker of one of the resources. */
export function worksOnAny(labels: Labels | undefined, resources: ReadonlySet<string>): boolean {
  for (const key in labels)
    if (key.startsWith(PREFIX) && resources.has(key.slice(PREFIX.length))) return true;
  return false;
}

/** Returns the resources that the labels name, each with its number of shards as written. */
export function namedResources(labels: Labels = {}): { resource: string; shards: string }[] {
  return Object.entries(labels)
    .filter(([key]) => key.startsWith(PREFIX))
    .map(([key, shards]) => ({ resource: key.slice(PREFIX.length), shards }));
}
