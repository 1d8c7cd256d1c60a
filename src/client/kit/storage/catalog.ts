import { splitShard } from '../../../../placement/model/fields/names.ts';
import { hasWorkerLabel } from '../../../../placement/model/broker/workers.ts';
import type { BrokerView, ViewUpdate } from '../../session/broker-view.ts';
import type { Inventory, InventoryResource } from '../../../protocol/index.ts';
import type { ShardLogs } from './shard-logs.ts';
import type { BrokerStorage } from './storage.ts';
import { SerialQueue } from './serial-queue.ts';

const FORMAT_VERSION = 1;

type Known = Pick<Inventory, 'brokers' | 'resources'>;

/**
 * The note `catalog`: the brokers and resources that this broker last knew. Its logs show neither empty shards nor other
 * brokers, and a cluster that was restored from an older backup needs both. Without the note, the logs alone count.
 */
export class Catalog {
  readonly #storage: BrokerStorage;
  readonly #queue = new SerialQueue();
  /** By the id of a resource: its name in the view, if that differs. */
  readonly #names = new Map<string, string>();
  /** The view, while it has a name that is not saved yet. */
  #renamedIn: BrokerView | null = null;
  #savedRevision = 0;
  #saved = '';

  constructor(storage: BrokerStorage) {
    this.#storage = storage;
  }

  /** Call this before the broker acts on the rows of an update. */
  notice(view: BrokerView, update: ViewUpdate): void {
    for (const shard of update.kind === 'all' ? view.assignments.keys() : update.shards) {
      const row = view.assignments.get(shard);
      if (row === undefined || (row.name === undefined && this.#names.size === 0)) continue;
      const id = splitShard(shard).resource;
      const name = splitShard(row.name ?? shard).resource;
      if (name === (this.#names.get(id) ?? id)) continue;
      if (name === id) this.#names.delete(id);
      else this.#names.set(id, name);
      this.#renamedIn = view;
    }
  }

  /** Returns a promise if the next change of a log must wait for a new name: a restore must find it beside the records. */
  beforeChange(): Promise<void> | null {
    return this.#renamedIn && this.save(this.#renamedIn);
  }

  /** Writes what the view shows, if that has changed. If the write fails, the next call tries again. */
  save(view: BrokerView): Promise<void> {
    return this.#queue.run(async () => {
      const { revision } = view;
      if (revision === 0 || revision === this.#savedRevision) return void (this.#renamedIn = null);
      const text = JSON.stringify({ formatVersion: FORMAT_VERSION, ...knownIn(view) });
      try {
        if (text !== this.#saved) await this.#storage.save('catalog', text);
      } catch {
        return;
      }
      this.#saved = text;
      this.#savedRevision = revision;
      if (view.revision === revision) this.#renamedIn = null;
    });
  }

  /** Implements `StoreCount.inventory`. */
  async inventory(view: BrokerView, records: ShardLogs): Promise<Inventory> {
    const { brokers, resources } = view.revision > 0 ? knownIn(view) : await this.#load();
    const copies = records.shards.flatMap((shard) => {
      const log = records.get(shard);
      return log
        ? [{ shard, resourceRevision: log.resourceRevision, lastEpoch: log.epochBefore(log.end) }]
        : [];
    });
    const ofLogs = copies.map(({ shard, resourceRevision }) => resourceOf(shard, resourceRevision));
    return { brokers, resources: merged([...resources, ...ofLogs]), copies };
  }

  async #load(): Promise<Known> {
    const text = await this.#storage.load('catalog');
    try {
      const { formatVersion, brokers, resources } = JSON.parse(text ?? '');
      if (formatVersion === FORMAT_VERSION) return { brokers: [...brokers], resources: [...resources] };
    } catch {
      // The note is missing or damaged.
    }
    return { brokers: [], resources: [] };
  }
}

function knownIn({ brokers, assignments }: BrokerView): Known {
  const resources: InventoryResource[] = [];
  for (const { shard, name, resourceRevision, replicas, move, minInSync } of assignments.values()) {
    if (resourceRevision === null) continue;
    resources.push({
      ...resourceOf(shard, resourceRevision),
      replicationFactor: Math.max(1, replicas.length - Number(move !== null && move.drops !== null)),
      name: splitShard(name ?? shard).resource,
      ...(minInSync !== undefined && { minInSync }),
    });
  }
  const present = [...brokers.values()].filter(
    ({ lifecycle, labels }) => lifecycle !== 'left' && !hasWorkerLabel(labels),
  );
  // A broker that has left may have the last copy in sync.
  const inSync = [...assignments.values()].flatMap((row) => row.inSync);
  const ids = new Set([...present.map(({ id }) => id), ...inSync]);
  return { brokers: [...ids], resources: merged(resources) };
}

/** Returns the least that a shard shows of its resource. */
function resourceOf(shard: string, resourceRevision: number): InventoryResource {
  const { resource, number } = splitShard(shard);
  return { id: resource, resourceRevision, shards: number + 1, replicationFactor: 1 };
}

/** Returns one item for each creation of a resource, with the highest counts. */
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
