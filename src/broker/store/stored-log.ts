import {
  epochBefore,
  epochsBelow,
  epochsWith,
  type LogStorage,
  type StoredRecord,
} from '../../client/kit/index.ts';
import { EvenkeelError } from '../../errors.ts';
import type { KeyValueStore, StoreOperation } from '../../platform/disk/disk.ts';
import {
  decodeRecord,
  encodeMeta,
  encodeRecord,
  metaKey,
  recordKey,
  type ShardMeta,
} from './record-codec.ts';

const DELETES_PER_WRITE = 1_000;
/** How many records the check at start reads at a time: one record has up to 8 MiB, but most are far smaller. */
const CHECKED_PER_READ = 64;

/** What a shard's log uses of the store. */
interface Access {
  readonly range: KeyValueStore['range'];
  readonly write: KeyValueStore['write'];
  /** Ends the store because the log is damaged, as after a failed write. Returns the error to throw. */
  readonly fail: (error: unknown) => Error;
  readonly setAside: (meta: ShardMeta, keep: boolean, isUnclaimed: boolean) => Promise<ShardMeta>;
}

/** One shard's records in the record store. Every change is synced when it resolves. */
export class StoredLog implements LogStorage {
  readonly #store: Access;
  #meta: ShardMeta;
  #truncations = 0;
  /** The records that this process has checked or appended. */
  readonly #seen = { records: 0, bytes: 0 };

  constructor(store: Access, meta: ShardMeta) {
    this.#store = store;
    this.#meta = meta;
  }

  /** The bytes of the payloads. After a truncation or a restore it is an estimate, from the mean of the records seen. */
  get sizeBytes(): number | undefined {
    const { records, bytes } = this.#seen;
    if (this.#meta.end === 0) return 0;
    return records === 0 ? undefined : (bytes / records) * this.#meta.end;
  }

  get wasKept(): boolean {
    return this.#meta.wasKept === true;
  }

  /** Reads every record once. Throws as `read` does. */
  async check(): Promise<void> {
    const { end } = this.#meta;
    for (let at = 0; at < end; at += CHECKED_PER_READ)
      this.#count(await this.read(at, Math.min(CHECKED_PER_READ, end - at)));
  }

  async append(records: readonly StoredRecord[]): Promise<void> {
    const { id, end, epochs } = this.#meta;
    const { wasKept: _wasKept, ...before } = this.#meta;
    const meta = { ...before, end: end + records.length, epochs: epochsWith(epochs, end, records) };
    const operations = records.map((record, i): StoreOperation => ({
      type: 'put',
      key: recordKey(id, end + i),
      value: encodeRecord(end + i, record),
    }));
    operations.push({ type: 'put', key: metaKey(id), value: encodeMeta(meta) });
    await this.#store.write(operations);
    this.#meta = meta;
    this.#count(records);
  }

  /** @throws `corrupt`, and ends the store, if a record is damaged or missing. */
  async read(from: number, count: number): Promise<StoredRecord[]> {
    const { id } = this.#meta;
    const until = from + count;
    const truncations = this.#truncations;
    const rows = await this.#store.range({
      gte: recordKey(id, from),
      lt: recordKey(id, until),
      limit: count,
    });
    // A truncation during the read may have removed some of these records.
    if (this.#truncations !== truncations) return [];
    try {
      return this.#checked(from, until, rows);
    } catch (error) {
      throw this.#store.fail(error);
    }
  }

  /** With 0, the records are set aside. */
  async truncate(end: number): Promise<void> {
    if (end === 0) return this.drop(false);
    const { id, end: before, epochs } = this.#meta;
    this.#truncations++;
    const meta = { ...this.#meta, end, epochs: epochsBelow(epochs, end) };
    // The description changes first: after a crash no reader reaches the remaining records, and appends overwrite them.
    await this.#store.write([{ type: 'put', key: metaKey(id), value: encodeMeta(meta) }]);
    this.#meta = meta;
    await deleteRecords(this.#store.write, id, end, before);
  }

  async drop(keep: boolean, isUnclaimed = false): Promise<void> {
    this.#truncations++;
    this.#meta = await this.#store.setAside(this.#meta, keep, isUnclaimed);
  }

  #count(records: readonly StoredRecord[]): void {
    this.#seen.records += records.length;
    for (const { payload } of records) this.#seen.bytes += payload.length;
  }

  /**
   * Throws `corrupt` unless the rows are the records from `from` to `until - 1`, each with the epoch in the
   * description.
   */
  #checked(from: number, until: number, rows: readonly [Uint8Array, Uint8Array][]): StoredRecord[] {
    const { shard, epochs } = this.#meta;
    if (rows.length < until - from) {
      const found = `the store has ${rows.length} of the ${until - from} records from offset ${from} on`;
      throw new EvenkeelError('corrupt', `${shard}: ${found}: the broker's store is damaged`);
    }
    return rows.map(([, value], i) => {
      const record = decodeRecord(from + i, value);
      if (record.epoch === epochBefore(epochs, from + i + 1)) return record;
      const what = `record ${from + i} has epoch ${record.epoch}, not ${epochBefore(epochs, from + i + 1)}`;
      throw new EvenkeelError('corrupt', `${shard}: ${what}: the broker's store is damaged`);
    });
  }
}

export async function deleteRecords(
  write: KeyValueStore['write'],
  id: number,
  from: number,
  until: number,
): Promise<void> {
  for (let at = from; at < until; at += DELETES_PER_WRITE) {
    const count = Math.min(DELETES_PER_WRITE, until - at);
    const keys = Array.from({ length: count }, (_, i) => recordKey(id, at + i));
    await write(keys.map((key) => ({ type: 'delete', key }) as const));
  }
}
