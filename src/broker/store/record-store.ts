import type { LogPosition } from '../../../placement/model/index.ts';
import type { KeyRange, KeyValueStore, StoreOperation } from '../../platform/disk/disk.ts';
import { isDamage } from '../../platform/disk/errors.ts';
import { asError } from '../../platform/thrown.ts';
import type { FoundLog, LogId, LogStorage, StoredPosition, StoredRecord } from '../../client/kit/index.ts';
import {
  decodeMeta,
  decodePosition,
  encodeMeta,
  encodePosition,
  END_ID,
  metaKey,
  METAS,
  POSITION_KEY,
  recordKey,
  type ShardMeta,
} from './record-codec.ts';
import { SEAL, StoreSeal } from './seal.ts';
import { deleteRecords, DELETES_PER_WRITE, StoredLog, type LogSummary } from './stored-log.ts';

const METAS_PER_READ = 1_000;
const ORPHAN_BYTES_PER_READ = 8 * 1024 * 1024;
/** The most operations in one synced write. */
const MAX_BATCH_OPERATIONS = 4_096;

/**
 * The `droppedAtMs` of a log that is never deleted for its age. It is the latest time that a `Date` can hold.
 */
const KEPT_FOR_GOOD = 8.64e15;

/** A log that the broker no longer serves or copies, and has not deleted yet. */
export interface DroppedLog extends LogPosition {
  /** The log's number in this store. */
  readonly id: number;
  readonly shard: string;
  readonly resourceRevision: number;
  /** The offset of its first record. Absent: 0. */
  readonly start?: number;
  /** When the log was set aside, in ms since 1970. */
  readonly droppedAtMs: number;
  /** Whether only an operator may delete the log. */
  readonly kept: boolean;
  /**
   * Set if the log is kept because a restored cluster had no shard for it. Releases before 0.4.0 did not
   * record that.
   */
  readonly unclaimed?: true;
}

type DroppedMeta = ShardMeta & Required<Pick<ShardMeta, 'dropped'>>;

export interface RecordStoreOptions {
  /** What a checkpoint says about the logs. The records that it covers are not read. */
  readonly summaries?: readonly LogSummary[];
  /** Called for all other records, when they are read by `open` or appended. */
  readonly onCounted?: (records: number, bytes: number) => void;
}

interface Waiting {
  readonly operations: readonly StoreOperation[];
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

/**
 * The records of every shard that this broker has a copy of, in one store. Appends that arrive during a synced write
 * share the next one. A log that is no longer wanted is set aside whole, and deleted only later.
 *
 * The first failure ends the store: it writes nothing more, and rejects everything that waits. A store that went on after
 * a failed write could acknowledge records that are gone when it is opened again: LevelDB stops reading its log at the
 * damaged block and drops everything behind it.
 */
export class RecordStore {
  /** Called once at the first failure, before any waiting write is rejected. The broker must then stop. */
  onFailure: (error: Error) => void = () => {};
  /** Awaited when a read has failed, before the store fails and the process ends. Returns the error to fail with. */
  onBadRead: (error: unknown) => Promise<unknown> = async (error) => error;
  /** Called after each synced write; `writes` counts all writes since the store was made. */
  onWritten: (writes: number) => void = () => {};
  /** Called with the approximate size of each write, when the write is queued. */
  onQueued: (bytes: number) => void = () => {};
  /** Returns the wall time, in ms since 1970, with which set-aside logs are stamped. */
  wallNow: () => number = () => 0;
  /** Called before each trim, to raise the directory's format to one that allows trimmed logs. */
  allowTrims: () => Promise<void> = async () => {};
  /** The log that is in use for each shard. */
  readonly logs = new Map<string, StoredLog>();
  readonly #seal = new StoreSeal();
  readonly #store: KeyValueStore;
  readonly #options: RecordStoreOptions;
  readonly #found: (Required<FoundLog> & { readonly log: StoredLog })[] = [];
  /** The set-aside logs, keyed by id, in the order in which they were set aside. */
  readonly #dropped = new Map<number, DroppedMeta>();
  #seen: StoredPosition | null = null;
  #isSeenWritten = true;
  #lastId = 0;
  #waiting: Waiting[] = [];
  #writing: Promise<void> | null = null;
  #failure: Error | null = null;

  private constructor(store: KeyValueStore, options: RecordStoreOptions) {
    this.#store = store;
    this.#options = options;
  }

  /**
   * Opens the store and reads the records that no summary covers, a few at a time.
   *
   * @throws `corrupt` if a record is missing, fails its checksum or has the wrong epoch, or if a whole write is gone.
   */
  static async open(store: KeyValueStore, options: RecordStoreOptions = {}): Promise<RecordStore> {
    const opened = new RecordStore(store, options);
    const summaries = new Map(options.summaries?.map((summary) => [summary.id, summary]));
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
      const found = opened.#adopt(meta);
      await found.log.open(summaries.get(meta.id));
      opened.#found.push(found);
    }
    return opened;
  }

