import type { Clock } from '../../platform/clock.ts';
import { Queue } from '../../platform/queue.ts';
import { ResettableTimer } from '../../platform/resettable-timer.ts';
import { errorReply, notBegun, refusal, type Call, type Reply } from './messages.ts';
import { CALL_LIMITS } from './options.ts';

/** The size that an answer is taken to have when a burst begins, so that 128 handlers begin at once. */
const GUESSED_BYTES = CALL_LIMITS.unreadBytes / 128;
/** How much each answer counts in the expected size. */
const WEIGHT = 1 / 16;
/** How long running handlers hold further calls back, ms. */
const HOLD_MS = 100;
/** After so many holds without any answer, the handlers are more likely long polls than slow queries. */
const SILENT_HOLDS = 10;

/** A call that has not begun. */
export interface Waiting {
  readonly call: Call;
  readonly endMs: number;
  /** Only its first call counts. */
  readonly reply: (reply: Reply) => void;
}

/** The worker that must read the answers. */
export interface Reader {
  unreadBytes(): number;
  /** Calls back once the reader has shown that it still reads. */
  ping(onPong: () => void): void;
}

/**
 * Calls that wait to begin, in their order. Those of another worker begin only while there is room for their answers, beside the
 * answers that it has not read and those that are expected from running handlers.
 *
 * No call may wait for a handler that awaits it. So a link has a lane for each depth of calls. A handler can also wait for a later
 * call in ways that nothing shows, as a long poll does. So while the caller reads, running handlers count only for `HOLD_MS`.
 * Once none has answered for a second, twice as many may begin each time.
 */
export class Lane {
  readonly #clock: Clock;
  /** It is `null` for the worker's own calls, whose answers are read at once. */
  readonly #reader: Reader | null;
  readonly #timer: ResettableTimer;
  #waiting = new Queue<Waiting>();
  #running = 0;
  /** The running handlers that count. */
  #round = { running: 0 };
  #silentHolds = 0;
  #expectedBytes = GUESSED_BYTES;
  #awaitsPong = false;
  /** It is set while the lane is held back. */
  #onRoom: (() => void) | null = null;

  constructor(clock: Clock, reader: Reader | null) {
    this.#clock = clock;
    this.#reader = reader;
    this.#timer = new ResettableTimer(clock);
  }

  get size(): number {
    return this.#waiting.size;
  }

  add(waiting: Waiting): void {
    // Earlier answers say little about those of a new burst.
    if (this.#running + this.size === 0) this.#expectedBytes = Math.max(this.#expectedBytes, GUESSED_BYTES);
    this.#waiting.push(waiting);
  }

  /** Returns the call that is to begin now, if any. If calls are held back, it calls `onRoom` once that may have changed. */
  next(onRoom: () => void): Waiting | undefined {
    const reader = this.#reader;
    if (reader === null || this.size === 0) return this.#waiting.shift();
    if (reader.unreadBytes() + this.#round.running * this.#expectedBytes < CALL_LIMITS.unreadBytes)
      return this.#begin(this.#waiting.shift()!);
    this.#onRoom = onRoom;
    if (!this.#timer.isSet) this.#timer.set(() => this.#review(reader), HOLD_MS);
    return undefined;
  }

  /** Called when there may be more room. */
  wake(): void {
    this.#onRoom?.();
    this.#onRoom = null;
  }

  /** Begins no further call, because nobody would get its answer. */
  close(): void {
    const reply = refusal('the connection has closed');
    this.#timer.clear();
    while (this.size > 0) this.#waiting.shift()!.reply(reply);
  }

  #begin({ call, endMs, reply }: Waiting): Waiting {
    const round = this.#round;
    let hasReplied = false;
    this.#running++;
    round.running++;
    // An answer speaks only for a rush like its own. Otherwise steady small calls would let any burst in.
    const leastBytes = Math.min(GUESSED_BYTES, CALL_LIMITS.unreadBytes / (2 * (this.#running + this.size)));
    return {
      call,
      endMs,
      reply: (given) => {
        if (hasReplied) return;
        hasReplied = true;
        this.#running--;
        round.running--;
        this.#silentHolds = 0;
        this.#expectedBytes +=
          WEIGHT * (Math.max(leastBytes, Buffer.byteLength(given[1])) - this.#expectedBytes);
        this.wake();
        reply(given);
      },
    };
  }

  #review(reader: Reader): void {
    this.#dismissLate();
    if (this.size === 0) return;
    this.#timer.set(() => this.#review(reader), HOLD_MS);
    if (this.#awaitsPong || reader.unreadBytes() >= CALL_LIMITS.unreadBytes) return;
    this.#awaitsPong = true;
    reader.ping(() => {
      this.#awaitsPong = false;
      if (++this.#silentHolds >= SILENT_HOLDS) this.#expectedBytes /= 2;
      this.#round = { running: 0 };
      this.wake();
    });
  }

  #dismissLate(): void {
    const [all, nowMs] = [this.#waiting.list(), this.#clock.now()];
    if (all.every(({ endMs }) => endMs > nowMs)) return;
    const late = errorReply(notBegun('late'));
    this.#waiting = new Queue();
    for (const waiting of all) {
      if (waiting.endMs > nowMs) this.#waiting.push(waiting);
      else waiting.reply(late);
    }
  }
}
