// Splits a cluster into parts that share no broker. A layout has arrays over all brokers for every pool, so one layout of
// 2,000 services with two workers each would need hundreds of megabytes.
// Example: two services have workers of their own, and a third shares a worker with the second. With the streams, that
// makes three parts.
import {
  entryOf,
  isService,
  namedResources,
  resourceKey,
  splitShard,
  type Assignment,
  type Broker,
  type PlacementSnapshot,
  type Resource,
} from '../../model/index.ts';

/** Sets of names that can be joined (union-find). */
class Groups {
  readonly #parent = new Map<string, string>();

  rootOf(name: string): string {
    let root = name;
    while (this.#parent.has(root)) root = this.#parent.get(root)!;
    if (root !== name) this.#parent.set(name, root);
    return root;
  }

  join(a: string, b: string): void {
    const [first, second] = [this.rootOf(a), this.rootOf(b)];
    if (first !== second) this.#parent.set(second, first);
  }
}

/** The group of the streams. Durable services belong to it too, because all copies share one budget. */
const STREAMS = '';

/** Returns the parts of the cluster, each with at least one resource. The part with the streams comes first. */
export function partsOf(snapshot: PlacementSnapshot): PlacementSnapshot[] {
  const { brokers, resources, assignments } = snapshot;
  if (!resources.some(mayBeApart)) return [snapshot];
  const groups = new Groups();
  for (const resource of resources) {
    const key = resourceKey(resource);
    if (!mayBeApart(resource)) groups.join(STREAMS, key);
    for (const named of namedResources(resource.constraints?.brokers)) groups.join(key, named.resource);
  }
  const groupOfBroker = new Map(brokers.map((row) => [row.id, joinServices(groups, row)]));
  const rowsOf = Map.groupBy(assignments, ({ shard }) => splitShard(shard).resource);
  // A broker that has restarted as a worker, or the reverse, still has shards of its earlier part.
  for (const [key, rows] of rowsOf)
    for (const id of brokersIn(rows)) groups.join(key, groupOfBroker.get(id) ?? key);

  const parts = new Map<string, { brokers: Broker[]; resources: Resource[] }>();
  const partOf = (name: string): { brokers: Broker[]; resources: Resource[] } =>
    entryOf(parts, groups.rootOf(name), () => ({ brokers: [], resources: [] }));
  partOf(STREAMS);
  for (const row of resources) partOf(resourceKey(row)).resources.push(row);
  for (const row of brokers) partOf(groupOfBroker.get(row.id)!).brokers.push(row);
  return [...parts.values()]
    .filter((part) => part.resources.length > 0)
    .map((part) => ({
      ...snapshot,
      ...part,
      assignments: part.resources.flatMap((row) => rowsOf.get(resourceKey(row)) ?? []),
    }));
}

function mayBeApart(resource: Resource): boolean {
  return isService(resource) && !resource.durable;
}

/** Joins the services of a worker, and returns a name in the broker's group. */
function joinServices(groups: Groups, { labels }: Broker): string {
  const [first = STREAMS, ...others] = namedResources(labels).map(({ resource }) => resource);
  for (const key of others) groups.join(first, key);
  return first;
}

/** Returns the brokers that the rows are on, or are going to. */
function brokersIn(rows: readonly Assignment[]): Set<string> {
  const ids = new Set<string>();
  for (const { leader, replicas, aim, home, move } of rows) {
    for (const id of replicas) ids.add(id);
    if (aim !== undefined) for (const id of aim.replicas) ids.add(id);
    ids
      .add(home ?? leader)
      .add(leader)
      .add(move?.to ?? leader);
  }
  return ids;
}
