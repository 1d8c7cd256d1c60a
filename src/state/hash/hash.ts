import {
  sortedMap,
  type Field,
  type FieldTable,
  type RowOf,
  type Shape,
} from '../../../placement/model/index.ts';
import { RowEncoder, spellingOf, type Plain, type Spelling } from './row-encoder.ts';

export type { Plain };

/**
 * A 64-bit hash of the state, kept as two int32 lanes. It is the sum of the hashes of all rows, so a change
 * costs one row's hash, and the order of rows does not matter. It detects members whose states differ through
 * a bug, but does not withstand deliberate collisions.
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

export function hashRow(table: string, row: Plain): RowHash {
  words.clear();
  words.text(table);
  words.value(row);
  return hashOfWords();
}

/** Returns a function that computes `hashRow` of a row's canonical form, without building that form. */
export function createRowHasher<T extends FieldTable>(table: string, fields: T): (row: RowOf<T>) => RowHash {
  const name = spellingOf(table);
  const write = createRecordWriter(fields);
  return (row) => {
    words.clear();
    words.spelled(name);
    write(row);
    return hashOfWords();
  };
}

/**
 * One field of many rows, dictionary-encoded. `values` has each distinct value, and `picks` has each row's
 * position in it, from 1, or 0 if the row lacks the field.
 */
export interface PackedColumn {
  readonly values: readonly unknown[];
  readonly picks: readonly number[];
}

/**
 * Returns a function that sums the hashes of a block of rows. It encodes each distinct value of a column only
 * once, which is several times faster than `createRowHasher`.
 */
export function createBlockHasher(
  table: string,
  fields: FieldTable,
): (columns: ReadonlyMap<string, PackedColumn>, rows: number) => RowHash {
  const writers = fieldWritersOf(fields);
  return (columns, rows) => {
    const block = new BlockHash(rows);
    const all = { values: [null], picks: new Array<number>(rows).fill(1) };
    block.mix(all, () => {
      words.text(table);
      words.openMap();
    });
    for (const writer of writers) {
      const column = columns.get(writer.key);
      if (column !== undefined) block.mix(column, (value) => writeField(writer, value));
    }
    block.mix(all, () => words.closeMap());
    return block.sum();
  };
}

/** Adds the canonical form of a value to `words`. */
type Write = (value: unknown) => void;

interface FieldWriter {
  readonly key: string;
  readonly spelling: Spelling;
  /** Writes the field's value in canonical order. It is `null` if the value needs no ordering. */
  readonly write: Write | null;
}

function fieldWritersOf(fields: FieldTable): FieldWriter[] {
  return Object.entries<Field>(fields).map(([key, field]) => {
    return { key, spelling: spellingOf(key), write: createWriter(field) };
  });
}

function writeField({ spelling, write }: FieldWriter, value: unknown): void {
  words.spelled(spelling);
  if (write === null || value === null) words.value(value as Plain);
  else write(value);
}

function createRecordWriter(fields: FieldTable): Write {
  const writers = fieldWritersOf(fields);
  return (row) => {
    words.openMap();
    for (const writer of writers) {
      const value = (row as Readonly<Record<string, unknown>>)[writer.key];
      if (value !== undefined) writeField(writer, value);
    }
    words.closeMap();
  };
}

function createWriter(shape: Shape): Write | null {
  if (shape.type === 'record') return createRecordWriter(shape.of);
  if (shape.type === 'map')
    return (map) => words.value(sortedMap(map as Readonly<Record<string, string>>, (text) => text));
  const write = shape.type === 'list' ? createWriter(shape.of) : null;
  if (write === null) return null;
  return (list) => {
    const items = list as readonly unknown[];
    words.openList(items.length);
    for (const item of items) write(item);
  };
}

/** One encoder that all hashes share, which is safe since each hash is computed synchronously. */
const words = new RowEncoder();

/**
 * The start values of the two lanes. A row's words go through two multiply-xor lanes with different odd
 * constants, and then murmur3's avalanche.
 */
const START = { a: 0x9e3779b9 | 0, b: 0x85ebca6b | 0 };

function hashOfWords(): RowHash {
  const { list, length, bytes } = words;
  let { a, b } = START;
  for (let at = 0; at < length; at++) {
    a = mixA(a, list[at] as number);
    b = mixB(b, list[at] as number);
  }
  return { a: finishA(a, b), b: finishB(a, b), bytes };
}

/** The hashes of many rows at once, which are built up one column after the other. */
class BlockHash {
  /** The hash state, with two lanes for each row. */
  readonly #lanes: Int32Array;
  #bytes = 0;

  constructor(rows: number) {
    this.#lanes = new Int32Array(2 * rows);
    for (let at = 0; at < 2 * rows; at++) this.#lanes[at] = at % 2 === 0 ? START.a : START.b;
  }

  mix({ values, picks }: PackedColumn, write: (value: unknown) => void): void {
    words.clear();
    const ends = [0];
    const sizes = [0];
    for (const value of values) {
      const before = words.bytes;
      write(value);
      ends.push(words.length);
      sizes.push(words.bytes - before);
    }
    this.#bytes += mixPicks(this.#lanes, words.list, ends, sizes, picks);
  }

  sum(): RowHash {
    const sum = { a: 0, b: 0, bytes: this.#bytes };
    for (let at = 0; at < this.#lanes.length; at += 2) {
      const a = this.#lanes[at] as number;
      const b = this.#lanes[at + 1] as number;
      sum.a = (sum.a + finishA(a, b)) | 0;
      sum.b = (sum.b + finishB(a, b)) | 0;
    }
    return sum;
  }
}

/**
 * Mixes the words of each row's value into that row's lanes. It is a separate function, so that V8 compiles
 * it early and only once.
 *
 * @param ends For each pick, where its words end in `list`.
 * @param sizes For each pick, its size in bytes.
 * @returns The bytes of all rows.
 */
function mixPicks(
  lanes: Int32Array,
  list: Int32Array,
  ends: readonly number[],
  sizes: readonly number[],
  picks: readonly number[],
): number {
  let bytes = 0;
  for (let row = 0; row < picks.length; row++) {
    const pick = picks[row] as number;
    if (pick === 0) continue;
    let a = lanes[2 * row] as number;
    let b = lanes[2 * row + 1] as number;
    for (let at = ends[pick - 1] as number, end = ends[pick] as number; at < end; at++) {
      const word = list[at] as number;
      a = mixA(a, word);
      b = mixB(b, word);
    }
    lanes[2 * row] = a;
    lanes[2 * row + 1] = b;
    bytes += sizes[pick] as number;
  }
  return bytes;
}

function finishA(a: number, b: number): number {
  return avalanche(a ^ b);
}

function finishB(a: number, b: number): number {
  return avalanche(Math.imul(b, 0x27d4eb2f) + a);
}

function mixA(lane: number, word: number): number {
  const mixed = Math.imul(lane ^ word, 0x01000193);
  return mixed ^ (mixed >>> 15);
}

function mixB(lane: number, word: number): number {
  return (Math.imul((lane << 13) | (lane >>> 19), 5) + Math.imul(word, 0xcc9e2d51)) | 0;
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
