import { EvenkeelError } from '../../errors.ts';
import { unawaited } from '../../platform/unawaited.ts';
import type { AppendBacklog } from './append-backlog.ts';
import { bytesOf, MAX_RECORDS_PER_APPEND } from './storage/sizes.ts';
import type { StoredRecord } from './storage/storage.ts';

const MIB = 1024 * 1024;
/** The most bytes of unanswered appends in one shard, so that a stuck shard leaves room for the others. */
const MAX_QUEUED_BYTES = 16 * MIB;
/** What a waiting append takes in memory beside its records. */
const APPEND_OVERHEAD_BYTES = 512;
/** A write to the storage takes no further appends once it has this many bytes. */
const WRITE_BYTES = 4 * MIB;

interface Append {
  readonly records: readonly StoredRecord[];
  readonly bytes: number;
  readonly resolve: (offset: number) => void;
  readonly reject: (error: unknown) => void;
}

/** An append that has found the queue full, and waits to enter it. */
interface WaitingAppend extends Append {
  readonly recheck: () => void;
}

/** Appends that were stored in one write. */
interface Group {
  readonly from: number;
  readonly records: readonly StoredRecord[];
  readonly appends: readonly Append[];
}

interface Writer {
  /** Returns the copies that must have an append before it is acknowledged. */
  requiredCopies(): readonly string[];
  /** Resolves when the next write may begin. */
  turn(): Promise<void>;
  /** Resolves with the log's new end once the records are synced. */
  write(records: readonly StoredRecord[]): Promise<number>;
  onWritten(records: readonly StoredRecord[], end: number): void;
  /** Called when no more appends wait to be written. */
  onEmpty(): void;
}

/**
 * The appends of one leadership, from their arrival to their answer. Appends that arrive during a write share
 * the next write (group commit).
 *
 * The queue has a limit, which keeps the leader's log from running far ahead of its copies. Beyond the limit
 * an append is refused, or waits outside the queue until answers have made room.
 */
export class AppendQueue {
  readonly #shard: string;
  readonly #writer: Writer;
  readonly #ofBroker: AppendBacklog;
  readonly #waiting: WaitingAppend[] = [];
  readonly #unwritten: Append[] = [];
  /** The groups that are written but not yet acknowledged, in log order and without gaps. */
  readonly #unacknowledged: Group[] = [];
  #bytes = 0;
  /**
   * The set of in-sync copies to which the broker charges `#bytes`. It changes only while the queue is empty.
   */
  #copies = '';
  #isWriting = false;

  constructor(shard: string, writer: Writer, ofBroker: AppendBacklog) {
    this.#shard = shard;
    this.#writer = writer;
    this.#ofBroker = ofBroker;
  }

  /** Whether appends are being written, so that the log may still grow. */
  get isWriting(): boolean {
    return this.#isWriting;
  }

  /** Whether every append has its answer. */
  get isIdle(): boolean {
    return this.#bytes === 0 && this.#waiting.length === 0;
  }

