import { splitShard } from './names.ts';
import type { Field, FieldTable, RowOf, Shape } from './field.ts';

/** Compares by UTF-16 code units: the result is the same on every machine, whatever its locale. */
export function compareStrings(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

/** Compares by resource, then by number: shard 2 comes before shard 10. */
export function compareShards(a: string, b: string): number {
  const x = splitShard(a);
  const y = splitShard(b);
  return compareStrings(x.resource, y.resource) || x.number - y.number;
}

type Copy = (value: never) => unknown;

/**
 * Returns a function that copies a row with only the table's fields, in the table's order. The function runs
 * whenever a row is hashed, so it shares the values that have no keys to order, instead of copying them.
 */
export function inOrder<T extends FieldTable>(table: T): (row: RowOf<T>) => RowOf<T> {
  const keys = Object.keys(table);
  const copies = Object.values(table).map(orderingOf);
  return (row) => {
    const from = row as Readonly<Record<string, unknown>>;
    const ordered: Record<string, unknown> = {};
    for (let i = 0; i < keys.length; i++) {
      const key = keys[i] as string;
      const value = from[key];
      if (value === undefined) continue;
      const copy = copies[i];
      ordered[key] = copy === undefined || value === null ? value : copy(value as never);
    }
    return ordered as RowOf<T>;
  };
}

/**
 * Returns the function that orders the keys within a value of this field, or `undefined` if such a value has
 * no keys to order.
 */
export function orderingOf(field: Field | Shape): Copy | undefined {
  if (field.type === 'record') return inOrder(field.of);
  if (field.type === 'map') return (map) => sortedMap(map, (value) => value);
  if (field.type !== 'list') return undefined;
  const copy = orderingOf(field.of);
  return copy === undefined ? undefined : (list: readonly never[]) => list.map(copy);
}

/** Returns a copy of a map with sorted keys, and with each value passed through `to`. */
export function sortedMap<From, To>(
  map: Readonly<Record<string, From>>,
  to: (value: From) => To,
): Record<string, To> {
  const keys = Object.keys(map);
  return mapOf(keys.length < 2 ? keys : keys.sort(), (key) => to(map[key] as From));
}

/** Returns a map with these keys. It does what `Object.fromEntries` does, several times faster. */
export function mapOf<T>(keys: readonly string[], valueAt: (key: string) => T): Record<string, T> {
  // Assigning to this key would set the prototype.
  if (keys.includes('__proto__')) return Object.fromEntries(keys.map((key) => [key, valueAt(key)]));
  const map: Record<string, T> = {};
  for (const key of keys) map[key] = valueAt(key);
  return map;
}
