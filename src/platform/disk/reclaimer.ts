/**
 * Gives the space of deleted keys back.
 *
 * LevelDB compacts according to the bytes that are written, and a deletion is only a few bytes. Logs make that worse: their keys
 * increase, so their tables overlap nothing and sink to the lowest level unread, far ahead of their deletions. A store that
 * deletes as much as it writes therefore keeps growing, unless somebody asks for a compaction.
 *
 * A compaction also rewrites the live keys at both ends of its range, so one compaction for each small range would cost far more
 * than it frees. The reclaimer therefore joins ranges that lie close together into a span, and compacts a span once it is worth
 * the work. For example, with sizes in MiB:
 *
 *     dead 3 | live 1 | dead 3 | live 1 | dead 3 | live 500 | dead 2
 *     \________ one span: 9 dead, 2 live ______/              \ waits
 *
 * What waits is less than the live data plus `WORTHWHILE_BYTES`: a span that is not due has fewer dead bytes than the live bytes
 * within it, or than the live bytes that part it from the next span. A full disk cannot wait: see `hurry`.
 */
import type { Clock } from '../clock.ts';
import { ResettableTimer } from '../resettable-timer.ts';
import { unawaited } from '../unawaited.ts';
import type { KeyRange } from './disk.ts';

const MIB = 2 ** 20;
/**
 * A span with fewer dead bytes than this is not compacted yet. Two ranges with more live bytes than this
 * between them belong to separate spans.
 */
const WORTHWHILE_BYTES = 8 * MIB;
/** One compaction covers at most this much, because LevelDB's own compactions and `close` wait for it. */
const SLICE_BYTES = 64 * MIB;
/** The least pause before a pass, ms. Deletions that follow each other closely share a pass. */
const MIN_PAUSE_MS = 2_000;
/**
 * The pause before a pass is this many times as long as the last pass took, up to `MAX_PAUSE_MS`. Below that
 * limit compactions take about 3 % of the time, so that even three brokers that share a disk lose only a tenth.
 */
const PAUSE_PER_PASS = 30;
/** The longest pause, so that dead keys do not pile up after one large deletion, ms. */
const MAX_PAUSE_MS = 20_000;

/** What the reclaimer uses of a store. */
export interface Compactable {
  /** Returns about how many bytes the store's tables have in the range. Recent writes are not in a table yet. */
  sizeOf(range: KeyRange): Promise<number>;
  compact(range: KeyRange): Promise<void>;
}

interface Span {
  readonly ranges: KeyRange[];
  readonly gte: Uint8Array;
  lt: Uint8Array;
  deadBytes: number;
  liveBytes: number;
}

const isWorthwhile = ({ deadBytes, liveBytes }: Span): boolean =>
  deadBytes >= Math.max(WORTHWHILE_BYTES, liveBytes);

const nameOf = ({ gte }: KeyRange): string => Buffer.from(gte).toString('latin1');

/** Compacts the deleted ranges of one store, in the background. A compaction never changes what the store returns. */
export class Reclaimer {
  readonly #store: Compactable;
  readonly #clock: Clock;
  readonly #timer: ResettableTimer;
  /**
   * The deleted ranges, by first key. When a log is trimmed again, its longer range replaces the earlier one.
   */
  readonly #dead = new Map<string, KeyRange>();
  #pass: Promise<void> | null = null;
  #hasNews = false;
  /** The pass of `hurry`, and whether a deletion has come since the last one began. */
  #hurried: Promise<void> | null = null;
  #hasNewsForHurry = false;
  /** The dead bytes that the last pass has left, because they were not worth the work. */
  #leftBytes = 0;
  #pauseMs = MIN_PAUSE_MS;
  #isStopped = false;

  constructor(store: Compactable, clock: Clock) {
    this.#store = store;
    this.#clock = clock;
    this.#timer = new ResettableTimer(clock);
  }

  /** Notes that every key of the range is deleted. */
  add(range: KeyRange): void {
    if (Buffer.compare(range.gte, range.lt) >= 0) return;
    this.#dead.set(nameOf(range), range);
    this.#hasNews = this.#hasNewsForHurry = true;
    this.#schedule();
  }

