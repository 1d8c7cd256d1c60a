import { EvenkeelError } from '../../../errors.ts';
import { digestOf } from './digest.ts';
import { epochBefore, epochsBelow, epochsWith } from './epochs.ts';
import type { Awaitable, EpochStarts, FoundLog, LogStorage, StoredRecord } from './storage.ts';
import { SerialQueue } from './serial-queue.ts';

export interface ShardLogHost {
  /** Returns a promise if something must be stored before the next change. */
  beforeChange(): Promise<void> | null;
  /** The storage has failed, so the broker must stop. Returns the error to throw. */
  fail(error: unknown): Error;
}

/** One shard's records in the storage. Changes run one after the other, and count once they are synced. */
export class ShardLog {
  readonly shard: string;
  readonly resourceRevision: number;
  readonly #storage: LogStorage;
  readonly #host: ShardLogHost;
  readonly #queue = new SerialQueue();
  #end: number;
  #epochs: EpochStarts;
  #truncations = 0;
  #isDropped = false;
  /** The last digest. A hand-over asks for the same one several times. */
  #digest: { readonly end: number; readonly text: string } | null = null;

  constructor({ shard, resourceRevision, log, end, epochs }: Required<FoundLog>, host: ShardLogHost) {
    this.shard = shard;
    this.resourceRevision = resourceRevision;
    this.#storage = log;
    this.#host = host;
    this.#end = end;
    this.#epochs = epochs;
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

  /** Returns the digest of the records below `end`, of which there must be one. `null`: the log was cut meanwhile. */
  async digestBefore(end: number): Promise<string | null> {
    if (this.#digest?.end === end) return this.#digest.text;
    const truncations = this.#truncations;
    const epochStart = this.#epochs.findLast(([, start]) => start < end)?.[1] ?? 0;
    const text = await digestOf((from, count) => this.read(from, count), { end, epochStart });
    if (this.#truncations !== truncations) return null;
    this.#digest = { end, text };
    return text;
  }

  /** Resolves once the changes that were asked for so far have ended. */
  idle(): Promise<void> {
    return this.#queue.idle();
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
    return this.#inTurn(() => (this.#end === from ? this.#append(records) : Promise.resolve(null)));
  }

  /**
   * Returns up to `limit` records from an offset on; none if a truncation during the read may have removed some.
   *
   * @throws `corrupt`, and stops the broker, if a record is missing.
   */
  async read(from: number, limit: number): Promise<readonly StoredRecord[]> {
    const count = Math.min(this.#end - from, limit);
    if (count <= 0) return [];
    const truncations = this.#truncations;
    try {
      const records = await readExactly(this.shard, this.#storage, from, count);
      return this.#truncations === truncations ? records : [];
    } catch (error) {
      if (this.#truncations !== truncations) return [];
      throw this.#host.fail(error);
    }
  }

  /** Keeps the records below `end`; resolves once the others are gone from disk. */
  truncate(end: number): Promise<void> {
    return this.#inTurn(async () => {
      if (end >= this.#end) return;
      this.#cut(end);
      await this.#change(() => this.#storage.truncate(end));
    });
  }

  /** Takes the log out of use. Later changes reject. */
  drop(keep: boolean, isUnclaimed = false): Promise<void> {
    return this.#inTurn(async () => {
      this.#isDropped = true;
      this.#cut(0);
      await this.#change(() => this.#storage.drop(keep, isUnclaimed));
    });
  }

  async #append(records: readonly StoredRecord[]): Promise<number> {
    const epochs = epochsWith(this.#epochs, this.#end, records);
    await this.#change(() => this.#storage.append(records));
    this.#epochs = epochs;
    this.#end += records.length;
    return this.#end;
  }

  /** Comes before the change, so that no read begins on records that are being removed. */
  #cut(end: number): void {
    this.#truncations++;
    this.#digest = null;
    this.#end = end;
    this.#epochs = epochsBelow(this.#epochs, end);
  }

  async #change(change: () => Awaitable<unknown>): Promise<void> {
    try {
      const before = this.#host.beforeChange();
      if (before !== null) await before;
      await change();
      if (this.#storage.sync !== undefined && !this.#isDropped) await this.#storage.sync();
    } catch (error) {
      throw this.#host.fail(error);
    }
  }

  #inTurn<T>(run: () => Promise<T>): Promise<T> {
    return this.#queue.run(() => {
      if (this.#isDropped) throw new Error(`${this.shard}: this broker has deleted its copy`);
      return run();
    });
  }
}

/** @throws `corrupt` if the storage returns another number of records. */
export async function readExactly(
  shard: string,
  storage: LogStorage,
  from: number,
  count: number,
): Promise<readonly StoredRecord[]> {
  const records = await storage.read(from, count);
  if (records.length === count) return records;
  const found = `the storage returned ${records.length} records instead of ${count} from offset ${from} on`;
  throw new EvenkeelError('corrupt', `${shard}: ${found}`);
}
