/**
 * A worker is a broker that keeps no records, and gets shards only of the resources that it names. It names each in a
 * label, `evenkeel/worker/stream:jobs=64`, which the constraints of that resource require. The value is the number of
 * shards, so all workers of a resource map a key to the same shard.
 */
const PREFIX = 'evenkeel/worker/';

type Labels = Readonly<Record<string, string>>;

/** Returns the label that joins a resource, such as `stream:jobs`, and its workers. */
export function workerLabel(resource: string, shards: number): Labels {
  return { [PREFIX + resource]: String(shards) };
}

/** Whether a broker with these labels is a worker, or a resource that requires them is for workers. */
export function hasWorkerLabel(labels: Labels | undefined): boolean {
  for (const key in labels) if (key.startsWith(PREFIX)) return true;
  return false;
}

/** Whether a broker with these labels is a worker of the resource. */
export function worksOn(labels: Labels | undefined, resource: string): boolean {
  return labels?.[PREFIX + resource] !== undefined;
}

/** Returns the resources that the labels name, each with its number of shards as written. */
export function namedResources(labels: Labels = {}): { resource: string; shards: string }[] {
  return Object.entries(labels)
    .filter(([key]) => key.startsWith(PREFIX))
    .map(([key, shards]) => ({ resource: key.slice(PREFIX.length), shards }));
}