  /** How many writes the store has taken since it was made. */
  get writes(): number {
    return this.#seal.writes;
  }

  get hasFailed(): boolean {
    return this.#failure !== null;
  }

  /** Fails the store, because another file in the data directory has failed. */
  fail(error: unknown): void {
    this.#fail(error);
  }

  /** Fails the store, because a part of it is damaged or cannot be read. Returns the store's first failure. */
  async failRead(error: unknown): Promise<Error> {
    return this.#failure ?? this.#fail(await this.onBadRead(error));
  }

  /** The logs that were in use when the store was opened, as they were then. */
  get found(): readonly Required<FoundLog>[] {
    return this.#found;
  }

  /** The logs that are set aside, the oldest first. */
  get dropped(): DroppedLog[] {
    return Array.from(this.#dropped.values(), ({ id, dropped, resourceRevision, epochs, start, end }) => ({
      id,
      shard: dropped.shard,
      resourceRevision,
      lastEpoch: epochs.at(-1)?.[0] ?? 0,
      ...(start !== undefined && { start }),
      end,
      droppedAtMs: dropped.atMs,
      kept: dropped.atMs === KEPT_FOR_GOOD,
      ...(dropped.unclaimed && { unclaimed: true }),
    }));
  }

  get seen(): StoredPosition | null {
    return this.#seen;
  }

  /**
   * Records a position in the cluster's history. It goes out with the next write, so no record on disk is
   * newer than the stored position.
   */
  see(position: StoredPosition): void {
    this.#seen = position;
    this.#isSeenWritten = false;
  }

  /** Writes the position, unless a write has carried it already. */
  async flushSeen(): Promise<void> {
    if (!this.#isSeenWritten) await this.#write([]);
  }

  /** Returns a new log. Nothing is written until its first append. */
  create({ shard, resourceRevision }: LogId): LogStorage {
    return this.#adopt({ id: this.#lastId + 1, shard, resourceRevision, end: 0, epochs: [] }).log;
  }

  /** Restores the most recently set-aside log with this id, or returns `null`. */
  async restore({ shard, resourceRevision }: LogId): Promise<FoundLog | null> {
    const found = [...this.#dropped.values()].findLast(
      (each) => each.dropped.shard === shard && each.resourceRevision === resourceRevision,
    );
    if (found === undefined) return null;
    this.#dropped.delete(found.id);
    const { dropped, ...rest } = found;
    const meta: ShardMeta = { ...rest, shard, ...(dropped.atMs === KEPT_FOR_GOOD && { wasKept: true }) };
    await this.#write([{ type: 'put', key: metaKey(meta.id), value: encodeMeta(meta) }]);
    const restored = this.#adopt(meta);
    await restored.log.sample();
    return restored;
  }

  /** Returns up to `limit` records of a log that is set aside, from an offset on. */
  async readDropped({ id }: DroppedLog, from: number, limit: number): Promise<readonly StoredRecord[]> {
    const meta = this.#dropped.get(id);
    const count = Math.min(limit, (meta?.end ?? 0) - from);
    if (meta === undefined || count <= 0) return [];
    return this.#createLog({ ...meta, shard: meta.dropped.shard }).read(from, count);
  }

  /**
   * Deletes the logs that were set aside at or before `untilMs`, except those that are kept for an operator.
   * A log is deleted sooner if a later log of its shard begins after its end, since retention has then given
   * up all its records.
   */
  purge(untilMs: number): Promise<void> {
    const { dropped } = this;
    const keyOf = ({ shard, resourceRevision }: LogId): string => `${shard} ${resourceRevision}`;
    const inUse = dropped.flatMap(({ shard }) => this.logs.get(shard)?.description ?? []);
    const latestStarts = new Map<string, number>();
    for (const log of dropped) latestStarts.set(keyOf(log), log.start ?? -1);
    for (const log of inUse) if (log.start !== undefined) latestStarts.set(keyOf(log), log.start);
    const isDue = (log: DroppedLog): boolean =>
      log.droppedAtMs <= untilMs || log.end <= latestStarts.get(keyOf(log))!;
    return this.deleteDropped(dropped.filter((log) => !log.kept && isDue(log)));
  }

  /** Deletes these logs, if they are still set aside. */
  async deleteDropped(logs: readonly DroppedLog[]): Promise<void> {
    for (const { id, start = 0, end } of logs) {
      if (!this.#dropped.delete(id)) continue;
      // The description is deleted first, so that a crash cannot leave a log that lacks records and could be
      // restored.
      await this.#write([{ type: 'delete', key: metaKey(id) }]);
      // Space is given back along the way, since the deletions of a large log would fill a disk that is nearly full.
      for (let at = start; at < end; at += DELETES_PER_WRITE) {
        const until = Math.min(end, at + DELETES_PER_WRITE);
        await deleteRecords((operations) => this.#write(operations), id, at, until);
        this.#store.reclaim?.({ gte: recordKey(id, 0), lt: recordKey(id, until) });
      }
      this.#store.reclaim?.({ gte: recordKey(id, 0), lt: recordKey(id + 1, 0) });
    }
  }

  /**
   * Frees the disk space that earlier processes left in use: that of trimmed or deleted records, and of
   * deletions that a crash interrupted. Call it before the first `create`, which could reuse the id of such
   * records.
   */
  async reclaimLeftovers(): Promise<void> {
    const logs = [...this.#dropped.values(), ...this.#found.map(({ log }) => log.description)];
    let firstUnusedId = 1;
    for (const { id, start = 0 } of [...logs.sort((a, b) => a.id - b.id), { id: END_ID }]) {
      const gte = recordKey(firstUnusedId, 0);
      if (firstUnusedId < id) await this.#deleteOrphans({ gte, lt: recordKey(id, 0) });
      this.#store.reclaim?.({ gte, lt: recordKey(id, start) });
      firstUnusedId = id + 1;
    }
  }

  /** Gives the space of all deleted records back at once. Returns `null` if they take none, or under `leastBytes`. */
  reclaimNow(leastBytes: number): Promise<void> | null {
    return this.#store.reclaimNow?.(leastBytes) ?? null;
  }

  async close(): Promise<void> {
    while (this.#writing !== null) await this.#writing;
    await this.#store.close();
  }

  async #deleteOrphans({ gte: first, lt }: KeyRange): Promise<void> {
    for (let gte = first; ;) {
      const rows = await this.#range({ gte, lt, limit: DELETES_PER_WRITE, maxBytes: ORPHAN_BYTES_PER_READ });
      const last = rows.at(-1);
      if (last === undefined) return;
      await this.#write(rows.map(([key]) => ({ type: 'delete', key })));
      gte = last[0];
    }
  }

  #adopt(meta: ShardMeta): Required<FoundLog> & { readonly log: StoredLog } {
    this.#lastId = Math.max(this.#lastId, meta.id);
    const { shard, resourceRevision, start = 0, end, epochs } = meta;
    const log = this.#createLog(meta);
    this.logs.set(shard, log);
    return { shard, resourceRevision, log, start, end, epochs };
  }

  #createLog(meta: ShardMeta): StoredLog {
    return new StoredLog(
      {
        range: (options) => this.#range(options),
        write: (operations) => this.#write(operations),
        reclaim: (range) => this.#store.reclaim?.(range),
        forget: (log) => void (this.logs.get(meta.shard) === log && this.logs.delete(meta.shard)),
        failRead: (error) => this.failRead(error),
        onCounted: (records, bytes) => this.#options.onCounted?.(records, bytes),
        allowTrims: () => this.allowTrims(),
        setAside: (old, keep, isUnclaimed) => this.#setAside(old, keep, isUnclaimed),
      },
      meta,
    );
  }

  /** Sets a log aside, and returns the description of an empty log that replaces it. */
  async #setAside(meta: ShardMeta, keep: boolean, isUnclaimed: boolean): Promise<ShardMeta> {
    const { id, shard, resourceRevision, start = 0, end } = meta;
    if (end === start) {
      await this.#write([{ type: 'delete', key: metaKey(id) }]);
      return { id, shard, resourceRevision, end: 0, epochs: [] };
    }
    const atMs = keep || meta.wasKept ? KEPT_FOR_GOOD : Math.floor(this.wallNow());
    const dropped = { shard, atMs, ...(isUnclaimed && !meta.wasKept && { unclaimed: true as const }) };
    const aside = { ...meta, shard: `dropped:${id}`, dropped };
    await this.#write([{ type: 'put', key: metaKey(id), value: encodeMeta(aside) }]);
    this.#dropped.set(id, aside);
    return { id: ++this.#lastId, shard, resourceRevision, end: 0, epochs: [] };
  }

  /** Resolves once synced. Writes that wait share one sync. */
  #write(operations: readonly StoreOperation[]): Promise<void> {
    if (this.#failure !== null) return Promise.reject(this.#failure);
    this.onQueued(sizeOf(operations));
    return new Promise((resolve, reject) => {
      this.#waiting.push({ operations, resolve, reject });
      this.#writing ??= this.#drain();
    });
  }

  async #drain(): Promise<void> {
    // The write waits one microtask, so that the appends of the same turn share it.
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
        // LevelDB reports the damage that a compaction has read at the next write.
        const failure = isDamage(error) ? await this.failRead(error) : this.#fail(error);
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
      throw await this.failRead(error);
    }
  }

  /** Fails the store. It returns the first failure, even if this call reports a later one. */
  #fail(error: unknown): Error {
    if (this.#failure !== null) return this.#failure;
    this.#failure = asError(error);
    this.onFailure(this.#failure);
    for (const { reject } of this.#waiting.splice(0)) reject(this.#failure);
    return this.#failure;
  }
}

function sizeOf(operations: readonly StoreOperation[]): number {
  let bytes = 0;
  for (const each of operations) bytes += each.key.length + (each.type === 'put' ? each.value.length : 0);
  return bytes;
}

function isDropped(meta: ShardMeta): meta is DroppedMeta {
  return meta.dropped !== undefined;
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
