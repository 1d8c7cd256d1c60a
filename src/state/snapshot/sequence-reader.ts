import { decodeStoredAt, TruncatedValue } from '../../platform/encoding/msgpack.ts';

const ARRAY_32 = 0xdd;

/**
 * Work that runs in steps of a few milliseconds, on data that arrive in chunks. After it yields `chunk`, pass
 * it the next chunk, or `null` after the last. After `turn`, pass it `null` in a later turn of the event
 * loop.
 */
export type Steps<T> = Generator<'chunk' | 'turn', T, Uint8Array | null>;

/** Takes all steps at once, with all data in one chunk. */
export function atOnce<T>(steps: Steps<T>, data: Uint8Array): T {
  const chunks = [data];
  let step = steps.next(null);
  while (step.done !== true) step = steps.next(step.value === 'chunk' ? (chunks.pop() ?? null) : null);
  return step.value;
}

/**
 * Reads consecutive MessagePack values from chunks of any size. It has one chunk in memory, and the start of a value that
 * continues in the next. Throws if the bytes are malformed or end too early.
 */
export class SequenceReader {
  #data = Buffer.alloc(0);
  #at = 0;

  *value(): Steps<unknown> {
    let read: unknown;
    yield* this.values(1, (value) => (read = value));
    return read;
  }

  /** Reads the next `count` values. */
  *values(count: number, each: (value: unknown) => void): Steps<void> {
    for (let left = count - this.#read(count, each); left > 0; left -= this.#read(left, each)) {
      yield* this.#more();
    }
  }

  /** Reads the header of a small map (`fixmap`). Returns its number of keys. */
  *mapHeader(): Steps<number> {
    yield* this.#need(1);
    const code = this.#data[this.#at] ?? 0;
    if ((code & 0xf0) !== 0x80) throw new Error('a map was expected');
    this.#at += 1;
    return code & 0x0f;
  }

  /** Reads the header of a list (`array 32`). Returns its length. */
  *arrayHeader(): Steps<number> {
    yield* this.#need(5);
    if (this.#data[this.#at] !== ARRAY_32) throw new Error('a list was expected');
    this.#at += 5;
    return this.#data.readUInt32BE(this.#at - 4);
  }

  /** Throws unless the data end here. */
  *end(): Steps<void> {
    if (this.#at < this.#data.length || (yield 'chunk') !== null)
      throw new Error('there are bytes after its end');
  }

  *#need(bytes: number): Steps<void> {
    while (this.#data.length - this.#at < bytes) yield* this.#more();
  }

  *#more(): Steps<void> {
    const chunk = yield 'chunk';
    if (chunk === null) throw new Error('the bytes end too early');
    this.#data = Buffer.concat([this.#data.subarray(this.#at), chunk]);
    this.#at = 0;
  }

  /** Reads up to `count` values that are complete. Returns their number. */
  #read(count: number, each: (value: unknown) => void): number {
    let read = 0;
    try {
      for (; read < count && this.#at < this.#data.length; read += 1) {
        const { value, end } = decodeStoredAt(this.#data, this.#at);
        this.#at = end;
        each(value);
      }
    } catch (error) {
      if (!(error instanceof TruncatedValue)) throw error;
    }
    return read;
  }
}
