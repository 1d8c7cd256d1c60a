import { inOrder, type Field, type FieldTable, type RowOf } from '../../placement/index.ts';
import { asInteger, asList, Fields, Malformed } from './fields.ts';
import type { Plain } from './hash.ts';
import { fieldReaderOf } from './read-table.ts';

/** The pick of a row that lacks an optional field. */
const ABSENT = 0;

/**
 * Returns a function that encodes a block of rows by column, with a dictionary for each: `values` has every
 * value of the field once, and `picks` has each row's place in it, from 1. Shards of one resource differ in little but
 * their brokers, so this is several times smaller than the rows, and a reader checks and keeps each value only once.
 */
export function columnWriterOf<T extends FieldTable>(table: T): (rows: readonly RowOf<T>[]) => Plain {
  const keys = Object.keys(table);
  const canonical = inOrder(table);
  return (block) => {
    const rows = block.map(canonical) as PlainRow[];
    const columns = keys.map((key) => [key, columnOf(rows, key)] as const);
    return Object.fromEntries(columns.filter(([, { values }]) => values.length > 0));
  };
}

type PlainRow = Readonly<Record<string, Plain | undefined>>;

function columnOf(rows: readonly PlainRow[], key: string): { values: Plain[]; picks: number[] } {
  const values: Plain[] = [];
  const places = new Map<unknown, number>();
  const picks = rows.map(({ [key]: value }) => {
    if (value === undefined) return ABSENT;
    const identity = typeof value === 'object' && value !== null ? JSON.stringify(value) : value;
    let place = places.get(identity);
    if (place === undefined) places.set(identity, (place = values.push(value)));
    return place;
  });
  return { values, picks };
}

/** Returns a function that reads and checks a block of `columnWriterOf`. It throws `Malformed`. */
export function columnReaderOf<T extends FieldTable>(table: T): (block: unknown, path: string) => RowOf<T>[] {
  const fields = Object.entries<Field>(table).map(([key, field]) => {
    return { key, isOptional: field.optional === true, read: fieldReaderOf(field) };
  });
  // Copies of one object share its shape, and are much faster to fill than empty ones.
  const blank = Object.fromEntries(
    fields.filter(({ isOptional }) => !isOptional).map(({ key }) => [key, null]),
  );
  return (block, path) => {
    const columns = new Fields(block, path);
    let rows: Record<string, unknown>[] | undefined;
    for (const { key, isOptional, read } of fields) {
      if (isOptional && !columns.has(key)) continue;
      const column = columns.fields(key);
      const values = column.list('values', read);
      const picks = column.take('picks');
      column.end();
      const at = `${path}.${key}.picks`;
      rows ??= asList(picks, at, () => ({ ...blank }));
      if (!Array.isArray(picks) || picks.length !== rows.length)
        throw new Malformed(at, `must be a list of ${rows.length} numbers`);
      rows.forEach((row, i) => {
        if (isOptional && picks[i] === ABSENT) return;
        const value = values[asInteger(picks[i], at) - 1];
        if (value === undefined) throw new Malformed(`${at}[${i}]`, 'picks no value');
        row[key] = value;
      });
    }
    columns.end();
    return (rows ?? []) as RowOf<T>[];
  };
}
