import type { KeyValueStore, StoreOperation } from '../../platform/disk/disk.ts';
import { EvenkeelError } from '../../errors.ts';
import type { LogPosition } from './log-position.ts';
import {
  decodeMeta,
  decodePosition,
  decodeRecord,
  encodeMeta,
  encodePosition,
  encodeRecord,
  metaKey,
  METAS,
  POSITION_KEY,
  recordKey,
  type ShardMeta,
  type StoredPosition,
  type StoredRecord,
} from './record-codec.ts';
import { SEAL, StoreSeal } from './seal.ts';

const METAS_PER_READ = 1_000;
const DELETES_PER_WRITE = 1_000;
/** How many records the check at start reads at a time: one record has up to 8 MiB, but most are far smaller. */
const CHECKED_PER_READ = 64;
/** The most operations in one synced write. */
const MAX_BATCH_OPERATIONS = 4_096;

/** The `droppedAtMs` of a log that no age makes due for deletion: the last moment that a date can name. */
const KEPT_FOR_GOOD = 8.64e15;

/** A log that the broker no longer serves or copies, and has not deleted yet. */
export interface DroppedLog extends LogPosition {
  readonly shard: string;
  readonly resourceRevision: number;
  /** Ms since 1970. */
  readonly droppedAtMs: number;
}

type DroppedMeta = Required<ShardMeta>;

interface Waiting {
  readonly operations: readonly StoreOperation[];
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

/**
 * The records of every shard that this broker has a copy of, in one store. Appends that arrive during a synced write
 * share the next one. A log that is no longer wanted is set aside whole, and only `purge` deletes it.
 *
 * The first failure ends the store: it writes nothing more, and rejects everything that waits. A store that went on after
 * a failed write could acknowledge records that are gone when it is opened again: LevelDB stops reading its log at the
 * damaged block and drops everything behind it.
 */
export class RecordStore {
  /** Called once, before any waiting write is rejected. The broker must stop. */
  onFailure: (error: Error) => void = () => {};
  /** Called after each synced write; `writes` counts all writes since the store was made. */
  onWritten: (writes: number) => void = () => {};
  /** Returns the time at which a log is set aside, ms since 1970. */
  wallNow: () => number = () => 0;
  readonly #seal = new StoreSeal();
  readonly #store: KeyValueStore;
  readonly #logs = new Map<string, ShardLog>();
  /** By id, in the order in which they were set aside. */
  readonly #dropped = new Map<number, DroppedMeta>();
  #seen: StoredPosition | null = null;
  #isSeenWritten = true;
  #lastId = 0;
  #waiting: Waiting[] = [];
  #writing: Promise<void> | null = null;
  #failure: Error | null = null;

  private constructor(store: KeyValueStore) {
    this.#store = store;
  }

  /**
   * Opens the store and reads every record once, a few at a time.
   *
   * @throws `corrupt` if a record is missing, fails its checksum or has the wrong epoch, or if a whole write is gone.
   */
  static async open(store: KeyValueStore): Promise<RecordStore> {
    const opened = new RecordStore(store);
    const descriptions = await readDescriptions(store);
    const [seal] = await store.range({ ...SEAL, limit: 1 });
    opened.#seal.load(seal?.[1] ?? null, descriptions);
    const seen = await store.get(POSITION_KEY);
    opened.#seen = seen === null ? null : decodePosition(seen);
    const metas = descriptions.map(([, value]) => decodeMeta(value));
    opened.#lastId = metas.at(-1)?.id ?? 0;
    for (const meta of metas.filter(isDropped).sort((a, b) => a.dropped.atMs - b.dropped.atMs))
      opened.#dropped.set(meta.id, meta);
    for (const meta of metas.filter((each) => !isDropped(each))) {
      const log = opened.#adopt(meta);
      for (let at = 0; at < log.end; at += CHECKED_PER_READ) await log.read(at, CHECKED_PER_READ);
    }
    return opened;
  }

  /** How many writes the store has taken since it was made. */
  get writes(): number {
    return this.#seal.writes;
  }

  /** Ends the store because a file beside it failed. */
  fail(error: unknown): void {
    this.#fail(error);
  }

