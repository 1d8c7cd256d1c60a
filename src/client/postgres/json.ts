// Turns a document into JSON, and warns of values that do not survive the trip. Programs rely on their being accepted.
import { EvenkeelError } from '../../errors.ts';
import { keyText } from '../worker/keys/key-text.ts';
import type { Reports } from './reports.ts';

/** `JSON.stringify` escapes half of a surrogate pair and NUL like this. The backslashes before it must pair up. */
const UNREADABLE_ESCAPE = /(?<!\\)(?:\\\\)*\\u(?:d[89a-f]|0000)/;

interface Origin {
  readonly resource: string;
  readonly key: string;
  /** The JSON that the document was made from, if any. */
  readonly before: string;
}

export function jsonOf(document: unknown, { resource, key, before }: Origin, reports: Reports): string {
  const json = document instanceof Promise ? undefined : (JSON.stringify(document) as string | undefined);
  if (json === undefined) {
    const message = 'a document must be a JSON value, and not undefined, a function or a promise';
    throw new EvenkeelError('invalid_argument', message);
  }
  const warn = (reason: string, what: string): void =>
    reports.warn(reason, `the document of the key ${keyText(key)} of ${resource} has ${what}`, {
      resource,
      key,
    });
  // A new `Map` or `Set` shows as a further `{}`, so most documents need no search.
  if (
    !reports.hasWarned('lost_collection') &&
    countEmpty(json) > countEmpty(before) &&
    hasCollection(document)
  )
    warn('lost_collection', 'a Map or Set, which is stored as {}: use an object or an array');
  if (!reports.hasWarned('unreadable_text') && json.includes('\\u') && UNREADABLE_ESCAPE.test(json))
    warn(
      'unreadable_text',
      "a NUL or half of a surrogate pair, as after cutting an emoji in two. It is stored, but PostgreSQL's JSON operators fail on that row: use toWellFormed()",
    );
  return json;
}

function countEmpty(json: string): number {
  let count = 0;
  for (let at = json.indexOf('{}'); at >= 0; at = json.indexOf('{}', at + 2)) count++;
  return count;
}

function hasCollection(document: unknown): boolean {
  let isFound = false;
  JSON.stringify(document, (_name, value: unknown) => {
    isFound ||= value instanceof Map || value instanceof Set;
    return value;
  });
  return isFound;
}
