/** Data that MessagePack can encode. Keys are hashed in their order, so rows must be in canonical form. */
export type Plain = null | boolean | number | string | readonly Plain[] | { readonly [key: string]: Plain };

const MAP_HEADER_BYTES = 3;
/** The most bytes of one UTF-16 unit in UTF-8. */
const MAX_UTF8_BYTES = 3;
/** A mask for two UTF-16 units. The result is 0 if both are ASCII. */
const NOT_ASCII = 0xff80ff80 | 0;
/** Texts up to this length are scanned in JavaScript, which costs less than a call of native code. */
const SHORT_TEXT = 24;

/** A text that is already encoded as words, for one that is added to many rows. */
export interface Spelling {
  readonly words: readonly number[];
  readonly bytes: number;
}

export function spellingOf(text: string): Spelling {
  const encoder = new RowEncoder();
  encoder.text(text);
  return { words: [...encoder.list.subarray(0, encoder.length)], bytes: encoder.bytes };
}

/** Encodes plain values as 32-bit words for the state's hash. Different values give different words. */
export class RowEncoder {
  /** The words, valid up to `length`. The array is replaced when it has to grow. */
  list = new Int32Array(1_024);
  length = 0;
  /** The size of the values in MessagePack, or slightly more. */
  bytes = 0;

  clear(): void {
    this.length = 0;
    this.bytes = 0;
  }

  value(value: Plain): void {
    if (value === null) this.#word(1, 1);
    else if (typeof value === 'boolean') this.#word(value ? 2 : 3, 1);
    else if (typeof value === 'number') this.#number(value);
    else if (typeof value === 'string') this.text(value);
    else if (isList(value)) this.#items(value);
    else this.#map(value);
  }

  #map(map: Readonly<Record<string, Plain>>): void {
    this.openMap();
    for (const key in map) {
      this.text(key);
      this.value(map[key] as Plain);
    }
    this.closeMap();
  }

  #items(items: readonly Plain[]): void {
    this.openList(items.length);
    for (let i = 0; i < items.length; i++) this.value(items[i] as Plain);
  }

  openList(length: number): void {
    this.#word(6, listHeaderBytes(length));
    this.#word(length);
  }

  openMap(): void {
    this.#word(7, MAP_HEADER_BYTES);
  }

  closeMap(): void {
    this.#word(8);
  }

  /** Encodes a text, with two UTF-16 units in each word. */
  text(text: string): void {
    const { length } = text;
    const list = this.#reserve(3 + (length >> 1));
    let at = this.length;
    list[at++] = 5;
    list[at++] = length;
    let bits = 0;
    for (let i = 0; i < length; i += 2) {
      const word = text.charCodeAt(i) | (i + 1 < length ? text.charCodeAt(i + 1) << 16 : 0);
      bits |= word;
      list[at++] = word;
    }
    this.length = at;
    this.bytes += textBytes(length, (bits & NOT_ASCII) === 0);
  }

  spelled({ words, bytes }: Spelling): void {
    const list = this.#reserve(words.length);
    let at = this.length;
    for (let i = 0; i < words.length; i++) list[at++] = words[i] as number;
    this.length = at;
    this.bytes += bytes;
  }

  /**
   * Encodes a number, which in the state is always from 0 to 2^53 - 1. A fraction counts to 32 binary places.
   */
  #number(value: number): void {
    const isWhole = Number.isInteger(value);
    this.#word(isWhole ? 4 : 9, numberBytes(value));
    if (!isWhole) this.#word(((value % 1) * 0x100000000) | 0);
    this.#word(value | 0);
    this.#word(Math.floor(value / 0x100000000));
  }

  #word(word: number, bytes = 0): void {
    this.#reserve(1)[this.length++] = word;
    this.bytes += bytes;
  }

  /** Returns the list, with capacity for this many more words. */
  #reserve(count: number): Int32Array {
    if (this.length + count > this.list.length) {
      const larger = new Int32Array(2 * (this.length + count));
      larger.set(this.list);
      this.list = larger;
    }
    return this.list;
  }
}

/** Returns the `bytes` that `RowEncoder` counts for a value, in any order of its keys. `undefined` counts as `null`. */
export function countBytes(value: unknown): number {
  if (typeof value === 'string') return textBytes(value.length, isAscii(value));
  if (typeof value === 'number') return numberBytes(value);
  if (typeof value !== 'object' || value === null) return 1;
  if (Array.isArray(value)) {
    let bytes = listHeaderBytes(value.length);
    for (const item of value) bytes += countBytes(item);
    return bytes;
  }
  let bytes = MAP_HEADER_BYTES;
  for (const key in value) bytes += countBytes(key) + countBytes((value as Record<string, unknown>)[key]);
  return bytes;
}

function isAscii(text: string): boolean {
  const { length } = text;
  if (length > SHORT_TEXT) return Buffer.byteLength(text) === length;
  for (let i = 0; i < length; i++) if (text.charCodeAt(i) > 0x7f) return false;
  return true;
}

function textBytes(length: number, hasOnlyAscii: boolean): number {
  if (!hasOnlyAscii) return 5 + MAX_UTF8_BYTES * length;
  return (length < 32 ? 1 : 5) + length;
}

function numberBytes(value: number): number {
  if (!Number.isInteger(value)) return 9;
  return value < 128 ? 1 : value <= 0xffffffff ? 5 : 9;
}

function listHeaderBytes(length: number): number {
  return length < 16 ? 1 : 5;
}

function isList(value: readonly Plain[] | { readonly [key: string]: Plain }): value is readonly Plain[] {
  return Array.isArray(value);
}
