// What a broker tells a cluster that was restored from a backup.
import { hasWorkerLabel } from '../../../placement/model/broker/workers.ts';
import { splitShard } from '../../../placement/model/fields/names.ts';
import type { Inventory, InventoryResource } from '../../protocol/index.ts';
import type { BrokerView } from '../session/broker-view.ts';

/** The brokers and resources that a broker last knew. Its copies show neither empty shards nor other brokers. */
export type Known = Pick<Inventory, 'brokers' | 'resources'>;

export function inventoryOf({ brokers, resources }: Known, copies: Inventory['copies']): Inventory {
  const ofCopies = copies.map(({ shard, resourceRevision }) => resourceOf(shard, resourceRevision));
  return { brokers, resources: merged([...resources, ...ofCopies]), copies };
}

export function knownIn({ brokers, assignments }: BrokerView): Known {
  const resources: InventoryResource[] = [];
  for (const {
    shard,
    name,
    resourceRevision,
    replicas,
    move,
    minInSync,
    exclusive,
  } of assignments.values()) {
    if (resourceRevision === null) continue;
    resources.push({
      ...resourceOf(shard, resourceRevision),
      replicationFactor: Math.max(1, replicas.length - Number(move !== null && move.drops !== null)),
      name: splitShard(name ?? shard).resource,
      ...(minInSync !== undefined && { minInSync }),
      ...(exclusive === false && { exclusive }),
    });
  }
  const present = [...brokers.values()].filter(
    ({ lifecycle, labels }) => lifecycle !== 'left' && !hasWorkerLabel(labels),
  );
  // Brokers in an in-sync set are included even if they have left, since one may have the last in-sync copy.
  const inSync = [...assignments.values()].flatMap((row) => row.inSync);
  const ids = new Set([...present.map(({ id }) => id), ...inSync]);
  return { brokers: [...ids], resources: merged(resources) };
}

/** Returns the smallest resource that could contain this shard. */
function resourceOf(shard: string, resourceRevision: number): InventoryResource {
  const { resource, number } = splitShard(shard);
  return { id: resource, resourceRevision, shards: number + 1, replicationFactor: 1 };
}

/** Merges the items that describe the same creation of a resource, and keeps the highest counts. */
function merged(resources: readonly InventoryResource[]): InventoryResource[] {
  const byCreation = new Map<string, InventoryResource>();
  for (const next of resources) {
    const key = `${next.id} ${next.resourceRevision}`;
    const first = byCreation.get(key) ?? next;
    byCreation.set(key, {
      ...first,
      shards: Math.max(first.shards, next.shards),
      replicationFactor: Math.max(first.replicationFactor, next.replicationFactor),
    });
  }
  return [...byCreation.values()];
}
