import type { Clock } from '../../../platform/clock.ts';
import { ResettableTimer } from '../../../platform/resettable-timer.ts';
import type { CopyBudget } from './budget.ts';
import { RECORD_BYTES_PER_MESSAGE, RECORDS_PER_MESSAGE } from './protocol.ts';

/** Each second's allowance for a backlog is released in at least this many parts. */
const PARTS_PER_SECOND = 10;
const MAX_PART_BYTES = 1024 * 1024;

export interface Amount {
  readonly records: number;
  readonly bytes: number;
}

export interface ThrottleOptions {
  readonly clock: Clock;
  readonly budget: CopyBudget;
  /** How fast the backlog of each copy may be sent, in records a second. */
  readonly copyRate: number;
}

/**
 * Limits how much an out-of-sync copy may be sent. Newly appended records are free, as they are for an
 * in-sync copy. Only the backlog is charged, so it shrinks at the set rates however busy the shard is.
 */
export class Throttle {
  readonly #options: ThrottleOptions;
  readonly #onCredit: () => void;
  readonly #timer: ResettableTimer;
  #credit: Amount = { records: 0, bytes: 0 };
  /** The mean size of the records last sent. The first value is a guess. */
  #recordBytes = 1_024;
  #isWaiting = false;

  constructor(options: ThrottleOptions, onCredit: () => void) {
    this.#options = options;
    this.#onCredit = onCredit;
    this.#timer = new ResettableTimer(options.clock);
  }

  /**
   * Returns how much of the records that the copy lacks may be sent now, or `null` for nothing. `onCredit` is
   * called when more is allowed.
   */
  allowance(lacking: number): Amount | null {
    const wanted = Math.min(lacking, RECORDS_PER_MESSAGE);
    // The bytes get a margin of a quarter, since records differ in size and the last ones should fit one
    // message.
    const wantedBytes = 1.25 * wanted * this.#recordBytes;
    if (!this.#isWaiting) this.#buy(wanted - this.#credit.records, wantedBytes - this.#credit.bytes);
    const { records, bytes } = this.#credit;
    if (records < 1 || bytes <= 0) return null;
    return { records: Math.min(records, wanted), bytes: Math.min(bytes, wantedBytes) };
  }

  /** Whether the copy is waiting for the rate limit, and so is not limited by its own speed. */
  get isBinding(): boolean {
    return this.#isWaiting;
  }

  /** Adds credit. The credit is capped, so that a stalled copy cannot save up for a large burst. */
  earn({ records, bytes }: Amount): void {
    this.#credit = {
      records: Math.min(this.#credit.records + records, 2 * RECORDS_PER_MESSAGE),
      bytes: Math.min(this.#credit.bytes + bytes, RECORD_BYTES_PER_MESSAGE),
    };
  }

  pay({ records, bytes }: Amount): void {
    this.#recordBytes = bytes / records;
    this.earn({ records: -records, bytes: -bytes });
  }

  close(): void {
    this.#timer.clear();
  }

  #buy(missingRecords: number, missingBytes: number): void {
    const { budget, copyRate } = this.#options;
    const partBytes = Math.min(MAX_PART_BYTES, budget.bytesPerSecond / PARTS_PER_SECOND);
    const records = Math.max(0, Math.min(missingRecords, Math.ceil(copyRate / PARTS_PER_SECOND)));
    // The debt is bought back in one go, since one large record can cost many parts.
    const debt = Math.max(0, -this.#credit.bytes);
    const bytes =
      this.#credit.bytes >= MAX_PART_BYTES ? 0 : Math.max(0, Math.min(missingBytes, partBytes + debt));
    const delayMs = Math.max((1_000 * records) / copyRate, bytes > 0 ? budget.spend(bytes) : 0);
    if (delayMs === 0) return this.earn({ records, bytes });
    this.#isWaiting = true;
    // Without a limit on records, their credit is granted at once, and only the bytes wait.
    if (copyRate === Infinity) this.earn({ records, bytes: 0 });
    this.#timer.set(() => {
      this.#isWaiting = false;
      this.earn({ records, bytes });
      this.#onCredit();
    }, delayMs);
  }
}
