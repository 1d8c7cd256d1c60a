import { orderingOf, type Field, type FieldTable, type RowOf } from '../../../placement/model/index.ts';
import { asInteger, Fields, Malformed } from '../read/fields.ts';
import type { PackedColumn, Plain } from '../hash/hash.ts';
import { fieldReaderOf } from '../read/table.ts';

/** The pick of a row that lacks an optional field. */
const ABSENT = 0;

/**
 * Returns a function that encodes a block of rows by column, with a dictionary for each. `values` has every
 * distinct value once, and `picks` has each row's position in it, from 1. Shards of one resource differ in
 * little but their brokers, so this is several times smaller than the rows, and a reader checks and keeps
 * each value only once.
 */
export function createColumnWriter<T extends FieldTable>(table: T): (rows: readonly RowOf<T>[]) => Plain {
  const fields = Object.entries<Field>(table).map(([key, field]) => ({ key, order: orderingOf(field) }));
  return (rows) => {
    const cells = splitIntoCells(rows);
    const columns = fields.map(({ key, order }) => [key, encodeColumn(cells.get(key) ?? [], order)] as const);
    return Object.fromEntries(columns.filter(([, { values }]) => values.length > 0));
  };
}

type PlainRow = Readonly<Record<string, Plain | undefined>>;

type Cells = (Plain | undefined)[];

/**
 * Returns each field's value in every row. It iterates over a row's keys, which V8 does much faster than
 * looking them up by name.
 */
function splitIntoCells(rows: readonly PlainRow[]): Map<string, Cells> {
  const columns = new Map<string, Cells>();
  rows.forEach((row, at) => {
    for (const key in row) {
      let cells = columns.get(key);
      if (cells === undefined) columns.set(key, (cells = new Array<undefined>(rows.length).fill(undefined)));
      cells[at] = row[key];
    }
  });
  return columns;
}

function encodeColumn(
  cells: Cells,
  order: ReturnType<typeof orderingOf>,
): { values: Plain[]; picks: number[] } {
  const values: Plain[] = [];
  const places = new Map<unknown, number>();
  const pickOf = (given: Plain | undefined): number => {
    if (given === undefined) return ABSENT;
    const value = order === undefined || given === null ? given : (order(given as never) as Plain);
    const identity = typeof value === 'object' && value !== null ? JSON.stringify(value) : value;
    let place = places.get(identity);
    if (place === undefined) places.set(identity, (place = values.push(value)));
    return place;
  };
  let last: Plain | undefined;
  let pick = ABSENT;
  // The previous pick is reused if the value is the same, as it is in most columns.
  const picks = cells.map((value) => {
    if (value !== last) pick = pickOf(value);
    last = value;
    return pick;
  });
  return { values, picks };
}

/** The rows of a block, and the columns from which they were made. */
export interface Block<Row> {
  readonly rows: Row[];
  readonly columns: ReadonlyMap<string, PackedColumn>;
}

/** Returns a function that reads and checks a block of `createColumnWriter`. It throws `Malformed`. */
export function createColumnReader<T extends FieldTable>(
  table: T,
): (block: unknown, path: string) => Block<RowOf<T>> {
  const fields = Object.entries<Field>(table).map(([key, field]) => {
    return { key, isOptional: field.optional === true, read: fieldReaderOf(field) };
  });
  const required = fields.filter(({ isOptional }) => !isOptional).map(({ key }) => key);
  return (block, path) => {
    const written = new Fields(block, path);
    const columns = new Map<string, PackedColumn>();
    let length: number | undefined;
    for (const { key, isOptional, read } of fields) {
      if (isOptional && !written.has(key)) continue;
      const column = written.fields(key);
      const values = column.list('values', read);
      const picks = column.take('picks');
      column.end();
      const at = `${path}.${key}.picks`;
      if (!Array.isArray(picks)) throw new Malformed(at, 'must be a list');
      length ??= picks.length;
      if (picks.length !== length) throw new Malformed(at, `must be a list of ${length} numbers`);
      checkPicks(picks, { least: isOptional ? ABSENT : 1, most: values.length }, at);
      columns.set(key, { values, picks: picks as number[] });
    }
    written.end();
    return { rows: assembleRows(columns, required, length ?? 0) as RowOf<T>[], columns };
  };
}

function checkPicks(
  picks: readonly unknown[],
  { least, most }: { least: number; most: number },
  path: string,
): void {
  for (let i = 0; i < picks.length; i++) {
    const pick = asInteger(picks[i], path);
    if (pick < least || pick > most) throw new Malformed(`${path}[${i}]`, 'picks no value');
  }
}

function assembleRows(
  columns: ReadonlyMap<string, PackedColumn>,
  required: readonly string[],
  length: number,
): object[] {
  // Each row starts as a copy of one object, so all share a hidden class and already have the values that
  // never differ.
  const first = Object.fromEntries(required.map((key) => [key, columns.get(key)?.values[0]]));
  const rows: Record<string, unknown>[] = [];
  while (rows.length < length) rows.push({ ...first });
  for (const [key, column] of columns) fill(rows, key, column, Object.hasOwn(first, key) ? 1 : ABSENT);
  return rows;
}

/**
 * Sets one field in all rows from its column.
 * @param present The pick whose value the rows already have.
 */
function fill(
  rows: readonly Record<string, unknown>[],
  key: string,
  { values, picks }: PackedColumn,
  present: number,
): void {
  for (let i = 0; i < picks.length; i++) {
    const pick = picks[i] as number;
    if (pick !== present) (rows[i] as Record<string, unknown>)[key] = values[pick - 1];
  }
}
