import type { Clock } from '../../../platform/clock.ts';
import type { Quota } from '../../../access/index.ts';
import { EvenkeelError } from '../../../errors.ts';
import { isSmall, jsonInSlices, type JsonText } from '../../../platform/encoding/json-in-slices.ts';
import { Semaphore } from '../../../platform/semaphore.ts';

/** A response up to this size is joined into one piece, because each piece costs a frame and a write. */
const MAX_JOINED_BYTES = 16 * 1024;
/** The longest answer of one call, bytes. The export of a full state fits, and a client can hold it in one string. */
export const MAX_ANSWER_BYTES = 500 * 1024 * 1024;
/** The most bytes in all results of one batch together. */
export const MAX_BATCH_BYTES = 16 * 1024 * 1024;
/** The most bytes of answers that a node keeps for admin clients that have not read them yet. */
export const MAX_OUTBOUND_BYTES = 512 * 1024 * 1024;
/**
 * An answer up to this size is always sent, however much is unread. An operator can therefore ask a full node
 * what is wrong, and every write of a batch gets its result.
 */
const SMALL_ANSWER_BYTES = 16 * 1024;
/**
 * Calls that may build an answer from the whole state at the same time. Each can need hundreds of thousands of rows.
 */
export const MAX_LARGE_CALLS = 2;

/** An answer as text. Its bytes count as unread until `release`. */
export interface Reply extends JsonText {
  readonly release: () => void;
}

/** Limits the memory for answers that a node has written and its admin clients have not read yet. */
export class AnswerMemory {
  readonly #clock: Clock;
  #bytes = 0;
  /** Limits how many calls build an answer from the whole state at the same time. */
  readonly large = new Semaphore(MAX_LARGE_CALLS);

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get isFull(): boolean {
    return this.#bytes >= MAX_OUTBOUND_BYTES;
  }

  /** Turns a small answer into text at once. Returns `null` for a large one, which needs `write`. */
  writeShort(value: unknown): Reply | null {
    const text = isSmall(value) ? textOf(value) : null;
    return text !== null && text.bytes <= SMALL_ANSWER_BYTES ? this.keep(text) : null;
  }

  /**
   * Turns an answer into text.
   * @throws EvenkeelError `limit_exceeded` if the text is too long, `overloaded` if too many bytes are unread
   */
  async write(value: unknown, maxBytes = MAX_ANSWER_BYTES, quota?: Quota): Promise<Reply> {
    const text = await jsonInSlices(value, this.#clock, Math.max(maxBytes, SMALL_ANSWER_BYTES));
    if (text.bytes > SMALL_ANSWER_BYTES && this.#bytes + text.bytes > MAX_OUTBOUND_BYTES) {
      const message = `clients of this node have not read ${this.#bytes} bytes yet; retry later, or ask another node`;
      throw new EvenkeelError('overloaded', message);
    }
    return this.keep(text, text.bytes > SMALL_ANSWER_BYTES ? quota?.take('unread', text.bytes) : undefined);
  }

  /** Counts a text as unread, without checking the limit. */
  keep({ pieces, bytes }: JsonText, onRelease?: () => void): Reply {
    let kept = bytes;
    this.#bytes += kept;
    return {
      pieces,
      bytes,
      release: () => {
        this.#bytes -= kept;
        kept = 0;
        onRelease?.();
      },
    };
  }
}

/** Turns a small value that the node itself sends, such as an error or a notification, into text. */
export function textOf(value: unknown): JsonText {
  const text = JSON.stringify(value);
  return { pieces: [text], bytes: Buffer.byteLength(text) };
}

/** Returns an answer with a text before and after it. */
export function wrapped(before: string, reply: Reply, after: string): Reply {
  const bytes = Buffer.byteLength(before) + reply.bytes + Buffer.byteLength(after);
  const pieces =
    bytes <= MAX_JOINED_BYTES ? [before + wholeOf(reply) + after] : [before, ...reply.pieces, after];
  return { pieces, bytes, release: reply.release };
}

function wholeOf({ pieces }: JsonText): string {
  return pieces.length === 1 ? (pieces[0] as string) : pieces.join('');
}

/** Joins several answers into one text. */
export function joined(before: string, replies: readonly Reply[], between: string, after: string): Reply {
  const pieces = [before];
  for (const [i, reply] of replies.entries()) {
    if (i > 0) pieces.push(between);
    for (const piece of reply.pieces) pieces.push(piece);
  }
  pieces.push(after);
  const around = Buffer.byteLength(before + after) + between.length * Math.max(0, replies.length - 1);
  const bytes = replies.reduce((sum, reply) => sum + reply.bytes, around);
  return {
    pieces: bytes <= MAX_JOINED_BYTES ? [pieces.join('')] : pieces,
    bytes,
    release: () => {
      for (const reply of replies) reply.release();
    },
  };
}
