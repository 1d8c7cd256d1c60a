import { EvenkeelError } from '../../errors.ts';

const TWO_POW_32 = 0x1_0000_0000;
const UTF8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/**
 * Reads MessagePack values of a known shape, one after the other. It checks each length against a limit and against the
 * bytes that are left before it allocates anything. Values are never nested, so depth needs no limit. Anything
 * unexpected throws `protocol_error`.
 */
export class MsgpackReader {
  readonly #buffer: Buffer;
  #at = 0;

  constructor(bytes: Uint8Array) {
    this.#buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  }

  get position(): number {
    return this.#at;
  }

  /** Returns a copy of the bytes read since `start`. */
  copyFrom(start: number): Uint8Array<ArrayBuffer> {
    return new Uint8Array(this.#buffer.subarray(start, this.#at));
  }

  /** Skips these bytes and returns true, if they are next. */
  skip(bytes: Uint8Array): boolean {
    const end = this.#at + bytes.byteLength;
    if (end > this.#buffer.byteLength) return false;
    if (this.#buffer.compare(bytes, 0, bytes.byteLength, this.#at, end) !== 0) return false;
    this.#at = end;
    return true;
  }

  /** Throws unless the frame ends here. */
  end(): void {
    if (this.#at !== this.#buffer.byteLength) throw malformed('it has bytes after its last value');
  }

  /** Skips a nil and returns true, if one is next. */
  isNil(): boolean {
    if (this.#buffer[this.#at] !== 0xc0) return false;
    this.#at += 1;
    return true;
  }

  boolean(): boolean {
    const code = this.#code();
    if (code !== 0xc2 && code !== 0xc3) throw malformed('expected a boolean');
    return code === 0xc3;
  }

  uint(max: number = Number.MAX_SAFE_INTEGER): number {
    const code = this.#code();
    const value = code < 0x80 ? code : this.#longUint(code);
    if (!(value <= max)) throw malformed(`a number is above ${max}`);
    return value;
  }

  string(maxBytes: number): string {
    const code = this.#code();
    const bytes = (code & 0xe0) === 0xa0 ? code & 0x1f : this.#length(code - 0xd9, 'a string');
    const start = this.#take(bytes, maxBytes);
    try {
      return UTF8.decode(this.#buffer.subarray(start, start + bytes));
    } catch {
      throw malformed('a string is not valid UTF-8');
    }
  }

  /** Returns a view of the frame, which the receiver owns (`Connection.onMessage`). */
  bytes(maxBytes: number): Uint8Array {
    const bytes = this.#length(this.#code() - 0xc4, 'bytes');
    const start = this.#take(bytes, maxBytes);
    return new Uint8Array(this.#buffer.buffer, this.#buffer.byteOffset + start, bytes);
  }

  /** Returns the number of items that follow. Each takes at least a byte, so the rest of the frame limits it too. */
  array(maxCount: number): number {
    const code = this.#code();
    const count = (code & 0xf0) === 0x90 ? code & 0x0f : this.#length(code - 0xdc + 1, 'an array', 1);
    if (count > maxCount || count > this.#buffer.byteLength - this.#at) {
      throw malformed(`an array has ${count} items: more than ${maxCount}, or than the frame has bytes for`);
    }
    return count;
  }

  #longUint(code: number): number {
    if (code < 0xcc || code > 0xcf) throw malformed('expected a number');
    const bytes = 1 << (code - 0xcc);
    const start = this.#take(bytes, bytes);
    if (bytes === 1) return this.#buffer.readUInt8(start);
    if (bytes === 2) return this.#buffer.readUInt16BE(start);
    if (bytes === 4) return this.#buffer.readUInt32BE(start);
    return this.#buffer.readUInt32BE(start) * TWO_POW_32 + this.#buffer.readUInt32BE(start + 4);
  }

  /** Reads a length field. `size` is 0, 1 or 2 for a field of 8, 16 or 32 bits. */
  #length(size: number, what: string, least = 0): number {
    if (size < least || size > 2) throw malformed(`expected ${what}`);
    const bytes = 1 << size;
    const start = this.#take(bytes, bytes);
    return this.#buffer.readUIntBE(start, bytes);
  }

  #code(): number {
    const code = this.#buffer[this.#at];
    if (code === undefined) throw malformed('it ends too early');
    this.#at += 1;
    return code;
  }

  /** Skips `bytes` and returns the position where they start. */
  #take(bytes: number, maxBytes: number): number {
    if (bytes > maxBytes) throw malformed(`a value has ${bytes} bytes; the limit is ${maxBytes}`);
    const start = this.#at;
    if (bytes > this.#buffer.byteLength - start) throw malformed('it ends too early');
    this.#at = start + bytes;
    return start;
  }
}

export function malformed(what: string): EvenkeelError {
  return new EvenkeelError('protocol_error', `malformed frame: ${what}`);
}
