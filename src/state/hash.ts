import { orderingOf, type Field, type FieldTable, type RowOf } from '../../placement/index.ts';

/**
 * A 64-bit hash of the state, in two int32 lanes. It is the sum of the hashes of all rows, so a change costs one row,
 * and the order of rows does not matter. It finds members whose states differ by a bug. It does not withstand
 * deliberate collisions.
 */
export class StateHash {
  #a = 0;
  #b = 0;

  add(row: RowHash): void {
    this.#a = (this.#a + row.a) | 0;
    this.#b = (this.#b + row.b) | 0;
  }

  remove(row: RowHash): void {
    this.#a = (this.#a - row.a) | 0;
    this.#b = (this.#b - row.b) | 0;
  }

  /** Returns the hash of all rows and of this header, as 16 hex digits. */
  digest(header: RowHash): string {
    return hex(this.#a + header.a) + hex(this.#b + header.b);
  }
}

export interface RowHash {
  readonly a: number;
  readonly b: number;
  /** The size of the row in MessagePack, or slightly more. */
  readonly bytes: number;
}

/** Data that MessagePack can encode. Keys are hashed in their order, so rows must be in canonical form. */
export type Plain = null | boolean | number | string | readonly Plain[] | { readonly [key: string]: Plain };

export function hashRow(table: string, row: Plain): RowHash {
  const mixer = new Mixer();
  mixer.text(table);
  mixer.value(row);
  return mixer.finish();
}

/** Returns a function that gives the `hashRow` of a row's canonical form, without making that form. */
export function rowHasherOf<T extends FieldTable>(table: string, fields: T): (row: RowOf<T>) => RowHash {
  const columns = Object.entries<Field>(fields).map(([key, field]) => ({ key, order: orderingOf(field) }));
  return (row) => {
    const mixer = new Mixer();
    mixer.text(table);
    mixer.openMap();
    for (const { key, order } of columns) {
      const value = (row as Readonly<Record<string, Plain | undefined>>)[key];
      if (value === undefined) continue;
      mixer.text(key);
      mixer.value(order === undefined || value === null ? value : (order(value as never) as Plain));
    }
    mixer.closeMap();
    return mixer.finish();
  };
}

const MAP_HEADER_BYTES = 3;
/** The most bytes of one UTF-16 unit in UTF-8. */
const MAX_UTF8_BYTES = 3;
/** A mask for two UTF-16 units. The result is 0 if both are ASCII. */
const NOT_ASCII = 0xff80ff80 | 0;

/** Two multiply-xor lanes with different odd constants, finished by murmur3's avalanche. */
class Mixer {
  #a = 0x9e3779b9 | 0;
  #b = 0x85ebca6b | 0;
  #bytes = 0;

  value(value: Plain): void {
    if (value === null) this.#word(1, 1);
    else if (typeof value === 'boolean') this.#word(value ? 2 : 3, 1);
    else if (typeof value === 'number') this.#number(value);
    else if (typeof value === 'string') this.text(value);
    else if (isList(value)) {
      this.#word(6, value.length < 16 ? 1 : 5);
      this.#word(value.length);
      for (const item of value) this.value(item);
    } else {
      this.openMap();
      for (const key in value) {
        this.text(key);
        this.value(value[key] as Plain);
      }
      this.closeMap();
    }
  }

  openMap(): void {
    this.#word(7, MAP_HEADER_BYTES);
  }

  closeMap(): void {
    this.#word(8);
  }

  /** Hashes two UTF-16 units at a time. The lanes are local variables in the loop, which is faster. */
  text(text: string): void {
    this.#word(5);
    this.#word(text.length);
    let a = this.#a;
    let b = this.#b;
    let bits = 0;
    for (let i = 0; i < text.length; i += 2) {
      const word = text.charCodeAt(i) | (i + 1 < text.length ? text.charCodeAt(i + 1) << 16 : 0);
      bits |= word;
      a = mixA(a, word);
      b = mixB(b, word);
    }
    this.#a = a;
    this.#b = b;
    const isAscii = (bits & NOT_ASCII) === 0;
    const header = isAscii && text.length < 32 ? 1 : 5;
    this.#bytes += header + (isAscii ? text.length : MAX_UTF8_BYTES * text.length);
  }

  finish(): RowHash {
    const a = avalanche(this.#a ^ this.#b);
    return { a, b: avalanche(Math.imul(this.#b, 0x27d4eb2f) + this.#a), bytes: this.#bytes };
  }

  /** Every number of the state is a safe integer. */
  #number(value: number): void {
    this.#word(4, value < 128 ? 1 : value <= 0xffffffff ? 5 : 9);
    this.#word(value | 0);
    this.#word(Math.floor(value / 0x100000000));
  }

  #word(word: number, bytes = 0): void {
    this.#bytes += bytes;
    this.#a = mixA(this.#a, word);
    this.#b = mixB(this.#b, word);
  }
}

function mixA(lane: number, word: number): number {
  const mixed = Math.imul(lane ^ word, 0x01000193);
  return mixed ^ (mixed >>> 15);
}

function mixB(lane: number, word: number): number {
  return (Math.imul((lane << 13) | (lane >>> 19), 5) + Math.imul(word, 0xcc9e2d51)) | 0;
}

function isList(value: readonly Plain[] | { readonly [key: string]: Plain }): value is readonly Plain[] {
  return Array.isArray(value);
}

function avalanche(seed: number): number {
  let h = seed | 0;
  h = Math.imul(h ^ (h >>> 16), 0x85ebca6b);
  h = Math.imul(h ^ (h >>> 13), 0xc2b2ae35);
  return (h ^ (h >>> 16)) | 0;
}

function hex(lane: number): string {
  return (lane >>> 0).toString(16).padStart(8, '0');
}
