// Turns messages and answers into JSON and back, and refuses those that would not arrive with all their values.
import { isBoxedPrimitive } from 'node:util/types';
import { EvenkeelError } from '../../errors.ts';
import { describeThrown, isError } from '../../platform/thrown.ts';
import { findBadValue, refusedInstance, type JsonRules } from '../json-values.ts';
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

/** Returns an object without the fields that a call would refuse. Another value that it would refuse becomes `undefined`. */
export function withoutBadFields(value: unknown): unknown {
  if (findBadValue(value, RULES) === null) return value;
  if (Object.prototype.toString.call(value) !== '[object Object]') return undefined;
  const fields = Object.entries(value as object);
  return Object.fromEntries(fields.filter(([, field]) => findBadValue(field, RULES) === null));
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
  return isBuiltIn || isIterable || hasGetter(Object.getPrototypeOf(object) as object);
}

/** The last prototype does not count, since it has the getter `__proto__`. */
function hasGetter(prototype: object): boolean {
  const parent = Object.getPrototypeOf(prototype) as object | null;
  if (parent === null) return false;
  return (
    Object.values(Object.getOwnPropertyDescriptors(prototype)).some((field) => 'get' in field) ||
    hasGetter(parent)
  );
}
