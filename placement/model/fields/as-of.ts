import { hasReached } from '../features.ts';
import type { FieldTable, RowOf, Shape } from './field.ts';

type Row = Readonly<Record<string, unknown>>;
type Strip = (value: never) => unknown;

/**
 * Returns a function that removes from a row the fields that were added after `clusterVersion`. A row without
 * such fields is returned as it is.
 */
export function asOf<T extends FieldTable>(clusterVersion: number, table: T): (row: RowOf<T>) => RowOf<T> {
  const strip = recordStrip(clusterVersion, table);
  return (row) => (strip === null ? row : (strip(row as never) as RowOf<T>));
}

function recordStrip(clusterVersion: number, table: FieldTable): Strip | null {
  const strips = Object.entries(table).flatMap(([key, field]) => {
    const isKnown = field.since === undefined || hasReached({ clusterVersion }, field.since);
    const strip = isKnown ? shapeStrip(clusterVersion, field) : (): undefined => undefined;
    return strip === null ? [] : [{ key, strip }];
  });
  if (strips.length === 0) return null;
  return (given: Row | null) => {
    let row = given;
    for (const { key, strip } of strips) {
      if (row?.[key] === undefined) continue;
      const { [key]: value, ...rest }: Row = row;
      const stripped = strip(value as never);
      if (stripped !== value) row = stripped === undefined ? rest : { ...row, [key]: stripped };
    }
    return row;
  };
}

function shapeStrip(clusterVersion: number, shape: Shape): Strip | null {
  if (shape.type === 'record') return recordStrip(clusterVersion, shape.of);
  const strip = shape.type === 'list' ? shapeStrip(clusterVersion, shape.of) : null;
  if (strip === null) return null;
  return (items: readonly never[] | null) =>
    items?.some((item) => strip(item) !== item) === true ? items.map(strip) : items;
}
