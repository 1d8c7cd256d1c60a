// The reports of one shard's load, as means over spans of several lengths.
// Example: a shard has 10 a second, and 1,000 more for 30 s in every 5 minutes. Its last eight reports are 10 or 1,010,
// and say nothing. Its last five blocks of 32 reports are all near 110, so 110 is its load.
import { sum } from '../../platform/sum.ts';

/** Brokers report this many times in a window. The time between two reports is called a *tick*. */
export const REPORTS_PER_WINDOW = 6;

/**
 * A stretch of recent reports: the latest `blocks` means, each over `ticks` reports. A change counts if all
 * these means differ from the stored load by `factor`.
 */
export interface Span {
  readonly ticks: number;
  readonly blocks: number;
  readonly factor: number;
}

/** No span counts a change of load by less than this factor. */
export const LEAST_FACTOR = 1.25;

/**
 * The span of the last eight single reports. A burst that is shorter than a window touches at most seven
 * reports, so it cannot change all eight. The factor is the ratio between the two extremes of a noise of ±20
 * %.
 */
const LATEST: Span = { ticks: 1, blocks: REPORTS_PER_WINDOW + 2, factor: 1.5 };
/** A span of about 11 windows. */
const RECENT: Span = { ticks: 8, blocks: 8, factor: LEAST_FACTOR };
/** The long spans, from 27 windows up to 7 hours by default. They measure batch jobs and rare requests. */
const LONG = [32, 64, 128, 256, 512].map((ticks): Span => ({ ticks, blocks: 5, factor: LEAST_FACTOR }));
/** All spans, the shortest first. */
export const SPANS = [LATEST, RECENT, ...LONG];

/**
 * The number of slots that each span has in a trend's array. The slots form a ring: the span's finished
 * blocks, and the block that is being filled.
 */
const SLOTS = SPANS.map(({ blocks }) => blocks + 1);
const FIRST_SLOTS = SPANS.map((_, i) => sum(SLOTS.slice(0, i)));

/** Whether all values are above `stored` by the factor, or all are below it by the factor. */
export function isBeyond(values: readonly number[], stored: number, factor: number): boolean {
  return values.every((value) => value > stored * factor) || values.every((value) => value < stored / factor);
}

function isNear(a: number, b: number): boolean {
  return a <= b * LATEST.factor && b <= a * LATEST.factor;
}

/** A write of a shard's load. */
export interface Write {
  readonly from: number;
  readonly to: number;
  readonly tick: number;
  /** The span that has measured the new load. */
  readonly span: Span;
}

/** The reports of one shard's load, and what the shard's past says about which changes to believe. */
export class Trend {
  readonly #slots: number[] = Array.from({ length: sum(SLOTS) }, () => 0);
  #reports: number;
  /**
   * The tick of the next report. `#sinceTick` is the first tick that counts, because reports from before the
   * last write would argue for the old load.
   */
  #tick: number;
  #sinceTick: number;
  /** How many reports in a row were near the stored load. */
  #steadyReports = 0;
  /**
   * The shortest span that is trusted to show a fall in load. Until the shard has had a steady load, a fall
   * may be only a pause.
   */
  #trusted = LONG[0]!;
  /** The last two writes, the latest first. */
  #writes: readonly Write[] = [];
  /**
   * Set while the load swings between a low and a high value: the length of one swing in ticks, and the high
   * value.
   */
  #cycle: { readonly ticks: number; readonly peak: number } | null = null;

  /** @param wasIdle Whether the shard's load until now counts as zero, rather than as unknown. */
  constructor(tick: number, wasIdle: boolean) {
    this.#tick = tick;
    this.#sinceTick = wasIdle ? 0 : tick;
    this.#reports = wasIdle ? LATEST.blocks : 0;
  }

  /**
   * Takes a report. Its load also fills in for the ticks that have passed without a report, as during a
   * hand-over.
   */
  add(load: number, tick: number, stored: number): void {
    this.#slots[slotOf(LATEST, this.#reports++)] = load;
    for (const end = Math.max(this.#tick, tick); this.#tick <= end; this.#tick++) {
      for (const span of SPANS) {
        if (span === LATEST) continue;
        const slot = slotOf(span, Math.floor(this.#tick / span.ticks));
        this.#slots[slot] = (this.#tick % span.ticks === 0 ? 0 : this.#slots[slot]!) + load / span.ticks;
      }
    }
    this.#steadyReports = isNear(load, stored) ? this.#steadyReports + 1 : 0;
    if (this.#steadyReports < Math.max(LATEST.blocks, this.#cycle?.ticks ?? 0)) return;
    this.#trusted = LATEST;
    this.#cycle = null;
  }

  /** Returns the mean load in each block of the span, or `null` while some blocks are still missing. */
  blocks(span: Span): number[] | null {
    const end = span === LATEST ? this.#reports : Math.floor(this.#tick / span.ticks);
    const first = end - span.blocks;
    if (first * span.ticks < (span === LATEST ? 0 : this.#sinceTick)) return null;
    const blocks = [];
    for (let block = first; block < end; block++) blocks.push(this.#slots[slotOf(span, block)]!);
    return blocks;
  }

  /**
   * Returns the spans in which this shard, taken alone, seems to have changed. The long spans are checked
   * only when a block has just filled.
   */
  changedSpans(stored: number): Span[] {
    return (this.#tick % RECENT.ticks === 0 ? SPANS : [LATEST]).filter((span) => {
      const blocks = this.blocks(span);
      return (
        blocks !== null && isBeyond(blocks, stored, span.factor) && this.believes(span, stored, blocks[0]!)
      );
    });
  }

  /**
   * Whether a span is long enough to tell this change of load from a pause between batch jobs, or from the
   * next batch.
   */
  believes(span: Span, stored: number, load: number): boolean {
    return (
      span.ticks >= this.#trusted.ticks || load > Math.max(stored, (this.#cycle?.peak ?? 0) * LATEST.factor)
    );
  }

  noteWrite(write: Write): void {
    const [last, before] = this.#writes;
    const { from, to, tick, span } = write;
    const ticks = tick - (before?.tick ?? -Infinity);
    // A load that goes up, down and up again comes from long batch jobs. Following each swing would move
    // shards back and forth.
    const repeats = last && before && !isNear(from, to) && isNear(to, last.from) && isNear(from, before.from);
    if (repeats && ticks <= LONG.at(-1)!.ticks) this.#cycle = { ticks, peak: Math.max(from, to) };
    const least = Math.max(span.ticks, RECENT.ticks, this.#cycle?.ticks ?? 0);
    this.#trusted = SPANS.find((each) => each.ticks >= least)!;
    this.#writes = last ? [write, last] : [write];
    this.#sinceTick = tick;
    const latest = this.blocks(LATEST);
    this.#steadyReports = latest?.every((load) => isNear(load, to)) ? latest.length : 0;
  }
}

function slotOf(span: Span, block: number): number {
  return FIRST_SLOTS[SPANS.indexOf(span)]! + (block % (span.blocks + 1));
}
