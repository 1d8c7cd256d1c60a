import * as z from 'zod';
import type { Field, FieldTable, Shape, ValueOf } from '../../placement/model/index.ts';

/** The schemas of single values. A cluster file and the RPC use different ones. */
export interface ValueSchemas {
  readonly id: z.ZodType<string>;
  readonly resourceName: z.ZodType<string>;
  readonly shard: z.ZodType<string>;
  readonly map: z.ZodType<Readonly<Record<string, string>>>;
  integer(bounds: { readonly min: number; readonly max: number }): z.ZodType<number>;
  /** Returns the schema of a record inside a row. */
  record(table: FieldTable): z.ZodType;
}

/** The schema of each field, with the type from the table. */
export type SchemasOf<T> = {
  readonly [K in keyof T]: T[K] extends { optional: true }
    ? z.ZodExactOptional<z.ZodType<ValueOf<T[K]>>>
    : z.ZodType<ValueOf<T[K]>>;
};

/** Returns the schema of a row. Fields without `optional` are required. */
export function rowSchema<T extends FieldTable>(
  table: T,
  values: ValueSchemas,
): z.ZodObject<SchemasOf<T>, z.core.$strict> {
  const fields = Object.entries(table).map(([key, field]) => {
    const plain = fieldSchema(field, values);
    const schema = field.meaning === undefined ? plain : plain.describe(field.meaning);
    return [key, field.optional === true ? schema.exactOptional() : schema];
  });
  return z.strictObject(Object.fromEntries(fields) as SchemasOf<T>);
}

/** The schema of each field as an input, where a field with a default may be left out. */
type InputsOf<T> = {
  readonly [K in keyof T]: T[K] extends { default: unknown }
    ? z.ZodDefault<z.ZodType<ValueOf<T[K]>, ValueOf<T[K]>>>
    : T[K] extends { optional: true }
      ? z.ZodExactOptional<z.ZodType<ValueOf<T[K]>, ValueOf<T[K]>>>
      : z.ZodType<ValueOf<T[K]>, ValueOf<T[K]>>;
};

/** Returns the schema of each field for a caller who makes a row. It fills in the defaults. */
export function inputSchemas<T extends FieldTable>(table: T, values: ValueSchemas): InputsOf<T> {
  const fields = Object.entries(rowSchema<FieldTable>(table, values).shape).map(([key, schema]) => {
    const { default: value, meaning = '' } = table[key] ?? {};
    return [key, value === undefined ? schema : (schema as z.ZodType).default(value).describe(meaning)];
  });
  return Object.fromEntries(fields) as InputsOf<T>;
}

export function fieldSchema(field: Field, values: ValueSchemas): z.ZodType {
  const schema = shapeSchema(field, values);
  return field.nullable === true ? schema.nullable() : schema;
}

function shapeSchema(shape: Shape, values: ValueSchemas): z.ZodType {
  switch (shape.type) {
    case 'boolean':
      return z.boolean();
    case 'integer':
      return values.integer(shape);
    case 'number':
      return z.number().min(shape.min).max(shape.max);
    case 'counter':
      return z.int().min(0);
    case 'id':
    case 'resourceName':
    case 'shard':
    case 'map':
      return values[shape.type];
    case 'text':
      return z.string();
    case 'oneOf':
      return z.enum(shape.of);
    case 'mapPatch':
      return z.record(z.string(), z.string().nullable());
    case 'list':
      return z
        .array(shapeSchema(shape.of, values))
        .min(shape.min ?? 0)
        .max(shape.max ?? Infinity);
    case 'record':
      return values.record(shape.of);
  }
}