  /**
   * Compacts every dead range at once, whatever that costs. Returns a promise for the end of that work, or
   * `null` if nothing has been deleted since it was last done, or if fewer than `leastBytes` are known to be dead.
   */
  hurry(leastBytes: number): Promise<void> | null {
    if (this.#hurried !== null || !this.#hasNewsForHurry || this.#isStopped) return this.#hurried;
    if (this.#leftBytes < leastBytes) return null;
    const run = async (): Promise<void> => {
      await this.#pass;
      this.#timer.clear();
      this.#hasNewsForHurry = false;
      await (this.#pass = this.#runPass(() => true));
    };
    return (this.#hurried = run().finally(() => (this.#hurried = null)));
  }

  /** Stops the reclaimer. Resolves once the compaction that is under way has ended. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#timer.clear();
    await Promise.all([this.#pass, this.#hurried]);
  }

  #schedule(): void {
    if (!this.#hasNews || this.#isStopped || this.#pass !== null || this.#timer.isSet) return;
    this.#timer.set(() => unawaited((this.#pass = this.#runPass(isWorthwhile))), this.#pauseMs);
  }

  async #runPass(isDue: (span: Span) => boolean): Promise<void> {
    const beganMs = this.#clock.now();
    this.#hasNews = false;
    try {
      const spans = await this.#measureSpans();
      this.#leftBytes = spans.reduce((sum, span) => sum + (isDue(span) ? 0 : span.deadBytes), 0);
      // The span that frees most comes first, since appends may be waiting for space.
      for (const span of spans.filter(isDue).sort((a, b) => b.deadBytes - a.deadBytes)) {
        await this.#compactInSlices(span);
        for (const range of span.ranges) this.#forget(range);
      }
    } catch {
      // The ranges stay noted for the next pass. If the disk has failed, the store's next write reports that.
    }
    const pauseMs = PAUSE_PER_PASS * (this.#clock.now() - beganMs);
    this.#pauseMs = Math.min(Math.max(pauseMs, MIN_PAUSE_MS), MAX_PAUSE_MS);
    this.#pass = null;
    this.#schedule();
  }

  async #measureSpans(): Promise<Span[]> {
    const spans: Span[] = [];
    for (const range of [...this.#dead.values()].sort((a, b) => Buffer.compare(a.gte, b.gte))) {
      if (this.#isStopped) return [];
      const last = spans.at(-1);
      // Ranges may overlap: the range of a log that was deleted whole covers the range of its earlier trims.
      const gte = last !== undefined && Buffer.compare(last.lt, range.gte) > 0 ? last.lt : range.gte;
      const deadBytes = await this.#sizeOf({ gte, lt: range.lt });
      if (deadBytes === 0) {
        this.#forget(range);
        continue;
      }
      const gapBytes = last === undefined ? Infinity : await this.#sizeOf({ gte: last.lt, lt: gte });
      if (last === undefined || gapBytes > WORTHWHILE_BYTES) {
        spans.push({ ...range, ranges: [range], deadBytes, liveBytes: 0 });
        continue;
      }
      last.ranges.push(range);
      last.lt = range.lt;
      last.deadBytes += deadBytes;
      last.liveBytes += gapBytes;
    }
    return spans;
  }

  async #compactInSlices({ gte: first, lt }: KeyRange): Promise<void> {
    for (let gte = first; Buffer.compare(gte, lt) < 0 && !this.#isStopped;) {
      const end = await this.#findSliceEnd({ gte, lt });
      await this.#store.compact({ gte, lt: end });
      gte = end;
    }
  }

  /** Bisects the range for a key that ends a slice of half to all of `SLICE_BYTES`. */
  async #findSliceEnd({ gte, lt }: KeyRange): Promise<Uint8Array> {
    if ((await this.#sizeOf({ gte, lt })) <= SLICE_BYTES) return lt;
    let low = gte;
    let high = lt;
    for (let middle = keyBetween(low, high); middle !== null; middle = keyBetween(low, high)) {
      const bytes = await this.#sizeOf({ gte, lt: middle });
      if (bytes > SLICE_BYTES) high = middle;
      else if (bytes < SLICE_BYTES / 2) low = middle;
      else return middle;
    }
    return high;
  }

  async #sizeOf(range: KeyRange): Promise<number> {
    return Buffer.compare(range.gte, range.lt) < 0 ? this.#store.sizeOf(range) : 0;
  }

  /** Forgets a range that was compacted, unless `add` has replaced it with a longer one during the pass. */
  #forget(range: KeyRange): void {
    if (this.#dead.get(nameOf(range)) === range) this.#dead.delete(nameOf(range));
  }
}

/** Returns the key halfway between two keys, which it reads as big-endian numbers. `null`: they are neighbours. */
function keyBetween(low: Uint8Array, high: Uint8Array): Uint8Array | null {
  const digits = 2 * Math.max(low.length, high.length);
  const asNumber = (key: Uint8Array): bigint =>
    BigInt(`0x${Buffer.from(key).toString('hex').padEnd(digits, '0')}`);
  const middle = (asNumber(low) + asNumber(high)) / 2n;
  return middle === asNumber(low) ? null : Buffer.from(middle.toString(16).padStart(digits, '0'), 'hex');
}
