import * as z from 'zod';
import { checkLength, checkLengths, MAX_ITEMS } from '../platform/encoding/lengths.ts';
import { ownValue } from '../platform/encoding/own-value.ts';

/** Parsing stops after this many problems, which is more than a message shows. */
const MAX_ISSUES = 20;
/** A list or map up to this length is parsed whole, so each of its items may add a problem. */
const SHORT = 32;

type Parse = (schema: z.ZodType, value: unknown) => z.ZodSafeParseResult<unknown>;
type Container = Record<PropertyKey, unknown>;

/** A list of rows. The overall schema sees only its first row, and the others are parsed one by one. */
interface Rows {
  readonly path: readonly PropertyKey[];
  readonly schema: z.ZodType;
  readonly items: readonly unknown[];
  /** Whether no row has a list or map that is longer than `SHORT`. */
  readonly areShort: boolean;
}

/**
 * Parses untrusted input in bounded time. zod alone lists every problem of every row, which takes seconds for
 * a megabyte of `{}`. So all lengths are checked first, and rows are parsed one by one until a few have
 * failed.
 *
 * @param name What a message calls the value.
 * @param parse `safeParse` with the caller's options.
 * @throws EvenkeelError `limit_exceeded` if a list of rows exceeds the `max` of its schema, or any other list
 * or map has more than `MAX_ITEMS`
 */
export function parseBounded<T extends z.ZodType>(
  schema: T,
  value: unknown,
  name: string,
  parse: Parse,
): z.ZodSafeParseResult<z.output<T>> {
  const lists: Rows[] = [];
  const head = parse(schema, upToFault(schema, withFirstRows(schema, value, [], { name, lists }), parse));
  const issues = [...(head.error?.issues ?? [])];
  let { data } = head;
  for (const { path, schema: rowSchema, items, areShort } of lists) {
    const rest: unknown[] = [];
    for (let i = 1; i < items.length && issues.length < MAX_ISSUES; i++) {
      const row = parse(rowSchema, areShort ? items[i] : upToFault(rowSchema, items[i], parse));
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
    const areShort = value.map((item, i) => checkLengths(item, name, [...path, i])).every((n) => n <= SHORT);
    if (value.length > 1) lists.push({ path, schema: schema.element, items: value, areShort });
    return value.slice(0, 1);
  }
  if (schema instanceof z.ZodObject && !Array.isArray(value)) {
    const fields = Object.entries(value);
    checkLength(fields.length, MAX_ITEMS, name, path);
    const shape: z.core.$ZodShape = schema.shape;
    const copy: Container = { ...value };
    for (const [key, item] of fields) {
      const field = ownValue(shape, key);
      if (field !== undefined) copy[key] = withFirstRows(field, item, [...path, key], found);
    }
    return copy;
  }
  // The lengths inside an ignored value are not checked, since nothing reads its items.
  if (!(schema instanceof z.ZodUnknown)) checkLengths(value, name, path);
  return value;
}

/** Returns the value with each long list and map cut after its first wrong item. A valid value keeps all of them. */
function upToFault(given: z.core.$ZodType, value: unknown, parse: Parse): unknown {
  if (typeof value !== 'object' || value === null) return value;
  const schema = unwrapped(given);
  if (schema instanceof z.ZodPipe) return upToFault(schema.in, value, parse);
  const keptOf = (item: z.core.$ZodType, items: readonly unknown[]): number => {
    if (items.length <= SHORT) return items.length;
    const wrong = items.findIndex((each) => !parse(item as z.ZodType, upToFault(item, each, parse)).success);
    return wrong === -1 ? items.length : wrong + 1;
  };
  if (Array.isArray(value)) {
    if (!(schema instanceof z.ZodArray)) return value;
    const { element } = schema;
    return value.slice(0, keptOf(element, value)).map((item) => upToFault(element, item, parse));
  }
  const fields = Object.entries(value);
  if (schema instanceof z.ZodRecord)
    return Object.fromEntries(fields.slice(0, keptOf(schema.valueType, Object.values(value))));
  if (!(schema instanceof z.ZodObject)) return value;
  const shape: z.core.$ZodShape = schema.shape;
  return Object.fromEntries(
    fields.map(([key, item]) => {
      const field = ownValue(shape, key);
      return [key, field === undefined ? item : upToFault(field, item, parse)];
    }),
  );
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
