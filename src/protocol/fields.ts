// The kinds of field from which the requests of brokers are declared. A node reports only the first problem of a
// request, so every check here stops the parse when it fails.
import * as z from 'zod';
import { NAME_SEGMENT } from '../../placement/model/fields/names.ts';
import { hashOfKey, withoutCredentials, withoutData } from '../platform/text/credentials.ts';
import { printable } from '../platform/text/printable.ts';
import { MAX_ERROR_CHARS } from './limits.ts';

const SHARD_ID = new RegExp(
  `^(?:stream|cache):${NAME_SEGMENT}(?:/${NAME_SEGMENT}){0,2}(?:@\\d{1,9})?/(?:0|[1-9]\\d{0,8})$`,
);
const COUNT = 'must be an integer from 0 to 2^53 - 1';

export function isMap(value: unknown): value is Readonly<Record<string, unknown>> {
  return (
    typeof value === 'object' && value !== null && !Array.isArray(value) && !(value instanceof Uint8Array)
  );
}

export function isShardId(value: unknown): value is string {
  return typeof value === 'string' && SHARD_ID.test(value);
}

export function isString(value: unknown): value is string {
  return typeof value === 'string';
}

function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}

/** Returns the options of a `refine` whose failure stops the parse. */
export function rule(error: string, ...path: string[]) {
  return { error, path, abort: true };
}

export const string = z.string('must be a string');
export const boolean = z.boolean('must be true or false');
export const integer = z.custom<number>(isCount, COUNT);
/** A text for people. The node masks it too, because a worker in another language may not. */
export const remark = string.transform((text) => shown(withoutData(text)));
/** An address for people. Its host may look random, and must stay. */
export const addressRemark = string.transform((text) => shown(withoutCredentials(text)));

/** A long text is cut and not refused, since a refused heartbeat would cost the lease. */
function shown(text: string): string {
  return printable(text.slice(0, MAX_ERROR_CHARS));
}

/**
 * Makes remarks of a `key`, which may end in ` of RESOURCE`, and of the `error` about it. If a worker has sent the key
 * itself, bare or quoted, its hash replaces it in both.
 */
export function withHashedKey<T extends { readonly key?: string; readonly error?: string }>(fields: T): T {
  const { key: text = '', error } = fields;
  const [, name = '', resource = ''] = /^(.*?)( of [\w:./-]+)?$/s.exec(text) ?? [];
  const key = /^#[0-9a-f]{8}$/.test(name) ? '' : unquoted(name);
  return {
    ...fields,
    ...(text !== '' && { key: shown((key === '' ? name : hashOfKey(key)) + resource) }),
    ...(error !== undefined && { error: shown(withoutData(error, key)) }),
  };
}

function unquoted(text: string): string {
  try {
    return text.startsWith('"') ? (JSON.parse(text) as string) : text;
  } catch {
    return text;
  }
}

export function oneOf<const T extends string>(allowed: readonly T[]): z.ZodType<T> {
  return z.custom<T>((value) => allowed.includes(value as T), `must be one of ${allowed.join(', ')}`);
}

export function list<T>(item: z.ZodType<T>): z.ZodType<readonly T[]> {
  return z.array(item, 'must be a list');
}

/** A list of texts, which an error describes as a whole. */
export function texts(isValid: (item: unknown) => boolean, what: string, max = Infinity) {
  return z.custom<readonly string[]>(
    (value) => Array.isArray(value) && value.length <= max && value.every(isValid),
    `must be a list of ${max === Infinity ? '' : `at most ${max} `}${what}`,
  );
}

const map = z.custom<Readonly<Record<string, unknown>>>(isMap, 'must be a map');

/** Unlike `z.record`, this does not copy the map, and stops at the first wrong value. */
function mapOf<T>(isValid: (value: unknown) => value is T, message: string) {
  return map.check(({ value, issues }) => {
    const key = Object.keys(value).find((each) => !isValid(value[each]));
    if (key !== undefined) issues.push({ code: 'custom', input: value[key], path: [key], message });
  }) as z.ZodType<Readonly<Record<string, T>>>;
}

export const integerMap = mapOf(isCount, COUNT);
export const stringMap = mapOf(isString, 'must be a string').refine(
  (value) => !Object.hasOwn(value, '__proto__'),
  rule('must be a map without the name __proto__'),
);

/** A field that is absent from the result if it is missing or `null`. */
export function optional<T>(schema: z.ZodType<T>) {
  return schema
    .nullable()
    .transform((value) => value ?? undefined)
    .optional();
}

/** A field that has a default if it is missing or `null`. */
export function withDefault<T, const Default>(schema: z.ZodType<T>, fallback: Default) {
  return schema.nullish().transform((value): T | Default => value ?? fallback);
}

/** A text or list that is also absent from the result if it is empty. */
export function unlessEmpty<T extends { readonly length: number }>(schema: z.ZodType<T>) {
  return optional(schema.transform((value) => (value.length > 0 ? value : null)));
}

/** A boolean that is absent from the result unless it is `true`. */
export const flag = optional(boolean.transform((value) => value || null));
/** A boolean that is absent from the result unless it is `false`. */
export const offSwitch = optional(boolean.transform((value) => value && null));

type Present<T> = { readonly [Key in keyof T]: Exclude<T[Key], undefined> };

/** A map with these fields. Unknown fields are dropped, and no field of the result is `undefined`. */
export function message<Shape extends z.ZodRawShape>(
  shape: Shape,
): z.ZodType<Present<z.output<z.ZodObject<Shape>>>> {
  const object = z.object(shape) as z.ZodType as z.ZodType<Record<string, unknown>, z.output<typeof map>>;
  return map.pipe(object).transform((fields) => {
    for (const key in fields) if (fields[key] === undefined) delete fields[key];
    return fields as never;
  });
}
