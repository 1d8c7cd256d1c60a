import { versionOf } from '../features.ts';
import type { FieldTable, RowOf } from '../fields/field.ts';

/** The highest load of one shard. */
export const MAX_LOAD = 1e12;
/** The largest size of one shard: 1 PB. */
export const MAX_SIZE_BYTES = 1e15;

/** What is known about a shard's traffic and size. The values change without a new `generation`. */
export const measureFields = {
  load: {
    type: 'number',
    min: 0,
    max: MAX_LOAD,
    optional: true,
    since: versionOf('measures'),
    meaning: 'the traffic that the shard puts on its leader: a rate, in one unit for the whole cluster',
  },
  sizeBytes: {
    type: 'integer',
    min: 0,
    max: MAX_SIZE_BYTES,
    optional: true,
    since: versionOf('measures'),
    meaning: 'the size of one copy',
  },
} as const satisfies FieldTable;

export interface Measures extends RowOf<typeof measureFields> {}

/**
 * Returns the row with the load and the size that `from` has. A measure that `from` lacks keeps the row's
 * value.
 */
export function withMeasures<Row extends object>(row: Row, from: Measures | undefined): Row & Measures {
  const { load, sizeBytes } = from ?? {};
  if (load === undefined && sizeBytes === undefined) return row;
  return { ...row, ...(load !== undefined && { load }), ...(sizeBytes !== undefined && { sizeBytes }) };
}
