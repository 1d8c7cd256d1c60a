/** The parts of a JSON text that matter here: strings, numbers, brackets and commas. */
const TOKENS = /"(?:[^"\\]|\\.)*"|-?\d[\d.eE+-]*|[{}[\],]/g;

/**
 * Returns the numeric ids of a JSON-RPC message as they were written, by the place of their request. A client may draw
 * ids of 64 bits, and `JSON.parse` rounds those.
 * @param text valid JSON
 */
export function writtenIds(text: string, isBatch: boolean): Map<number, string> {
  const ids = new Map<number, string>();
  const requestDepth = isBatch ? 2 : 1;
  let depth = 0;
  let place = 0;
  let previous = '';
  for (const [token] of text.matchAll(TOKENS)) {
    if (token === '{' || token === '[') depth += 1;
    else if (token === '}' || token === ']') depth -= 1;
    else if (token === ',') place += Number(depth < requestDepth);
    else if (depth === requestDepth && !token.startsWith('"') && isIdKey(previous)) ids.set(place, token);
    previous = token;
  }
  return ids;
}

function isIdKey(token: string): boolean {
  return token.startsWith('"') && JSON.parse(token) === 'id';
}
