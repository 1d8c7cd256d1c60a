import {
  epochBefore,
  epochsBelow,
  epochsFrom,
  epochsWith,
  type EpochStarts,
  type LogStorage,
  type StoredRecord,
} from '../../client/kit/index.ts';
import { EvenkeelError } from '../../errors.ts';
import type { KeyRange, KeyValueStore, StoreOperation } from '../../platform/disk/disk.ts';
import {
  decodeRecord,
  encodeMeta,
  encodeRecord,
  metaKey,
  recordKey,
  STORED_RECORD_OVERHEAD_BYTES,
  type ShardMeta,
} from './record-codec.ts';
import { SizeIndex, type StoredRun } from './size-index.ts';

export const DELETES_PER_WRITE = 4_000;
/** How many records a check reads at a time. Most records are small, but each may have a mebibyte. */
const CHECKED_PER_READ = 256;
const CHECKED_BYTES_PER_READ = 2 * 1024 * 1024;
const SUMMARIZED_EPOCHS = 4;

/** What a checkpoint says about one log. It is a stored format. */
export interface LogSummary extends Pick<ShardMeta, 'id' | 'shard' | 'resourceRevision'> {
  readonly start: number;
  /** The last few epochs of the log, which show how much of it a later truncation has left. */
  readonly epochs: EpochStarts;
  /** The records from `start` on, and the bytes of their payloads. */
  readonly runs: readonly StoredRun[];
}

/** What a shard's log uses of the store. */
interface Access {
  readonly range: KeyValueStore['range'];
  readonly write: KeyValueStore['write'];
  readonly reclaim: (range: KeyRange) => void;
  /** Fails the store because the log is damaged, as a failed write would. Returns the error to throw. */
  readonly failRead: (error: unknown) => Promise<Error>;
  /** Called for records whose sizes the log has learnt, by an append or by reading them. */
  readonly onCounted: (records: number, bytes: number) => void;
  /** Resolves once the directory's format allows a log that begins after offset 0. */
  readonly allowTrims: () => Promise<void>;
  /** Tells the store that the log will not be used again. */
  readonly forget: (log: StoredLog) => void;
  readonly setAside: (meta: ShardMeta, keep: boolean, isUnclaimed: boolean) => Promise<ShardMeta>;
}

/** One shard's records in the record store. Every change is synced when it resolves. */
export class StoredLog implements LogStorage {
  readonly #store: Access;
  #meta: ShardMeta;
  #truncations = 0;
  /** The log's first offset. It is raised before the records below it are deleted. */
  #start: number;
  #sizes = new SizeIndex();
  /** The sizes of the records below this offset rest on a sample. No checkpoint keeps such a guess. */
  #sampledEnd = 0;
  /** The offsets of the records that the start has taken from a checkpoint, and that no check has read since. */
  #unchecked = { from: 0, until: 0 };

  constructor(store: Access, meta: ShardMeta) {
    this.#store = store;
    this.#start = meta.start ?? 0;
    this.#meta = meta;
  }

  /** What the records take on disk. After a truncation, a trim or a restore it is an estimate. */
  get sizeBytes(): number {
    return this.#sizes.bytes + STORED_RECORD_OVERHEAD_BYTES * Math.max(0, this.#meta.end - this.#start);
  }

  /** Returns the offset from which the log has this many bytes of payloads; its start if it has fewer. */
  offsetOfLast(bytes: number): number {
    return this.#start + this.#sizes.recordsBeyond(bytes);
  }

  get description(): ShardMeta {
    return this.#meta;
  }

  get wasKept(): boolean {
    return this.#meta.wasKept === true;
  }

