import { EvenkeelError } from '../../../errors.ts';
import { computeDigests, tailStart, type Digests } from './digest.ts';
import { epochBefore, epochsBelow, epochsFrom, epochsWith } from './epochs.ts';
import type { Awaitable, EpochStarts, FoundLog, LogStorage, StoredRecord } from './storage.ts';
import { SerialQueue } from '../../replica/serial-queue.ts';
import { bytesOf, fitting, MAX_RECORDS_PER_APPEND } from './sizes.ts';

/**
 * The most records in one read from a storage that cannot limit a read by bytes. The next records may be much
 * larger than the last.
 */
const RECORDS_PER_READ = 256;

export interface ShardLogHost {
  /** Returns a promise if something must be stored before the next change. */
  beforeChange(): Promise<void> | null;
  /** Makes a call of the storage, now or in a later turn of the event loop. Without it, calls are made at once. */
  readonly call?: (<T>(call: () => Awaitable<T>) => Awaitable<T>) | undefined;
  /** Reports a failure of the storage, which stops the broker. Returns the error to throw. */
  fail(error: unknown): Error;
}

/**
 * One shard's records in the storage. Changes run one after the other, and become visible only once they are
 * synced.
 */
export class ShardLog {
  readonly shard: string;
  readonly resourceRevision: number;
  readonly #storage: LogStorage;
  readonly #host: ShardLogHost;
  readonly #queue = new SerialQueue();
  #start: number;
  #end: number;
  #epochs: EpochStarts;
  #truncations = 0;
  #isDropped = false;
  /** The mean size of the records that `readFitting` has read last. */
  #recordBytes = Infinity;
  /**
   * The digests that were computed last. They are cached because a hand-over asks for the same ones several
   * times.
   */
  #digest: { readonly from: number; readonly end: number; readonly digests: Digests } | null = null;

  constructor({ shard, resourceRevision, log, start, end, epochs }: Required<FoundLog>, host: ShardLogHost) {
    this.shard = shard;
    this.resourceRevision = resourceRevision;
    this.#storage = log;
    this.#host = host;
    this.#start = start;
    this.#end = end;
    this.#epochs = epochs;
  }

  /** Offset of the first record. */
  get start(): number {
    return this.#start;
  }

  get isEmpty(): boolean {
    return this.#start === this.#end;
  }

  get canTrim(): boolean {
    return this.#storage.trim !== undefined;
  }

  /** Offset of the next record. Every record below it is on disk. */
  get end(): number {
    return this.#end;
  }

  get sizeBytes(): number | undefined {
    const { sizeBytes } = this.#storage;
    return sizeBytes === undefined ? undefined : Math.round(sizeBytes);
  }

  get wasKept(): boolean {
    return this.#storage.wasKept === true;
  }

