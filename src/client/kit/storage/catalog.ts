import { splitShard } from '../../../../placement/model/fields/names.ts';
import { inventoryOf, knownIn, type Known } from '../../replica/inventory.ts';
import type { BrokerView, ViewUpdate } from '../../session/broker-view.ts';
import type { Inventory } from '../../../protocol/index.ts';
import { Acknowledged, type Mark } from './acknowledged.ts';
import type { ShardLog } from './shard-log.ts';
import type { ShardLogs } from './shard-logs.ts';
import type { BrokerStorage, LogId } from './storage.ts';
import { SerialQueue } from '../../replica/serial-queue.ts';

const FORMAT_VERSION = 1;

interface Saved extends Known {
  readonly unleased: readonly LogId[];
  readonly acknowledged: readonly Mark[];
}

/**
 * After this many answered heartbeats in a row, the watch has delivered any deletion that the broker had
 * missed.
 */
const BEATS_TO_CATCH_UP = 10;

/**
 * The storage's note `catalog`, with the brokers and resources that this broker last knew. A cluster that was
 * restored from an older backup needs both, and the logs show neither empty shards nor other brokers. The
 * note also names the logs that have lately taken records without a lease, and how far each log was
 * acknowledged.
 */
export class Catalog {
  readonly #storage: BrokerStorage;
  readonly #queue = new SerialQueue();
  /** The current name of each renamed resource, keyed by the resource's id. */
  readonly #names = new Map<string, string>();
  /** The logs that have taken records without a lease: the `resourceRevision` for each shard. */
  readonly #unleased: Map<string, number>;
  #beatsSinceUnleased = 0;
  readonly #acknowledged: Acknowledged;
  /**
   * The view to save before the next change of a log, or `null`. It is set while a new name or an unleased
   * log is unsaved.
   */
  #dueIn: BrokerView | null = null;
  /** Counts the changes to the catalog that do not raise the view's revision, but must be saved too. */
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

  /**
   * Marks a log as written without a lease. Call it before such an append, since the cluster may have deleted
   * the resource without this broker knowing.
   */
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

  /** Records how far the log is acknowledged. The next save writes that to the note. */
  noteAcknowledged(log: ShardLog, end: number): void {
    if (this.#acknowledged.note(log, end)) this.#changes++;
  }

  /** Returns an offset below which every record of the log was acknowledged. */
  acknowledgedEnd(log: ShardLog): number {
    return this.#acknowledged.endOf(log);
  }

  /** Whether the log lacks records that were acknowledged in it. */
  hasLostRecords(log: ShardLog): boolean {
    return this.#acknowledged.isShort(log);
  }

  /** Notes that a log has been dropped, so that the next one does not seem to have lost its records. */
  noteDropped(shard: string): void {
    if (this.#acknowledged.forget(shard)) this.#changes++;
  }

  /** Call this with every heartbeat that got a response. */
  beat(): void {
    if (this.#unleased.size === 0 || ++this.#beatsSinceUnleased < BEATS_TO_CATCH_UP) return;
    this.#unleased.clear();
    this.#changes++;
  }

  /** Notes the resources that an update has renamed. Call it before the broker acts on the update's rows. */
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

  /**
   * Returns a promise if the note must be saved before the next change of a log. A restore must find a
   * resource's new name beside its records.
   */
  beforeChange(): Promise<void> | null {
    return this.#dueIn && this.save(this.#dueIn);
  }

  /**
   * Writes the note from the view, if its content has changed. If the write fails, the next call tries again.
   */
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
    const known = view.revision > 0 ? knownIn(view) : await load(this.#storage);
    const copies = records.shards.flatMap((shard) => {
      const log = records.get(shard);
      return log
        ? [{ shard, resourceRevision: log.resourceRevision, lastEpoch: log.epochBefore(log.end) }]
        : [];
    });
    return inventoryOf(known, copies);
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
    // The note is missing or damaged, and counts as empty.
  }
  return { brokers: [], resources: [], unleased: [], acknowledged: [] };
}
