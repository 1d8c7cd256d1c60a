// This file is our own MessagePack decoder, because every member must read the same text from the same bytes.
// msgpackr cannot promise that: whether it keeps a leading U+FEFF depends on the length of the string and on
// its optional native code. It also has no limit on nesting.
import { EvenkeelError } from '../../errors.ts';

/** No message, entry or row nests this deep. */
export const MAX_MSGPACK_NESTING = 16;
/** The longest part of a repeated key that an error message shows. */
const MAX_KEY_CHARS_SHOWN = 80;
const TWO_POW_32 = 0x1_0000_0000;

/** The bytes end inside a value. */
export class TruncatedValue extends EvenkeelError {
  constructor(what: string) {
    super('protocol_error', `the MessagePack frame has ${what} past its end`);
  }
}

/**
 * Decodes a frame from outside, which must be plain data that every decoder reads the same way (hazard 38). A 64-bit
 * integer becomes the nearest number, so check that it is a safe integer.
 * @throws EvenkeelError `protocol_error` if a length exceeds the frame; if nesting exceeds the limit; if there is an
 *   extension; if a map key is not UTF-8 text, repeats or is `__proto__`; or if bytes follow the value
 */
export function decodeFrame(frame: Uint8Array): unknown {
  return new Decoder(frame, 0, true).whole();
}

/** Like `decodeFrame`, for bytes that were accepted once: any text is a key, and the last of two equal keys counts. */
export function decodeStored(bytes: Uint8Array): unknown {
  return new Decoder(bytes, 0, false).whole();
}

/**
 * Like `decodeStored`, for the value that begins at `start` in a sequence of values.
 * @throws TruncatedValue if more bytes are needed
 */
export function decodeStoredAt(bytes: Uint8Array, start: number): { value: unknown; end: number } {
  const decoder = new Decoder(bytes, start, false);
  const value = decoder.value(0);
  return { value, end: decoder.at };
}

/**
 * A cache of short ASCII strings that were read recently, by hash. Keys and ids repeat, and creating strings
 * is the costliest part of decoding.
 */
const recent = new Array<string>(4_096).fill('');
const MAX_RECENT_BYTES = 24;

class Decoder {
  at: number;
  readonly #bytes: Buffer;
  readonly #checksKeys: boolean;

  constructor(bytes: Uint8Array, start: number, checksKeys: boolean) {
    this.#bytes = Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
    this.at = start;
    this.#checksKeys = checksKeys;
  }

  whole(): unknown {
    const value = this.value(0);
    if (this.at !== this.#bytes.length) throw refusal('bytes after its end');
    return value;
  }

  /** @param depth how many arrays and maps are open */
  value(depth: number): unknown {
    const bytes = this.#bytes;
    const code = bytes[this.#take(1)] as number;
    if (code < 0x80) return code;
    if (code < 0x90) return this.#map(code & 0x0f, depth);
    if (code < 0xa0) return this.#array(code & 0x0f, depth);
    if (code < 0xc0) return this.#string(code & 0x1f);
    if (code >= 0xe0) return code - 0x100;
    switch (code) {
      case 0xc0:
        return null;
      case 0xc2:
        return false;
      case 0xc3:
        return true;
      case 0xc4:
      case 0xc5:
      case 0xc6:
        return bytes.subarray(this.#take(this.#uint(1 << (code - 0xc4))), this.at);
      case 0xca:
        return bytes.readFloatBE(this.#take(4));
      case 0xcb:
        return bytes.readDoubleBE(this.#take(8));
      case 0xcc:
      case 0xcd:
      case 0xce:
        return this.#uint(1 << (code - 0xcc));
      case 0xcf:
        return this.#uint(4) * TWO_POW_32 + this.#uint(4);
      case 0xd0:
      case 0xd1:
      case 0xd2:
        return this.#int(1 << (code - 0xd0));
      case 0xd3:
        return this.#int(4) * TWO_POW_32 + this.#uint(4);
      case 0xd9:
      case 0xda:
      case 0xdb:
        return this.#string(this.#uint(1 << (code - 0xd9)));
      case 0xdc:
      case 0xdd:
        return this.#array(this.#uint(2 << (code - 0xdc)), depth);
      case 0xde:
      case 0xdf:
        return this.#map(this.#uint(2 << (code - 0xde)), depth);
      default:
        throw refusal('an extension or an unknown code');
    }
  }

  #array(length: number, depth: number): unknown[] {
    this.#open(length, depth);
    const items = new Array<unknown>(length);
    for (let i = 0; i < length; i++) items[i] = this.value(depth + 1);
    return items;
  }

  #map(size: number, depth: number): Record<string, unknown> {
    this.#open(2 * size, depth);
    const map: Record<string, unknown> = {};
    for (let i = 0; i < size; i++) {
      const key = this.value(depth + 1);
      if (typeof key !== 'string') throw refusal('a key that is not a string');
      if (this.#checksKeys) this.#checkKey(map, key);
      const value = this.value(depth + 1);
      if (key !== '__proto__') map[key] = value;
      else Object.defineProperty(map, key, { value, enumerable: true, writable: true, configurable: true });
    }
    return map;
  }

  /**
   * Throws if a map key is `__proto__`, is not valid UTF-8 or repeats. The key must end at the decoder's
   * current position.
   */
  #checkKey(map: object, key: string): void {
    if (key === '__proto__') throw refusal('the key "__proto__", which is not allowed');
    if (key.includes('\uFFFD')) {
      // The character may stand for bytes that are not UTF-8.
      const encoded = Buffer.from(key);
      const source = this.#bytes.subarray(Math.max(0, this.at - encoded.length), this.at);
      if (!encoded.equals(source)) throw refusal('a key that is not UTF-8');
    }
    if (Object.hasOwn(map, key))
      throw refusal(`the key ${JSON.stringify(key.slice(0, MAX_KEY_CHARS_SHOWN))} twice in a map`);
  }

  /**
   * Checks the declared length and the depth of an array or map before its values are read. Each value takes
   * at least one byte.
   */
  #open(values: number, depth: number): void {
    if (values > this.#bytes.length - this.at) throw new TruncatedValue('a length');
    if (depth >= MAX_MSGPACK_NESTING) throw refusal(`more than ${MAX_MSGPACK_NESTING} levels`);
  }

  #string(length: number): string {
    const bytes = this.#bytes;
    const start = this.#take(length);
    if (length > MAX_RECENT_BYTES) return bytes.toString('utf8', start, this.at);
    let hash = length;
    let bits = 0;
    for (let i = start; i < this.at; i++) {
      hash = (Math.imul(hash, 31) + (bytes[i] as number)) | 0;
      bits |= bytes[i] as number;
    }
    if (bits >= 0x80) return bytes.toString('utf8', start, this.at);
    const slot = hash & (recent.length - 1);
    const known = recent[slot] as string;
    let same = 0;
    if (known.length === length)
      while (same < length && known.charCodeAt(same) === bytes[start + same]) same++;
    if (same === length && known.length === length) return known;
    return (recent[slot] = bytes.toString('latin1', start, this.at));
  }

  #uint(size: number): number {
    return this.#bytes.readUIntBE(this.#take(size), size);
  }

  #int(size: number): number {
    return this.#bytes.readIntBE(this.#take(size), size);
  }

  /** Skips this many bytes, and returns where they start. */
  #take(length: number): number {
    const start = this.at;
    if (length > this.#bytes.length - start) throw new TruncatedValue('a value');
    this.at = start + length;
    return start;
  }
}

function refusal(what: string): EvenkeelError {
  return new EvenkeelError('protocol_error', `the MessagePack frame has ${what}`);
}
