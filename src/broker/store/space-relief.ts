import type { DiskSpace } from '../../client/kit/index.ts';
import type { Clock } from '../../platform/clock.ts';
import { unawaited } from '../../platform/unawaited.ts';
import { within } from '../../platform/waits.ts';
import type { SpaceGauge } from './space-gauge.ts';

/** Appends wait this long at most for space to be freed, ms. Then the disk counts as full, and its shards get other leaders. */
const LONGEST_MS = 5_000;

type ReclaimNow = (leastBytes: number) => Promise<void> | null;

/**
 * Frees the space of deleted records before an append is refused. A full broker takes no appends and so trims
 * nothing more. Waiting until a compaction is worth its work would therefore keep it full for good.
 *
 * If another program has taken the working room, a compaction is hurried only if it still fits. One that runs out
 * of space would end the broker, and leave it too little to start again.
 */
export class SpaceRelief {
  /** Resolves when appends may go on, or must be refused. It is `null` unless space is being freed for them. */
  underWay: Promise<void> | null = null;
  readonly #gauge: SpaceGauge;
  readonly #clock: Clock;
  readonly #reclaimNow: ReclaimNow;
  /** Whether the last try has freed too little. Further compactions then run without holding appends up. */
  #hasFailed = false;
  /** The gauge's count of written bytes at which the working room is used up, as of the start of this try. */
  #exhaustedAtBytes = 0;

  constructor(gauge: SpaceGauge, clock: Clock, reclaimNow: ReclaimNow) {
    this.#gauge = gauge;
    this.#clock = clock;
    this.#reclaimNow = reclaimNow;
  }

  /**
   * Returns the state of the disk. It counts as `low` while space is being freed: a compaction uses the working
   * room for a moment, which is what that room is for. Only writes can exhaust the disk then.
   */
  judge(): DiskSpace {
    const space = this.#gauge.judge();
    if (hasRoom(space)) this.#hasFailed = false;
    else if (this.underWay === null) this.#begin();
    if (this.underWay === null || hasRoom(space)) return space;
    return this.#gauge.writtenBytes < this.#exhaustedAtBytes ? 'low' : 'exhausted';
  }

  #begin(): void {
    const pass = this.#reclaimNow(this.#gauge.deadBytesToCompact);
    if (pass === null || this.#hasFailed) return;
    this.#exhaustedAtBytes = this.#gauge.writtenBytes + this.#gauge.bytesUntilExhausted;
    this.underWay = this.#waitForRoom(pass).finally(() => (this.underWay = null));
    unawaited(this.underWay);
  }

  async #waitForRoom(pass: Promise<void>): Promise<void> {
    await within(this.#clock, LONGEST_MS, pass, () => {});
    await this.#gauge.measureAll();
    this.#hasFailed = !hasRoom(this.#gauge.judge());
  }
}

const hasRoom = (space: DiskSpace): boolean => space === 'ok' || space === 'low';
