import * as z from 'zod';
import { checkLength, checkLengths, MAX_ITEMS } from '../platform/lengths.ts';

/** More than a message shows. Rows after this many problems are not read. */
const MAX_ISSUES = 20;

type Parse = (schema: z.ZodType, value: unknown) => z.ZodSafeParseResult<unknown>;
type Container = Record<PropertyKey, unknown>;

/** A list of rows, of which the schema of the whole gets only the first. */
interface Rows {
  readonly path: readonly PropertyKey[];
  readonly schema: z.ZodType;
  readonly items: readonly unknown[];
}

/**
 * Parses a value from outside with work that its limits bound. zod alone lists every problem of every row, which takes
 * seconds for a megabyte of `{}`. So all lengths are checked first, and rows are parsed one by one until a few have failed.
 *
 * @param name what a message calls the value
 * @param parse `safeParse` with the caller's options
 * @throws EvenkeelError `limit_exceeded` if a list of rows exceeds the `max` of its schema, or any other list or map has
 *   more than `MAX_ITEMS`
 */
export function parseBounded<T extends z.ZodType>(
  schema: T,
  value: unknown,
  name: string,
  parse: Parse,
): z.ZodSafeParseResult<z.output<T>> {
  const lists: Rows[] = [];
  const head = parse(schema, withFirstRows(schema, value, [], { name, lists }));
  const issues = [...(head.error?.issues ?? [])];
  let { data } = head;
  for (const { path, schema: rowSchema, items } of lists) {
    const rest: unknown[] = [];
    for (let i = 1; i < items.length && issues.length < MAX_ISSUES; i++) {
      const row = parse(rowSchema, items[i]);
      if (row.success) rest.push(row.data);
      else for (const issue of row.error.issues) issues.push({ ...issue, path: [...path, i, ...issue.path] });
    }
    if (issues.length === 0) data = appended(data, path, rest);
  }
  if (issues.length === 0) return { success: true, data: data as z.output<T> };
  return { success: false, error: new z.ZodError(issues) as z.ZodError<z.output<T>> };
}

/** Ends a message that shows only some of the problems that were found. */
export function andMore(found: number, shown: number): string {
  return `and ${found < MAX_ISSUES ? '' : 'at least '}${found - shown} more`;
}

/** Checks all lengths. Returns the value with each list of rows cut to its first, and adds these lists to `lists`. */
function withFirstRows(
  given: z.core.$ZodType,
  value: unknown,
  path: PropertyKey[],
  found: { readonly name: string; readonly lists: Rows[] },
): unknown {
  if (typeof value !== 'object' || value === null) return value;
  const { name, lists } = found;
  const schema = unwrapped(given);
  if (schema instanceof z.ZodArray && Array.isArray(value) && isRow(schema.element)) {
    checkLength(value.length, maxLengthOf(schema), name, path);
    value.forEach((item, i) => checkLengths(item, name, [...path, i]));
    if (value.length > 1) lists.push({ path, schema: schema.element, items: value });
    return value.slice(0, 1);
  }
  if (schema instanceof z.ZodObject && !Array.isArray(value)) {
    const fields = Object.entries(value);
    checkLength(fields.length, MAX_ITEMS, name, path);
    const shape: z.core.$ZodShape = schema.shape;
    const copy: Container = { ...value };
    for (const [key, item] of fields) {
      const field = Object.hasOwn(shape, key) ? shape[key] : undefined;
      if (field !== undefined) copy[key] = withFirstRows(field, item, [...path, key], found);
    }
    return copy;
  }
  // Nothing reads the items of an ignored value.
  if (!(schema instanceof z.ZodUnknown)) checkLengths(value, name, path);
  return value;
}

const WRAPPERS = [z.ZodOptional, z.ZodExactOptional, z.ZodNullable, z.ZodDefault, z.ZodReadonly];

function unwrapped(schema: z.core.$ZodType): z.core.$ZodType {
  const isWrapper = WRAPPERS.some((wrapper) => schema instanceof wrapper);
  return isWrapper ? unwrapped((schema as z.ZodOptional).unwrap()) : schema;
}

function isRow(schema: z.core.$ZodType): schema is z.ZodType {
  return schema instanceof z.ZodObject || schema instanceof z.ZodRecord || schema instanceof z.ZodPipe;
}

function maxLengthOf({ def }: z.ZodArray): number {
  const max = def.checks?.find((check) => check instanceof z.core.$ZodCheckMaxLength)?._zod.def.maximum;
  return max === undefined || max === Infinity ? MAX_ITEMS : max;
}

/** Returns a copy of the value with more items in the list at `path`. */
function appended(value: unknown, [key, ...below]: readonly PropertyKey[], items: unknown[]): unknown {
  if (key === undefined) return (value as unknown[]).concat(items);
  const container = value as Container;
  return { ...container, [key]: appended(container[key], below, items) };
}
