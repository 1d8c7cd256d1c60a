/**
 * Describes the fields of one kind of row as plain data. The row's TypeScript type, schemas, readers, limits
 * and documentation are all derived from the table. Rows are printed, hashed and stored in the order of the
 * table's entries.
 */
export type FieldTable = Readonly<Record<string, Field>>;

/** One field of a row: its type, and how it may be left out. */
export type Field = Shape & {
  /** What the field means, for the tables of docs/reference/cluster-file.md. */
  readonly meaning?: string;
  readonly nullable?: true;
  /** The value if a cluster file leaves the field out. */
  readonly default?: unknown;
  /** The default in words, if it depends on other fields. */
  readonly derived?: string;
  /** A row may lack the field. The key is then absent, never `undefined`. */
  readonly optional?: true;
  /**
   * The cluster version that added this optional field. A cluster with a lower version refuses a command that
   * has the field.
   */
  readonly since?: number;
};

/** The type of a field, with its bounds. */
export type Shape =
  | { readonly type: 'boolean' }
  /** A whole number that a user sets, from `min` to `max`. */
  | { readonly type: 'integer'; readonly min: number; readonly max: number }
  /** A measured value, which may have a fraction, from `min` to `max`. */
  | { readonly type: 'number'; readonly min: number; readonly max: number }
  /** A count or a cluster time in ms: a whole number from 0 to `MAX_COUNTER`. */
  | { readonly type: 'counter' }
  /**
   * Text: the id of a broker or zone, a resource name such as `orders`, a shard key such as
   * `stream:orders/3`, or any text.
   */
  | { readonly type: 'id' | 'resourceName' | 'shard' | 'text' }
  /**
   * One of a fixed set of words. `added` gives the cluster version that added a word, as `since` does for a
   * field.
   */
  | {
      readonly type: 'oneOf';
      readonly of: readonly string[];
      readonly added?: Readonly<Record<string, number>>;
    }
  /** A map from text to text. */
  | { readonly type: 'map' }
  /** A change to a map: new text for a key, or `null` to remove it. */
  | { readonly type: 'mapPatch' }
  | { readonly type: 'list'; readonly of: Shape; readonly min?: number; readonly max?: number }
  | { readonly type: 'record'; readonly of: FieldTable };

/** The type of the rows that a table describes. */
export type RowOf<T> = {
  readonly [K in keyof T as T[K] extends { optional: true } ? never : K]: ValueOf<T[K]>;
} & {
  readonly [K in keyof T as T[K] extends { optional: true } ? K : never]?: ValueOf<T[K]>;
};

/** The type of one field's value. */
export type ValueOf<F> = F extends { nullable: true } ? PlainValueOf<F> | null : PlainValueOf<F>;

type PlainValueOf<F> = F extends { type: 'boolean' }
  ? boolean
  : F extends { type: 'integer' | 'number' | 'counter' }
    ? number
    : F extends { type: 'oneOf'; of: readonly (infer V)[] }
      ? V
      : F extends { type: 'map' }
        ? Readonly<Record<string, string>>
        : F extends { type: 'mapPatch' }
          ? Readonly<Record<string, string | null>>
          : F extends { type: 'list'; of: infer E }
            ? readonly ValueOf<E>[]
            : F extends { type: 'record'; of: infer T }
              ? RowOf<T>
              : string;

/** A table for changes to a row: every field is optional. */
export type PatchTable<T extends FieldTable> = {
  readonly [K in keyof T]: T[K] & { readonly optional: true };
};

/** Returns the table with every field optional and without its default: a change to a row. */
export function patchOf<T extends FieldTable>(table: T): PatchTable<T> {
  const fields = Object.entries(table).map(([key, field]) => [
    key,
    { ...field, optional: true, default: undefined },
  ]);
  return Object.fromEntries(fields) as PatchTable<T>;
}

/** Returns a row in which every field that has a default is set to that default. */
export function defaultsOf<
  T extends Readonly<Record<string, Field & ({ readonly default: unknown } | { readonly optional: true })>>,
>(table: T): RowOf<T> {
  const fields = Object.entries(table).filter(([, field]) => field.default !== undefined);
  return Object.fromEntries(fields.map(([key, field]) => [key, field.default])) as RowOf<T>;
}

/**
 * The largest generation, incarnation, count of failed moves or time (ms) in the state. A command that would
 * exceed it is refused. Far above it, numbers lose their last digit, and a snapshot could not be read again.
 */
export const MAX_COUNTER = 2 ** 52;
