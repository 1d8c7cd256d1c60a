// Turns a document into JSON, and refuses one with a value that would not come back as it is.
import { EvenkeelError } from '../../errors.ts';
import { findBadValue, refusedInstance } from '../json-values.ts';
import type { Content } from './rows.ts';

/** PostgreSQL stores these in a document, but its JSON operators then fail for every query that meets the row. */
const UNREADABLE = /\0|\p{Surrogate}/u;
/** A number with up to 15 digits and a short exponent always survives as a double. */
const LONG_NUMBER = /\d[\d.]{15}|\d[eE][+-]?\d{3}/;
const STRING_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;
const NO_NUMBERS: Rounded = new Map();

/** The stored spelling of each number that `JSON.parse` has rounded. It is `null` if different stored numbers have become that one. */
type Rounded = ReadonlyMap<number, string | null>;

/** @param stored - what the document was made from, if anything. Its numbers keep their digits. */
export function jsonOf(
  document: unknown,
  stored: Content | null,
  about: { resource: string; key: string },
): Pick<Content, 'json' | 'isExact'> {
  const before = stored?.json ?? '';
  const rounded = stored?.isExact === true || !LONG_NUMBER.test(before) ? NO_NUMBERS : roundedIn(before);
  const number = (value: number): string | null =>
    rounded.get(value) === null
      ? 'a stored number that JavaScript cannot tell from another: store it as a string'
      : null;
  const check = (text: (text: string) => string | null): void => {
    const bad = findBadValue(document, { instance: refusedInstance, text, number, takesUndefined: false });
    if (bad === null) return;
    const message = `a document must be a JSON value, but ${bad.path} is ${bad.what}`;
    throw new EvenkeelError('invalid_argument', message, { reason: 'bad_value', path: bad.path, ...about });
  };
  check(() => null);
  const json = JSON.stringify(document);
  // Checking the texts costs much, so it is done only if the JSON has an escape.
  if (json.includes('\\u')) check((text) => judgeText(text, before));
  if (rounded.size === 0) return { json, isExact: true };
  return { json: json.replace(STRING_OR_NUMBER, (token) => rounded.get(Number(token)) ?? token) };
}

/** @param before The JSON that the document was made from. Text that it already has is kept. */
function judgeText(text: string, before: string): string | null {
  return UNREADABLE.test(text) && !before.includes(JSON.stringify(text))
    ? "text with a NUL or half of a surrogate pair, on which PostgreSQL's JSON operators fail"
    : null;
}

function roundedIn(json: string): Rounded {
  const spellings = new Map<number, string>();
  const rounded = new Map<number, string | null>();
  for (const [token] of json.matchAll(STRING_OR_NUMBER)) {
    if (token.startsWith('"')) continue;
    const [value, digits] = [Number(token), digitsOf(token)];
    const first = spellings.getOrInsert(value, token);
    // A number that has become 0 could not be told from the zeros that an edit writes.
    if (digitsOf(first) !== digits || (value === 0 && digits !== '')) rounded.set(value, null);
    else if (digits !== digitsOf(String(value)) && !rounded.has(value)) rounded.set(value, token);
  }
  return rounded;
}

/** Returns the significant digits, which are the same for all spellings of a number. */
function digitsOf(number: string): string {
  return /[1-9](?:\d*[1-9])?/.exec(number.replace(/[eE].*|\./g, ''))?.[0] ?? '';
}
