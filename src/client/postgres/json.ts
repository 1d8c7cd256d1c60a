// Turns a document into JSON, and refuses one with a value that would not come back as it is.
import { EvenkeelError } from '../../errors.ts';
import type { Content } from './rows.ts';

/** PostgreSQL stores these in a document, but its JSON operators then fail for every query that meets the row. */
const UNREADABLE = /\0|\p{Surrogate}/u;
/** A number with up to 15 digits and a short exponent always survives as a double. */
const LONG_NUMBER = /\d[\d.]{15}|\d[eE][+-]?\d{3}/;
const STRING_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;
const NO_NUMBERS: Rounded = new Map();

/** The stored spelling of each number that `JSON.parse` has rounded. It is `null` if different stored numbers have become that one. */
type Rounded = ReadonlyMap<number, string | null>;

/** What is wrong with a value. The path is completed on the way out, so that a sound document needs none. */
interface Problem {
  readonly what: string;
  readonly path: (string | number)[];
}

interface Search {
  /** The JSON that the document was made from. Text that it already has is kept. */
  readonly before: string;
  readonly rounded: Rounded;
  /** Whether texts are checked too. That costs much, so it is done only if the JSON has an escape. */
  readonly readsTexts: boolean;
  readonly parents: object[];
}

/** @param stored - what the document was made from, if anything. Its numbers keep their digits. */
export function jsonOf(
  document: unknown,
  stored: Content | null,
  about: { resource: string; key: string },
): Pick<Content, 'json' | 'isExact'> {
  const before = stored?.json ?? '';
  const rounded = stored?.isExact === true || !LONG_NUMBER.test(before) ? NO_NUMBERS : roundedIn(before);
  const check = (readsTexts: boolean): void => {
    const problem = findProblem(document, '', { before, rounded, readsTexts, parents: [] });
    if (problem === null) return;
    const path = `$${problem.path.map(stepText).join('')}`;
    const message = `a document must be a JSON value, but ${path} is ${problem.what}`;
    throw new EvenkeelError('invalid_argument', message, { reason: 'bad_value', path, ...about });
  };
  check(false);
  const json = JSON.stringify(document);
  if (json.includes('\\u')) check(true);
  if (rounded.size === 0) return { json, isExact: true };
  return { json: json.replace(STRING_OR_NUMBER, (token) => rounded.get(Number(token)) ?? token) };
}

function findProblem(given: unknown, name: string | number, search: Search): Problem | null {
  const value = hasToJson(given) ? given.toJSON(String(name)) : given;
  if (value === null) return given instanceof Date ? found('an invalid Date') : null;
  if (typeof value === 'object') {
    const { parents } = search;
    if (parents.includes(given as object)) return found('an object that contains itself');
    parents.push(given as object);
    const problem = Array.isArray(value) ? findInArray(value, search) : findInObject(value, search);
    parents.pop();
    return problem;
  }
  if (typeof value === 'string') return findInText(value, search);
  if (typeof value === 'boolean') return null;
  if (typeof value === 'bigint') return found('a BigInt');
  if (typeof value !== 'number') return found(value === undefined ? 'undefined' : `a ${typeof value}`);
  if (search.rounded.get(value) === null)
    return found('a stored number that JavaScript cannot tell from another: store it as a string');
  return Number.isFinite(value) ? null : found(String(value));
}

function findInArray(items: readonly unknown[], search: Search): Problem | null {
  for (let at = 0; at < items.length; at++) {
    const problem = findProblem(items[at], at, search);
    if (problem !== null) return below(at, problem);
  }
  return Object.values(items).length > items.length ? found('an array with named properties') : null;
}

function findInObject(object: object, search: Search): Problem | null {
  const prototype = Object.getPrototypeOf(object) as object | null;
  // Another realm, such as that of a test runner, has an `Object.prototype` of its own.
  if (prototype !== Object.prototype && prototype !== null && Object.getPrototypeOf(prototype) !== null)
    return found(
      `an instance of ${object.constructor.name}: use a plain object or an array, or give it toJSON`,
    );
  for (const name of Object.keys(object)) {
    const value = (object as Record<string, unknown>)[name];
    // A property that is left out is still `undefined` when it is read.
    const problem =
      value === undefined ? null : (findInText(name, search) ?? findProblem(value, name, search));
    if (problem !== null) return below(name, problem);
  }
  return null;
}

function findInText(text: string, { readsTexts, before }: Search): Problem | null {
  return readsTexts && UNREADABLE.test(text) && !before.includes(JSON.stringify(text))
    ? found("text with a NUL or half of a surrogate pair, on which PostgreSQL's JSON operators fail")
    : null;
}

function hasToJson(value: unknown): value is { toJSON(name: string): unknown } {
  const mayHave = (typeof value === 'object' && value !== null) || typeof value === 'bigint';
  return mayHave && typeof (value as { toJSON?: unknown }).toJSON === 'function';
}

function roundedIn(json: string): Rounded {
  const spellings = new Map<number, string>();
  const rounded = new Map<number, string | null>();
  for (const [token] of json.matchAll(STRING_OR_NUMBER)) {
    if (token.startsWith('"')) continue;
    const [value, digits] = [Number(token), digitsOf(token)];
    const first = spellings.get(value) ?? token;
    spellings.set(value, first);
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

function found(what: string): Problem {
  return { what, path: [] };
}

function below(step: string | number, { what, path }: Problem): Problem {
  return { what, path: [step, ...path] };
}

function stepText(step: string | number): string {
  return typeof step === 'string' && /^[a-z_]\w*$/i.test(step) ? `.${step}` : `[${JSON.stringify(step)}]`;
}