  /**
   * Queues an append. Resolves with the offset of its first record once all its records are acknowledged.
   *
   * @param recheck If given, the append waits for room. The function is called during the wait, and throws if
   * the append may no longer be stored.
   * @throws `overloaded` if there is no room and no `recheck`.
   */
  add(records: readonly StoredRecord[], recheck?: () => void): Promise<number> {
    return new Promise((resolve, reject) => {
      const append = { records, bytes: bytesOf(records) + APPEND_OVERHEAD_BYTES, resolve, reject };
      if (this.#waiting.length === 0 && this.#findRoom()) {
        this.#admit(append);
        this.#beginWriting();
      } else if (recheck !== undefined) {
        this.#waiting.push({ ...append, recheck });
        if (this.#bytes === 0) this.#ofBroker.addStarved(this.#admitWaiting, this.#copies);
      } else {
        const message =
          this.#bytes >= MAX_QUEUED_BYTES
            ? `appends to ${this.#shard} arrive faster than its copies take them, and this one was not stored: wait for answers, and retry`
            : `too many appends wait for answers over all shards of this broker, so this one to ${this.#shard} was not stored: wait for answers, and retry`;
        reject(new EvenkeelError('overloaded', message));
      }
    });
  }

  /** Returns up to `limit` written records from an offset on, if they are still in memory. */
  recent(from: number, limit: number): readonly StoredRecord[] | null {
    const groups = this.#unacknowledged;
    const records: StoredRecord[] = [];
    for (let at = groups.findLastIndex((group) => group.from <= from); records.length < limit; at++) {
      const group = groups[at];
      if (group === undefined) break;
      const skipped = Math.max(0, from - group.from);
      records.push(...group.records.slice(skipped, skipped + limit - records.length));
    }
    return records.length === 0 ? null : records;
  }

  /** Resolves the appends of every write whose records are all below `end`. */
  acknowledge(end: number): void {
    const groups = this.#unacknowledged;
    for (let group = groups[0]; group && group.from + group.records.length <= end; group = groups[0]) {
      groups.shift();
      let offset = group.from;
      for (const { records, bytes, resolve } of group.appends) {
        this.#count(-bytes);
        resolve(offset);
        offset += records.length;
      }
    }
    this.#useRoom();
  }

  /** Rejects the appends that are written but not acknowledged, with `outcome_unknown`. */
  giveUp(why: string): void {
    for (const { appends } of this.#unacknowledged.splice(0))
      this.#reject(appends, new EvenkeelError('outcome_unknown', why));
    this.#useRoom();
  }

  /**
   * Returns whether the queue may admit another append. An empty queue has a higher limit, so that a few
   * stuck shards cannot block the broker's other shards.
   */
  #findRoom(): boolean {
    if (this.#bytes > 0) return this.#bytes < MAX_QUEUED_BYTES && this.#ofBroker.hasRoomForBusyShard;
    this.#copies = this.#writer.requiredCopies().toSorted().join();
    return this.#ofBroker.hasRoomForIdleShard(this.#copies);
  }

  /** Hands out the room that answers have freed: first to the starved queues, and then to this queue. */
  #useRoom(): void {
    this.#ofBroker.wakeStarved(this.#copies);
    this.#admitWaiting();
  }

  #admit(append: Append): void {
    this.#count(append.bytes);
    this.#unwritten.push(append);
  }

  /**
   * Admits waiting appends while there is room. An append whose recheck fails is rejected even without room,
   * so that none waits beyond the end of its leadership.
   */
  readonly #admitWaiting = (): void => {
    if (this.#waiting.length === 0) return;
    let taken = 0;
    for (const append of this.#waiting) {
      try {
        append.recheck();
        if (!this.#findRoom()) break;
        this.#admit(append);
      } catch (error) {
        append.reject(error);
      }
      taken++;
    }
    this.#waiting.splice(0, taken);
    if (this.#bytes === 0 && this.#waiting.length > 0)
      this.#ofBroker.addStarved(this.#admitWaiting, this.#copies);
    else this.#ofBroker.removeStarved(this.#admitWaiting);
    this.#beginWriting();
  };

  #beginWriting(): void {
    if (!this.#isWriting && this.#unwritten.length > 0) unawaited(this.#writeAll());
  }

  async #writeAll(): Promise<void> {
    this.#isWriting = true;
    while (this.#unwritten.length > 0) {
      await this.#writer.turn();
      const appends = this.#unwritten.splice(0, this.#groupSize());
      const records = appends.flatMap((each) => each.records);
      const end = await this.#writer.write(records).catch((error: unknown) => this.#reject(appends, error));
      if (end === undefined) {
        this.#useRoom();
        continue;
      }
      this.#unacknowledged.push({ from: end - records.length, records, appends });
      this.#writer.onWritten(records, end);
    }
    this.#isWriting = false;
    this.#writer.onEmpty();
  }

  #groupSize(): number {
    let size = 0;
    let records = 0;
    let bytes = 0;
    for (const next of this.#unwritten) {
      records += next.records.length;
      if (records > MAX_RECORDS_PER_APPEND || bytes >= WRITE_BYTES) break;
      bytes += next.bytes;
      size++;
    }
    return size;
  }

  #reject(appends: readonly Append[], error: unknown): undefined {
    for (const { bytes, reject } of appends) {
      this.#count(-bytes);
      reject(error);
    }
  }

  #count(bytes: number): void {
    this.#bytes += bytes;
    this.#ofBroker.count(this.#copies, bytes);
  }
}