  /** The shards that it has a log of. */
  get shards(): readonly string[] {
    return [...this.#logs.keys()];
  }

  get(shard: string): ShardLog | undefined {
    return this.#logs.get(shard);
  }

  /** Whether any log has a record, apart from those set aside. */
  get hasRecords(): boolean {
    return [...this.#logs.values()].some(({ end }) => end > 0);
  }

  /** The logs that are set aside, the oldest first. */
  get dropped(): DroppedLog[] {
    return Array.from(this.#dropped.values(), ({ dropped, resourceRevision, epochs, end }) => ({
      shard: dropped.shard,
      resourceRevision,
      lastEpoch: epochs.at(-1)?.[0] ?? 0,
      end,
      droppedAtMs: dropped.atMs,
    }));
  }

  get seen(): StoredPosition | null {
    return this.#seen;
  }

  /** Notes a position. It is part of the next write, so no record on disk is newer than the position beside it. */
  see(position: StoredPosition): void {
    this.#seen = position;
    this.#isSeenWritten = false;
  }

  /** Writes the position, unless a write has carried it already. */
  async flushSeen(): Promise<void> {
    if (!this.#isSeenWritten) await this.#write([]);
  }

  /** Returns the shard's log, or a new one. A log of another creation of its resource is set aside first. */
  async openShard(shard: string, resourceRevision: number): Promise<ShardLog> {
    const known = this.#logs.get(shard);
    if (known?.resourceRevision === resourceRevision) return known;
    if (known !== undefined) await this.removeShard(shard);
    const raced = this.#logs.get(shard);
    if (raced !== undefined) return raced;
    return this.#adopt({ id: this.#lastId + 1, shard, resourceRevision, end: 0, epochs: [] });
  }

  /** Sets the shard's log aside. */
  async removeShard(shard: string): Promise<void> {
    const log = this.#logs.get(shard);
    if (log === undefined) return;
    this.#logs.delete(shard);
    await log.drop();
  }

  /** Sets the shard's log aside for good. */
  async keepShard(shard: string): Promise<void> {
    const log = this.#logs.get(shard);
    this.#logs.delete(shard);
    await log?.drop(KEPT_FOR_GOOD);
  }

  /**
   * Takes the shard's log that was set aside last back into use, unless the shard has a log with records.
   *
   * @param resourceRevision - only a log of this creation of the resource.
   * @returns whether it did.
   */
  async undrop(shard: string, resourceRevision?: number): Promise<boolean> {
    const found = [...this.#dropped.values()].findLast(
      (each) =>
        each.dropped.shard === shard && each.resourceRevision === (resourceRevision ?? each.resourceRevision),
    );
    if (found === undefined || (this.#logs.get(shard)?.end ?? 0) > 0) return false;
    this.#dropped.delete(found.id);
    await this.removeShard(shard);
    const { dropped: _dropped, ...rest } = found;
    const meta = { ...rest, shard };
    await this.#write([{ type: 'put', key: metaKey(meta.id), value: encodeMeta(meta) }]);
    this.#adopt(meta);
    return true;
  }

  /** Deletes the logs that were set aside at or before that time, ms since 1970, and with `deleteKept` those kept for good. */
  async purge(untilMs: number, deleteKept = false): Promise<void> {
    for (const meta of this.#dropped.values()) {
      const { atMs } = meta.dropped;
      if (atMs === KEPT_FOR_GOOD ? !deleteKept : atMs > untilMs) continue;
      this.#dropped.delete(meta.id);
      // The description goes first: after a crash, a log that has lost some records must not come back into use.
      await this.#write([{ type: 'delete', key: metaKey(meta.id) }]);
      await deleteRecords((operations) => this.#write(operations), meta.id, 0, meta.end);
    }
  }

  async close(): Promise<void> {
    while (this.#writing !== null) await this.#writing;
    await this.#store.close();
  }

  #adopt(meta: ShardMeta): ShardLog {
    this.#lastId = Math.max(this.#lastId, meta.id);
    const log = new ShardLog(
      {
        range: (options) => this.#range(options),
        write: (operations) => this.#write(operations),
        fail: (error) => this.#fail(error),
        setAside: (old, atMs) => this.#setAside(old, atMs),
      },
      meta,
    );
    this.#logs.set(meta.shard, log);
    return log;
  }

  /** Returns the description of an empty log that can take the place of this one. */
  async #setAside(meta: ShardMeta, atMs = Math.floor(this.wallNow())): Promise<ShardMeta> {
    const { id, shard, resourceRevision, end } = meta;
    if (end === 0) {
      await this.#write([{ type: 'delete', key: metaKey(id) }]);
      return meta;
    }
    const aside = { ...meta, shard: `dropped:${id}`, dropped: { shard, atMs } };
    await this.#write([{ type: 'put', key: metaKey(id), value: encodeMeta(aside) }]);
    this.#dropped.set(id, aside);
    return { id: ++this.#lastId, shard, resourceRevision, end: 0, epochs: [] };
  }

  /** Resolves once synced. Writes that wait share one sync. */
  #write(operations: readonly StoreOperation[]): Promise<void> {
    if (this.#failure !== null) return Promise.reject(this.#failure);
    return new Promise((resolve, reject) => {
      this.#waiting.push({ operations, resolve, reject });
      this.#writing ??= this.#drain();
    });
  }

  async #drain(): Promise<void> {
    // Appends of the same turn go into this write.
    await Promise.resolve();
    while (this.#waiting.length > 0) {
      const batch: Waiting[] = [];
      let operations = 0;
      while (this.#waiting[0] !== undefined && operations < MAX_BATCH_OPERATIONS) {
        const next = this.#waiting.shift() as Waiting;
        batch.push(next);
        operations += next.operations.length;
      }
      try {
        const all = batch.flatMap((waiting) => waiting.operations);
        if (!this.#isSeenWritten && this.#seen !== null)
          all.push({ type: 'put', key: POSITION_KEY, value: encodePosition(this.#seen) });
        this.#isSeenWritten = true;
        await this.#store.write([...all, this.#seal.next(all)]);
        this.onWritten(this.#seal.writes);
      } catch (error) {
        const failure = this.#fail(error);
        for (const { reject } of batch) reject(failure);
        break;
      }
      for (const { resolve } of batch) resolve();
    }
    this.#writing = null;
  }

  async #range(options: Parameters<KeyValueStore['range']>[0]): ReturnType<KeyValueStore['range']> {
    try {
      return await this.#store.range(options);
    } catch (error) {
      throw this.#fail(error);
    }
  }

  /** Returns the first failure, even if this one is a later one. */
  #fail(error: unknown): Error {
    if (this.#failure !== null) return this.#failure;
    this.#failure = error instanceof Error ? error : new Error(String(error));
    this.onFailure(this.#failure);
    for (const { reject } of this.#waiting.splice(0)) reject(this.#failure);
    return this.#failure;
  }
}

function isDropped(meta: ShardMeta): meta is DroppedMeta {
  return meta.dropped !== undefined;
}

async function deleteRecords(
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

async function readDescriptions(store: KeyValueStore): Promise<[Uint8Array, Uint8Array][]> {
  const all: [Uint8Array, Uint8Array][] = [];
  for (let { gte } = METAS; ;) {
    const rows = await store.range({ gte, lt: METAS.lt, limit: METAS_PER_READ });
    all.push(...rows);
    const last = rows.at(-1);
    if (rows.length < METAS_PER_READ || last === undefined) return all;
    gte = Uint8Array.from([...last[0], 0]);
  }
}

/** What a shard's log uses of the store. */
interface Access {
  readonly range: KeyValueStore['range'];
  readonly write: KeyValueStore['write'];
  /** Ends the store because the log is damaged, as after a failed write. Returns the error to throw. */
  readonly fail: (error: unknown) => Error;
  readonly setAside: (meta: ShardMeta, atMs?: number) => Promise<ShardMeta>;
}

/** One shard's records. Changes run one after the other. */
export class ShardLog {
  readonly #store: Access;
  #meta: ShardMeta;
  #last: Promise<void> = Promise.resolve();
  #truncations = 0;
  #isDropped = false;

  constructor(store: Access, meta: ShardMeta) {
    this.#store = store;
    this.#meta = meta;
  }

  get shard(): string {
    return this.#meta.shard;
  }

  get resourceRevision(): number {
    return this.#meta.resourceRevision;
  }

  /** Offset of the next record. Every record below it is on disk. */
  get end(): number {
    return this.#meta.end;
  }

  /** Epoch of the record before `offset`; 0 if there is none. */
  epochBefore(offset: number): number {
    let found = 0;
    for (const [epoch, start] of this.#meta.epochs) if (start < offset) found = epoch;
    return found;
  }

  /** Offset of the first record of a later epoch; the log's end if there is none. */
  endOfEpoch(epoch: number): number {
    return this.#meta.epochs.find(([one]) => one > epoch)?.[1] ?? this.#meta.end;
  }

  /** Resolves once the changes that were asked for so far have ended. */
  idle(): Promise<void> {
    return this.#last;
  }

  /**
   * Resolves with the log's new end once the records are on disk. Epochs never decrease.
   *
   * @param check - runs when their turn comes, and throws if they are no longer wanted.
   */
  append(records: readonly StoredRecord[], check?: () => void): Promise<number> {
    return this.#inTurn(() => {
      check?.();
      return this.#append(records);
    });
  }

  /**
   * Appends records that belong at `from`. If the log does not end there when their turn comes, it writes nothing and
   * resolves with `null`: earlier records, or the same ones sent twice, were still being written.
   */
  appendAt(from: number, records: readonly StoredRecord[]): Promise<number | null> {
    return this.#inTurn(() => (this.#meta.end === from ? this.#append(records) : Promise.resolve(null)));
  }

  /**
   * Returns up to `limit` records from an offset on.
   *
   * @throws `corrupt`, and ends the store, if a record is damaged or missing.
   */
  async read(from: number, limit: number): Promise<StoredRecord[]> {
    const { id, end } = this.#meta;
    const until = Math.min(end, from + limit);
    if (until <= from) return [];
    const truncations = this.#truncations;
    const rows = await this.#store.range({
      gte: recordKey(id, from),
      lt: recordKey(id, until),
      limit: until - from,
    });
    // A truncation during the read may have removed some of these records.
    if (this.#truncations !== truncations) return [];
    try {
      return this.#checked(from, until, rows);
    } catch (error) {
      throw this.#store.fail(error);
    }
  }

  /** Keeps the records below `end`; resolves once the others are deleted from disk. With 0 they are set aside. */
  truncate(end: number): Promise<void> {
    return this.#inTurn(() => this.#truncate(end));
  }

  /** Sets the log aside. Later calls reject. */
  drop(atMs?: number): Promise<void> {
    return this.#inTurn(async () => {
      this.#isDropped = true;
      await this.#setAside(atMs);
    });
  }

  /**
   * Throws `corrupt` unless the rows are the records from `from` to `until - 1`, each with the epoch in the
   * description.
   */
  #checked(from: number, until: number, rows: readonly [Uint8Array, Uint8Array][]): StoredRecord[] {
    if (rows.length < until - from) {
      const found = `the store has ${rows.length} of the ${until - from} records from offset ${from} on`;
      throw new EvenkeelError('corrupt', `${this.shard}: ${found}: the broker's store is damaged`);
    }
    return rows.map(([, value], i) => {
      const record = decodeRecord(from + i, value);
      if (record.epoch === this.epochBefore(from + i + 1)) return record;
      const what = `record ${from + i} has epoch ${record.epoch}, not ${this.epochBefore(from + i + 1)}`;
      throw new EvenkeelError('corrupt', `${this.shard}: ${what}: the broker's store is damaged`);
    });
  }

  async #append(records: readonly StoredRecord[]): Promise<number> {
    const { id, end } = this.#meta;
    const operations: StoreOperation[] = [];
    const epochs = [...this.#meta.epochs];
    records.forEach((record, i) => {
      const last = epochs.at(-1)?.[0] ?? 0;
      if (record.epoch < last)
        throw new Error(`${this.shard}: cannot append a record of epoch ${record.epoch} after epoch ${last}`);
      if (record.epoch > last) epochs.push([record.epoch, end + i]);
      operations.push({ type: 'put', key: recordKey(id, end + i), value: encodeRecord(end + i, record) });
    });
    const meta = { ...this.#meta, end: end + records.length, epochs };
    operations.push({ type: 'put', key: metaKey(id), value: encodeMeta(meta) });
    await this.#store.write(operations);
    this.#meta = meta;
    return meta.end;
  }

  async #truncate(end: number): Promise<void> {
    const { id, end: before } = this.#meta;
    if (end >= before) return;
    if (end === 0) return this.#setAside();
    this.#truncations++;
    const meta = { ...this.#meta, end, epochs: this.#meta.epochs.filter(([, start]) => start < end) };
    // The description changes first: after a crash no reader reaches the remaining records, and appends overwrite them.
    await this.#store.write([{ type: 'put', key: metaKey(id), value: encodeMeta(meta) }]);
    this.#meta = meta;
    await deleteRecords(this.#store.write, id, end, before);
  }

  async #setAside(atMs?: number): Promise<void> {
    this.#truncations++;
    this.#meta = await this.#store.setAside(this.#meta, atMs);
  }

  #inTurn<T>(run: () => Promise<T>): Promise<T> {
    const turn = this.#last.then(() => {
      if (this.#isDropped) throw new Error(`${this.shard}: this broker has deleted its copy`);
      return run();
    });
    this.#last = turn.then(
      () => {},
      () => {},
    );
    return turn;
  }
}
