import type { DiskSpace } from '../../client/kit/index.ts';
import type { Clock } from '../../platform/clock.ts';
import type { Disk } from '../../platform/disk/disk.ts';
import { unawaited } from '../../platform/unawaited.ts';

const MIB = 2 ** 20;
/**
 * The most free space that a compaction needs. LevelDB writes new tables before it deletes old ones, at worst
 * twelve of 16 MiB at once.
 */
const MAX_WORKING_BYTES = 192 * MIB;
/** A small store needs free space for a copy of itself, and this much more for its other files. */
const MIN_WORKING_BYTES = 8 * MIB;
/**
 * The warning comes while the store can still grow by this fraction, or by `MAX_WARNING_BYTES` if that is
 * less.
 */
const WARNING_PART = 0.1;
const MAX_WARNING_BYTES = 32 * 1024 * MIB;
/** The free space is measured again once the figure is this old, ms. */
const FREE_AGE_MS = 2_000;
/**
 * The size of the directory is measured again once the figure is this old, ms. That is rarer, since it reads
 * the size of every file.
 */
const USED_AGE_MS = 10_000;

interface SpaceGaugeOptions {
  readonly disk: Disk;
  readonly dataDir: string;
  readonly keepFreeBytes?: number | undefined;
  readonly clock: Clock;
}

/**
 * Judges the free space of a broker's disk. A store whose write fails is lost until a restart, and cannot even start without room,
 * so the broker must stop taking records while LevelDB still has its working room:
 *
 *     free space   plenty ... 2 x working room + a tenth of the store ... 1.5 x working room ... working room
 *     state        ok         low                                         full                   exhausted
 *
 * A leader refuses appends from `full` on, but a follower takes records until `exhausted`. The copies of a shard fill together,
 * and this gap lets the followers store the leader's last appends.
 */
export class SpaceGauge {
  readonly #options: SpaceGaugeOptions;
  /**
   * The bytes of all writes so far. Each measurement records this count, so that its figure can be corrected
   * for later writes.
   */
  #writtenBytes = 0;
  #free = { bytes: null as number | null, writtenBytes: 0, atMs: -Infinity };
  #used = { bytes: 0, writtenBytes: 0, atMs: -Infinity };
  #measuring: Promise<void> | null = null;
  #isFull = false;

  constructor(options: SpaceGaugeOptions) {
    this.#options = options;
  }

  /** Counts a write that is about to be made. */
  readonly noteWrite = (bytes: number): void => void (this.#writtenBytes += bytes);

  /** The space that new copies may take; `null` if the system does not say. */
  get bytesForCopies(): number | null {
    const free = this.#freeBytes;
    return free === null ? null : free - Math.max(this.#options.keepFreeBytes ?? 0, 1.5 * this.#workingBytes);
  }

  get writtenBytes(): number {
    return this.#writtenBytes;
  }

  /** How much more may be written before the store lacks its working room. */
  get bytesUntilExhausted(): number {
    return (this.#freeBytes ?? Infinity) - this.#workingBytes;
  }

  /**
   * How many bytes of the store must be deleted records for a compaction to fit on the disk, since it rewrites all others.
   * It is 0 while the disk has its working room, or lacks only as much of it as a follower's last write may take.
   */
  get deadBytesToCompact(): number {
    if (this.bytesUntilExhausted >= -MIN_WORKING_BYTES) return 0;
    return MIN_WORKING_BYTES + this.#usedBytes - (this.#freeBytes ?? 0);
  }

  /**
   * Returns the state of the disk's space. It also starts a new measurement if the last is old, since a
   * broker may take appends without getting heartbeats.
   */
  judge(): DiskSpace {
    if (this.#options.clock.now() - this.#free.atMs >= FREE_AGE_MS) unawaited(this.measure());
    const free = this.#freeBytes ?? Infinity;
    const working = this.#workingBytes;
    // A full disk needs a little extra room to count as not full. Otherwise each compaction would let a few
    // appends through.
    this.#isFull = free < (this.#isFull ? 1.6 : 1.5) * working;
    if (this.#isFull) return free < working ? 'exhausted' : 'full';
    const warning = 2 * working + Math.min(WARNING_PART * this.#usedBytes, MAX_WARNING_BYTES);
    return free < Math.max(warning, this.#options.keepFreeBytes ?? 0) ? 'low' : 'ok';
  }

  /**
   * Measures the free and the used space. It never rejects, since a failed disk stops the store at its next
   * write anyway.
   */
  measure(): Promise<void> {
    return (this.#measuring ??= this.#measure().finally(() => (this.#measuring = null)));
  }

  /** Like `measure`, with a new figure of the directory's size too, which a compaction has just changed. */
  async measureAll(): Promise<void> {
    await this.#measuring;
    this.#used = { ...this.#used, atMs: -Infinity };
    await this.measure();
  }

  async #measure(): Promise<void> {
    const { disk, dataDir, clock } = this.#options;
    const began = { writtenBytes: this.#writtenBytes, atMs: clock.now() };
    const free = await disk.freeBytes(dataDir);
    // With plenty of space, the size of the directory cannot change the verdict.
    const isPlenty = free === null || free > MAX_WARNING_BYTES + 2 * MAX_WORKING_BYTES;
    if (!isPlenty && began.atMs - this.#used.atMs >= USED_AGE_MS)
      this.#used = { ...began, bytes: await disk.usedBytes(dataDir).catch(() => this.#usedBytes) };
    this.#free = { ...began, bytes: free };
  }

  get #freeBytes(): number | null {
    const { bytes, writtenBytes } = this.#free;
    return bytes === null ? null : bytes - (this.#writtenBytes - writtenBytes);
  }

  get #usedBytes(): number {
    return this.#used.bytes + (this.#writtenBytes - this.#used.writtenBytes);
  }

  get #workingBytes(): number {
    return Math.min(MIN_WORKING_BYTES + this.#usedBytes, MAX_WORKING_BYTES);
  }
}