  get uncheckedRecords(): number {
    return Math.max(0, this.#unchecked.until - Math.max(this.#unchecked.from, this.#start));
  }

  /** Reads every record that the summary does not cover. Throws as `read` does. */
  async open(summary: LogSummary | undefined): Promise<void> {
    const { shard, resourceRevision, end } = this.#meta;
    if (summary?.shard !== shard || summary.resourceRevision !== resourceRevision)
      return this.#readAndCount(this.#start, end);
    // The summary begins later than the log if a crash has undone a trim, or the log was restored.
    const from = Math.max(this.#start, summary.start);
    await this.#readAndCount(this.#start, Math.min(from, end));
    this.#unchecked = { from, until: this.#takeSizes(summary, from) };
    await this.#readAndCount(this.#unchecked.until, end);
  }

  /** Reads a few of the `uncheckedRecords`. Throws as `read` does. */
  async checkNext(): Promise<void> {
    const from = Math.max(this.#unchecked.from, this.#start);
    this.#unchecked.from = from + (await this.#readToCheck(from, this.#unchecked.until)).length;
  }

  summarize(): LogSummary | null {
    const { id, shard, resourceRevision, epochs, end } = this.#meta;
    const start = Math.max(this.#start, this.#sampledEnd);
    if (end <= start) return null;
    const runs = this.#sizes.summarize(start - this.#start);
    return { id, shard, resourceRevision, start, epochs: epochs.slice(-SUMMARIZED_EPOCHS), runs };
  }

  /** Estimates the log's size from its last records, where reading all of them would take too long. */
  async sample(): Promise<void> {
    const records = this.#meta.end - this.#start;
    const count = Math.min(CHECKED_PER_READ, records);
    this.#sampledEnd = this.#meta.end;
    const last = await this.read(this.#meta.end - count, count);
    this.#sizes.add(records, (last.reduce((sum, { payload }) => sum + payload.length, 0) * records) / count);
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
  read(from: number, count: number): Promise<StoredRecord[]> {
    return this.readSome(from, count);
  }

  async readSome(from: number, count: number, maxBytes?: number): Promise<StoredRecord[]> {
    const { id } = this.#meta;
    const until = from + count;
    const truncations = this.#truncations;
    const rows = await this.#store.range({
      gte: recordKey(id, from),
      lt: recordKey(id, until),
      limit: count,
      maxBytes,
    });
    // A truncation or a trim during the read may have removed some of these records.
    if (this.#truncations !== truncations || from < this.#start) return [];
    try {
      return this.#checked(from, maxBytes === undefined ? until : from + 1, rows);
    } catch (error) {
      throw await this.#store.failRead(error);
    }
  }

  /** Removes the records from `end` on. A cut to 0 sets the whole log aside instead. */
  async truncate(end: number): Promise<void> {
    if (end === 0) return this.#setAside(false, false);
    const { id, end: before, epochs } = this.#meta;
    this.#truncations++;
    this.#unchecked.until = Math.min(this.#unchecked.until, end);
    const meta = { ...this.#meta, end, epochs: epochsBelow(epochs, end) };
    // The description changes first: after a crash no reader reaches the remaining records, and appends overwrite them.
    await this.#store.write([{ type: 'put', key: metaKey(id), value: encodeMeta(meta) }]);
    this.#meta = meta;
    this.#sizes.remove(before - end, 'last');
    await deleteRecords(this.#store.write, id, end, before);
  }

  /**
   * Deletes the records below `start`. Each write deletes some records and updates the description, so a
   * crash leaves no orphans.
   */
  async trim(start: number): Promise<void> {
    await this.#store.allowTrims();
    while (this.#start < start) {
      const { id, end, epochs } = this.#meta;
      const from = this.#start;
      const until = Math.min(start, end, from + DELETES_PER_WRITE);
      this.#start = until === end ? start : until;
      const meta = {
        ...this.#meta,
        start: this.#start,
        end: Math.max(end, this.#start),
        epochs: epochsFrom(epochs, until, end),
      };
      this.#sizes.remove(until - from, 'first');
      await this.#store.write([
        ...deletions(id, from, until),
        { type: 'put', key: metaKey(id), value: encodeMeta(meta) },
      ]);
      this.#meta = meta;
      this.#store.reclaim({ gte: recordKey(id, 0), lt: recordKey(id, until) });
    }
  }

  async drop(keep: boolean, isUnclaimed = false): Promise<void> {
    await this.#setAside(keep, isUnclaimed);
    this.#store.forget(this);
  }

  async #setAside(keep: boolean, isUnclaimed: boolean): Promise<void> {
    this.#truncations++;
    this.#unchecked.until = 0;
    this.#meta = await this.#store.setAside(this.#meta, keep, isUnclaimed);
    this.#start = 0;
    this.#sizes = new SizeIndex();
    this.#sampledEnd = 0;
  }

  /** Takes sizes from a summary, for the records that the log still has. Returns the offset after the last of them. */
  #takeSizes({ start, epochs, runs }: LogSummary, from: number): number {
    const until = Math.min(endOfCommonRecords(epochs, this.#meta.epochs), this.#meta.end);
    let runEnd = start;
    let at = from;
    for (const [records, bytes] of runs) {
      runEnd += records;
      const taken = Math.min(runEnd, until) - at;
      if (taken <= 0) continue;
      this.#sizes.add(taken, (bytes * taken) / records);
      at += taken;
    }
    return at;
  }

  async #readAndCount(from: number, until: number): Promise<void> {
    for (let at = from; at < until;) {
      const records = await this.#readToCheck(at, until);
      this.#count(records);
      at += records.length;
    }
  }

  #readToCheck(from: number, until: number): Promise<StoredRecord[]> {
    return this.readSome(from, Math.min(CHECKED_PER_READ, until - from), CHECKED_BYTES_PER_READ);
  }

  #count(records: readonly StoredRecord[]): void {
    const before = this.#sizes.bytes;
    for (const { payload } of records) this.#sizes.add(1, payload.length);
    this.#store.onCounted(records.length, this.#sizes.bytes - before);
  }

  /**
   * Throws `corrupt` unless the rows are the records from `from` to at least `until - 1`, each with the epoch in the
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

/** Two logs of a shard have the same records until the last epoch that both have ends in one of them. */
function endOfCommonRecords(a: EpochStarts, b: EpochStarts): number {
  const [common] = a.findLast(([epoch]) => b.some(([other]) => other === epoch)) ?? [];
  if (common === undefined) return 0;
  return Math.min(...[a, b].map((epochs) => epochs.find(([epoch]) => epoch > common)?.[1] ?? Infinity));
}

export async function deleteRecords(
  write: KeyValueStore['write'],
  id: number,
  from: number,
  until: number,
): Promise<void> {
  for (let at = from; at < until; at += DELETES_PER_WRITE)
    await write(deletions(id, at, Math.min(until, at + DELETES_PER_WRITE)));
}

function deletions(id: number, from: number, until: number): StoreOperation[] {
  return Array.from({ length: until - from }, (_, i) => ({ type: 'delete', key: recordKey(id, from + i) }));
}
