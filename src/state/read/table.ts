import type { Field, FieldTable, RowOf, Shape } from '../../../placement/model/index.ts';
import {
  asBoolean,
  asInteger,
  asList,
  asMap,
  asMapOf,
  asNumber,
  asOneOf,
  asString,
  Malformed,
} from './fields.ts';
import { rowTestOf } from './row-test.ts';

type Read = (value: unknown, path: string) => unknown;

/**
 * Returns a function that reads and checks rows of a field table, for log entries and snapshots. It checks
 * types but not limits, and throws `Malformed` for an unknown key. The result has the table's key order, and
 * is the input itself if that already has.
 */
export function createRowReader<T extends FieldTable>(table: T): (value: unknown, path: string) => RowOf<T> {
  const isRow = rowTestOf(table);
  const fields = Object.entries<Field>(table).map(([key, field]) => ({
    key,
    field,
    read: fieldReaderOf(field),
  }));
  return (value, path) => {
    if (isRow(value)) return value as RowOf<T>;
    const from = asMap(value, path);
    const row: Record<string, unknown> = {};
    let found = 0;
    for (const { key, field, read } of fields) {
      const item = from[key];
      if (item === undefined && !Object.hasOwn(from, key)) {
        if (field.optional === true) continue;
        throw new Malformed(`${path}.${key}`, 'is missing');
      }
      found += 1;
      row[key] = read(item, `${path}.${key}`);
    }
    if (found < Object.keys(from).length) {
      const unknown = Object.keys(from).find((key) => !Object.hasOwn(table, key));
      throw new Malformed(`${path}.${unknown}`, 'is not a known field');
    }
    return row as RowOf<T>;
  };
}

/** Returns a function that reads and checks the values of one field. */
export function fieldReaderOf(field: Field): Read {
  const read = createFieldReader(field);
  return field.nullable === true ? (value, path) => (value === null ? null : read(value, path)) : read;
}

function createFieldReader(shape: Shape): Read {
  switch (shape.type) {
    case 'boolean':
      return asBoolean;
    case 'integer':
    case 'counter':
      return asInteger;
    case 'number':
      return asNumber;
    case 'id':
    case 'resourceName':
    case 'shard':
    case 'text':
      return asString;
    case 'oneOf':
      return (value, path) => asOneOf(value, path, shape.of);
    case 'map':
      return (value, path) => asMapOf(value, path, asString);
    case 'mapPatch':
      return (value, path) =>
        asMapOf(value, path, (item, at) => {
          if (item === null || typeof item === 'string') return item;
          throw new Malformed(at, 'must be a string or null');
        });
    case 'list': {
      const read = createFieldReader(shape.of);
      return (value, path) => asList(value, path, read);
    }
    case 'record':
      return createRowReader(shape.of);
  }
}