  /** Epoch of the record before `offset`; 0 if there is none. */
  epochBefore(offset: number): number {
    return epochBefore(this.#epochs, offset);
  }

  /** Offset of the first record of a later epoch; the log's end if there is none. */
  endOfEpoch(epoch: number): number {
    return this.#epochs.find(([one]) => one > epoch)?.[1] ?? this.#end;
  }

  /**
   * Returns the digests of the records below `end`, of which there must be at least one. Returns `null` if
   * the log was cut or trimmed meanwhile.
   *
   * @param start The first offset of the other copy, whose log is being compared.
   */
  async digestsBefore(end: number, start = this.#start): Promise<Digests | null> {
    const from = tailStart(start, end);
    if (this.#digest?.end === end && this.#digest.from === from) return this.#digest.digests;
    const truncations = this.#truncations;
    const found = this.#epochs.findLast(([, offset]) => offset < end)?.[1] ?? 0;
    const epochStart = this.#start === 0 || found > this.#start ? found : null;
    const digests = await computeDigests((at, count) => this.read(at, count), { from, end, epochStart });
    if (this.#truncations !== truncations || Math.min(from, epochStart ?? from) < this.#start) return null;
    this.#digest = { from, end, digests };
    return digests;
  }

  /** Resolves once the changes that were asked for so far have ended. */
  idle(): Promise<void> {
    return this.#queue.idle();
  }

  /**
   * Appends records, and resolves with the log's new end once they are on disk. Epochs must not decrease.
   *
   * @param check Runs just before the write, and throws if the records are no longer wanted.
   */
  append(records: readonly StoredRecord[], check?: () => void): Promise<number> {
    return this.#inTurn(() => {
      check?.();
      return this.#append(records);
    });
  }

  /**
   * Appends records that belong at offset `from`. If the log ends elsewhere by then, it writes nothing and
   * resolves with `null`. That happens when earlier records, or a duplicate of these, were still being
   * written.
   */
  appendAt(from: number, records: readonly StoredRecord[]): Promise<number | null> {
    return this.#inTurn(() => (this.#end === from ? this.#append(records) : Promise.resolve(null)));
  }

  /**
   * Returns up to `limit` records from an offset on; none if a truncation or a trim may have removed some.
   *
   * @throws `corrupt`, and stops the broker, if a record is missing.
   */
  read(from: number, limit: number): Promise<readonly StoredRecord[]> {
    return this.#read(from, limit, (count) => readExactly(this.shard, this.#storage, from, count));
  }

  /** Like `read`, but stops at `maxBytes`. It returns at least one record, even a larger one. */
  async readFitting(from: number, limit: number, maxBytes: number): Promise<readonly StoredRecord[]> {
    const readSome = this.#storage.readSome?.bind(this.#storage);
    const some =
      readSome === undefined ? [] : await this.#read(from, limit, (count) => readSome(from, count, maxBytes));
    if (some.length > 0) return fitting(some, maxBytes);
    const records: StoredRecord[] = [];
    const wanted = Math.min(limit, this.#end - from);
    for (let leftBytes = maxBytes; records.length < wanted;) {
      const count = Math.min(
        RECORDS_PER_READ,
        wanted - records.length,
        Math.floor(leftBytes / this.#recordBytes),
      );
      if (count < 1 && records.length > 0) break;
      const part = await this.read(from + records.length, Math.max(1, count));
      if (part.length === 0) return [];
      records.push(...part);
      const bytes = bytesOf(part);
      leftBytes -= bytes;
      this.#recordBytes = bytes / part.length;
    }
    return fitting(records, maxBytes);
  }

  /**
   * Gives up the records below an offset. An empty log then begins at that offset.
   *
   * @param startOf Returns the offset. It is called once the earlier changes have ended.
   */
  trim(startOf: () => number): Promise<void> {
    return this.#queue.run(async () => {
      const start = this.#isDropped ? 0 : startOf();
      if (start <= this.#start) return;
      // The start moves before the storage is changed, so that no read begins on records that are being
      // removed.
      this.#start = start;
      this.#end = Math.max(this.#end, start);
      this.#epochs = epochsFrom(this.#epochs, start, this.#end);
      await this.#change(() => this.#call(() => this.#storage.trim?.(start)));
    });
  }

  /** Keeps the records below `end`; resolves once the others are gone from disk. */
  truncate(end: number): Promise<void> {
    return this.#inTurn(async () => {
      if (end >= this.#end) return;
      if (end < this.#start) throw new Error(`${this.shard} cannot be cut below its start`);
      this.#cut(end);
      await this.#change(() => this.#call(() => this.#storage.truncate(end)));
    });
  }

  /** Takes the log out of use. Later changes reject. */
  drop(keep: boolean, isUnclaimed = false): Promise<void> {
    return this.#inTurn(async () => {
      this.#isDropped = true;
      this.#cut(0);
      await this.#change(() => this.#call(() => this.#storage.drop(keep, isUnclaimed)));
    });
  }

  async #read(
    from: number,
    limit: number,
    read: (count: number) => Awaitable<readonly StoredRecord[]>,
  ): Promise<readonly StoredRecord[]> {
    const count = Math.min(this.#end - from, limit);
    const truncations = this.#truncations;
    const areGone = (): boolean => this.#truncations !== truncations || from < this.#start;
    if (count <= 0 || areGone()) return [];
    try {
      const records = await this.#call(() => read(count));
      return areGone() ? [] : records;
    } catch (error) {
      if (areGone()) return [];
      throw this.#host.fail(error);
    }
  }

  async #append(records: readonly StoredRecord[]): Promise<number> {
    const epochs = epochsWith(this.#epochs, this.#end, records);
    await this.#change(async () => {
      for (let at = 0; at === 0 || at < records.length; at += MAX_RECORDS_PER_APPEND)
        await this.#call(() => this.#storage.append(records.slice(at, at + MAX_RECORDS_PER_APPEND)));
    });
    this.#epochs = epochs;
    this.#end += records.length;
    return this.#end;
  }

  /**
   * Moves the log's end back in memory. That comes before the storage is changed, so that no read begins on
   * records that are being removed.
   */
  #cut(end: number): void {
    this.#truncations++;
    this.#digest = null;
    this.#start = Math.min(this.#start, end);
    this.#end = end;
    this.#epochs = epochsBelow(this.#epochs, end);
  }

  async #change(change: () => Awaitable<unknown>): Promise<void> {
    try {
      const before = this.#host.beforeChange();
      if (before !== null) await before;
      await change();
      if (this.#storage.sync !== undefined && !this.#isDropped)
        await this.#call(() => this.#storage.sync?.());
    } catch (error) {
      throw this.#host.fail(error);
    }
  }

  #call<T>(call: () => Awaitable<T>): Awaitable<T> {
    return this.#host.call === undefined ? call() : this.#host.call(call);
  }

  #inTurn<T>(run: () => Promise<T>): Promise<T> {
    return this.#queue.run(() => {
      if (this.#isDropped) throw new Error(`${this.shard}: this broker has deleted its copy`);
      return run();
    });
  }
}

/**
 * Reads exactly `count` records.
 * @throws `corrupt` if the storage returns another number of records.
 */
export async function readExactly(
  shard: string,
  storage: LogStorage,
  from: number,
  count: number,
): Promise<readonly StoredRecord[]> {
  const records = await storage.read(from, count);
  if (records.length === count) return records;
  const found = `the storage returned ${records.length} records instead of ${count} from offset ${from} on`;
  throw new EvenkeelError(
    'corrupt',
    `${shard}: ${found}. It may delete only those that broker.trim has given up`,
  );
}
