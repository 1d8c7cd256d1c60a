import { splitShard } from '../../../../placement/model/fields/names.ts';
import { hasWorkerLabel } from '../../../../placement/model/broker/workers.ts';
import type { BrokerView, ViewUpdate } from '../../session/broker-view.ts';
import type { Inventory, InventoryResource } from '../../../protocol/index.ts';
import { Acknowledged, type Mark } from './acknowledged.ts';
import type { ShardLog } from './shard-log.ts';
import type { ShardLogs } from './shard-logs.ts';
import type { BrokerStorage, LogId } from './storage.ts';
import { SerialQueue } from './serial-queue.ts';

const FORMAT_VERSION = 1;

type Known = Pick<Inventory, 'brokers' | 'resources'>;

interface Saved extends Known {
  readonly unleased: readonly LogId[];
  readonly acknowledged: readonly Mark[];
}

/** After this many heartbeats in a row, the watch has brought any deletion that the broker had missed. */
const BEATS_TO_CATCH_UP = 10;

/**
 * The note `catalog`: the brokers and resources that this broker last knew. Its logs show neither empty shards nor other
 * brokers, and a cluster that was restored from an older backup needs both. Without the note, the logs alone count. The note
 * also names the logs that have lately taken records without a lease, and says how far logs were acknowledged.
 */
export class Catalog {
  readonly #storage: BrokerStorage;
  readonly #queue = new SerialQueue();
  /** By the id of a resource: its name in the view, if that differs. */
  readonly #names = new Map<string, string>();
  /** By shard: the `resourceRevision` of a log that has taken records without a lease. */
  readonly #unleased: Map<string, number>;
  #beatsSinceUnleased = 0;
  readonly #acknowledged: Acknowledged;
  /** The view, while a name or an unleased log is not saved yet. */
  #dueIn: BrokerView | null = null;
  /** Counts the changes that the view's revision does not show. */
  #changes = 0;
  #savedVersion = '';
  #saved = '';

  private constructor(storage: BrokerStorage, { unleased, acknowledged }: Saved) {
    this.#storage = storage;
    this.#acknowledged = new Acknowledged(acknowledged);
    this.#unleased = new Map(unleased.map(({ shard, resourceRevision }) => [shard, resourceRevision]));
  }

  static async open(storage: BrokerStorage): Promise<Catalog> {
    return new Catalog(storage, await load(storage));
  }

  /** Call this before an append without a lease. The cluster may have deleted the resource, unknown to this broker. */
  noteUnleased(view: BrokerView, log: LogId): void {
    this.#beatsSinceUnleased = 0;
    if (this.isUnleased(log)) return;
    this.#unleased.set(log.shard, log.resourceRevision);
    this.#changes++;
    this.#dueIn = view;
  }

  isUnleased({ shard, resourceRevision }: LogId): boolean {
    return this.#unleased.get(shard) === resourceRevision;
  }

  /** The next save has it. */
  noteAcknowledged(log: ShardLog, end: number): void {
    if (this.#acknowledged.note(log, end)) this.#changes++;
  }

  /** Returns an offset below which every record of the log was acknowledged. */
  acknowledgedEnd(log: ShardLog): number {
    return this.#acknowledged.endOf(log);
  }

  /** Call this with every heartbeat that got a response. */
  beat(): void {
    if (this.#unleased.size === 0 || ++this.#beatsSinceUnleased < BEATS_TO_CATCH_UP) return;
    this.#unleased.clear();
    this.#changes++;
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
      this.#dueIn = view;
    }
  }

  /** Returns a promise if the next change of a log must wait for the note: a restore must find a new name beside the records. */
  beforeChange(): Promise<void> | null {
    return this.#dueIn && this.save(this.#dueIn);
  }

  /** Writes what the view shows, if that has changed. If the write fails, the next call tries again. */
  save(view: BrokerView): Promise<void> {
    return this.#queue.run(async () => {
      const versionNow = (): string => `${view.revision} ${this.#changes}`;
      const version = versionNow();
      if (view.revision === 0 || version === this.#savedVersion) return void (this.#dueIn = null);
      const unleased = Array.from(this.#unleased, ([shard, resourceRevision]) => ({
        shard,
        resourceRevision,
      }));
      const acknowledged = this.#acknowledged.marksOf(view.assignments);
      const text = JSON.stringify({
        formatVersion: FORMAT_VERSION,
        ...knownIn(view),
        ...(unleased.length > 0 && { unleased }),
        ...(acknowledged.length > 0 && { acknowledged }),
      });
      try {
        if (text !== this.#saved) await this.#storage.save('catalog', text);
      } catch {
        return;
      }
      this.#saved = text;
      this.#savedVersion = version;
      if (versionNow() === version) this.#dueIn = null;
    });
  }

  /** Implements `StoreCount.inventory`. */
  async inventory(view: BrokerView, records: ShardLogs): Promise<Inventory> {
    const { brokers, resources } = view.revision > 0 ? knownIn(view) : await load(this.#storage);
    const copies = records.shards.flatMap((shard) => {
      const log = records.get(shard);
      return log
        ? [{ shard, resourceRevision: log.resourceRevision, lastEpoch: log.epochBefore(log.end) }]
        : [];
    });
    const ofLogs = copies.map(({ shard, resourceRevision }) => resourceOf(shard, resourceRevision));
    return { brokers, resources: merged([...resources, ...ofLogs]), copies };
  }
}

async function load(storage: BrokerStorage): Promise<Saved> {
  const text = await storage.load('catalog');
  try {
    const { formatVersion, brokers, resources, unleased = [], acknowledged = [] } = JSON.parse(text ?? '');
    if (formatVersion === FORMAT_VERSION)
      return {
        brokers: [...brokers],
        resources: [...resources],
        unleased: [...unleased].filter(Boolean),
        acknowledged: [...acknowledged].filter((mark): mark is Mark => Array.isArray(mark)),
      };
  } catch {
    // The note is missing or damaged.
  }
  return { brokers: [], resources: [], unleased: [], acknowledged: [] };
}

function knownIn({ brokers, assignments }: BrokerView): Known {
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
