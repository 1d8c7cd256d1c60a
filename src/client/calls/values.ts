// Turns messages and answers into JSON and back, and refuses those that would not arrive with all their values.
import { isBoxedPrimitive } from 'node:util/types';
import { EvenkeelError } from '../../errors.ts';
import { describeThrown, isError } from '../../platform/thrown.ts';
import { findBadValue, isPlain, refusedInstance, type JsonRules } from '../json-values.ts';
import { CALL_LIMITS } from './options.ts';

const RULES: JsonRules = {
  instance: (object) => (hidesContent(object) ? refusedInstance(object) : null),
  takesUndefined: true,
};

/**
 * Returns a message or an answer as JSON, and `undefined` as the empty text.
 *
 * @param what Begins the message of an error.
 * @param moreBytes What counts against the limit besides the value.
 * @throws {EvenkeelError} `invalid_argument` or `limit_exceeded`
 */
export function encodeValue(value: unknown, what: string, moreBytes = 0): string {
  const json = stringify(value, what);
  const bytes = Buffer.byteLength(json) + moreBytes;
  if (bytes <= CALL_LIMITS.bytes) return json;
  throw new EvenkeelError('limit_exceeded', `${what} has ${bytes} bytes, and may have ${CALL_LIMITS.bytes}`);
}

export function decodeValue(json: string): unknown {
  return json === '' ? undefined : JSON.parse(json);
}

/**
 * Returns a value without the parts that a call would refuse. Each of those becomes `undefined`. An instance with such a part goes
 * whole, since it may be a socket or a request, whose insides are not meant for the caller.
 */
export function withoutBadFields(value: unknown, seen = new Set<unknown>()): unknown {
  if (findBadValue(value, RULES) === null) return value;
  if (typeof value !== 'object' || value === null || seen.has(value)) return undefined;
  seen.add(value);
  if (Array.isArray(value)) return value.map((item) => withoutBadFields(item, seen));
  if (!isPlain(value)) return undefined;
  return Object.fromEntries(
    Object.entries(value).map(([name, field]) => [name, withoutBadFields(field, seen)]),
  );
}

function stringify(value: unknown, what: string): string {
  const refuse = (why: string, more = {}): EvenkeelError =>
    new EvenkeelError('invalid_argument', `${what} is not a JSON value: ${why}`, {
      reason: 'bad_value',
      ...more,
    });
  let bad: ReturnType<typeof findBadValue>;
  try {
    bad = findBadValue(value, RULES);
    if (bad === null) return JSON.stringify(value) ?? '';
  } catch (thrown) {
    throw refuse(describeThrown(thrown));
  }
  throw refuse(`${bad.path} is ${bad.what}`, { path: bad.path });
}

/** Whether an instance has content that its fields do not show, as a `Set` or a class with only private fields has. */
function hidesContent(object: object): boolean {
  if (isBoxedPrimitive(object)) return findBadValue(object.valueOf(), RULES) !== null;
  const isBuiltIn = Object.prototype.toString.call(object) !== '[object Object]';
  const isIterable = Symbol.iterator in object;
  if (Object.keys(object).length > 0) return isBuiltIn && (isIterable || isError(object));
  return isBuiltIn || isIterable || hasMembers(Object.getPrototypeOf(object) as object);
}

/** Whether a class has methods or getters. The last prototype is that of every object, and does not count. */
function hasMembers(prototype: object): boolean {
  const parent = Object.getPrototypeOf(prototype) as object | null;
  if (parent === null) return false;
  return Reflect.ownKeys(prototype).some((name) => name !== 'constructor') || hasMembers(parent);
}
