// Finds the key of a request. Programs store data under these keys, so a change here needs an upgrade step.
import { isUtf8 } from 'node:buffer';
import type { IncomingMessage } from 'node:http';

/** Returns `null` if the request has no key, and `undefined` if its key is not valid percent-encoding. */
export type KeyReader = (request: Pick<IncomingMessage, 'url' | 'headers'>) => string | null | undefined;

/** @param place - a pattern whose group is the key in a URL, or the name of the header that has the key */
export function keyReader(place: RegExp | string): KeyReader {
  if (typeof place === 'string') return ({ headers }) => decodeHeader(String(headers[place] ?? '')) || null;
  const pattern = new RegExp(place, 'd');
  return ({ url = '' }) => {
    try {
      return decodeURIComponent(findInUrl(pattern, url)) || null;
    } catch {
      return undefined;
    }
  };
}

/** curl and Go send a header as UTF-8. Browsers, Node.js and Python send ISO 8859-1, as which Node has read it. */
function decodeHeader(value: string): string {
  const bytes = Buffer.from(value, 'latin1');
  return isUtf8(bytes) ? bytes.toString() : value;
}

function findInUrl(pattern: RegExp, url: string): string {
  const [start, end] = pattern.exec(url)?.indices?.[1] ?? [0, 0];
  const queryAt = url.indexOf('?');
  if (queryAt === -1) return url.slice(start, end);
  return start <= queryAt
    ? url.slice(start, Math.min(end, queryAt))
    : url.slice(start, end).replaceAll('+', ' ');
}
