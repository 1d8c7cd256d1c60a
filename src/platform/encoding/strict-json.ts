import { EvenkeelError } from '../../errors.ts';
import { positionOf } from '../text/text-position.ts';

const BYTE_ORDER_MARK = '\uFEFF';

/** Limits that are checked before any value is built. */
export interface JsonLimits {
  /** How deeply lists and objects may be nested. */
  readonly maxDepth: number;
  /** The items of one list, or the keys of one object. */
  readonly maxItems: number;
}

const NO_LIMITS: JsonLimits = { maxDepth: Infinity, maxItems: Infinity };

/**
 * Parses JSON like `JSON.parse`, but refuses what that loses silently: a repeated key in an object, and the
 * key `__proto__`. Skips a byte order mark. An error has its line, and quotes no value.
 * @param name what error messages call the text
 * @throws EvenkeelError `invalid_argument` or `limit_exceeded`
 */
export function parseStrictJson(text: string, name: string, limits: JsonLimits = NO_LIMITS): unknown {
  const json = text.startsWith(BYTE_ORDER_MARK) ? text.slice(1) : text;
  const badKey = scan(json, name, limits);
  let value: unknown;
  try {
    value = JSON.parse(json);
  } catch (error) {
    throw new EvenkeelError('invalid_argument', `${name} is not JSON: ${syntaxProblem(json, String(error))}`);
  }
  if (badKey !== null) throw new EvenkeelError('invalid_argument', badKey);
  return value;
}

/** A list or object whose end is still to come. */
interface Open {
  /** The keys seen so far in an object, or `null` for a list. */
  readonly keys: Set<string> | null;
  items: number;
}

/**
 * Scans the text, and throws if it exceeds a limit. Returns a message about the first repeated or forbidden
 * key, or `null`. That message is only meaningful if the text turns out to be valid JSON.
 */
function scan(json: string, name: string, { maxDepth, maxItems }: JsonLimits): string | null {
  const placed = (at: number, problem: string): string =>
    `${name}, line ${positionOf(json, at).line}: ${problem}`;
  const open: Open[] = [];
  let inner: Open | undefined;
  let isKeyNext = false;
  let badKey: string | null = null;
  for (let at = 0; at < json.length; at += 1) {
    const char = json[at];
    if (char === '"') {
      const end = endOfString(json, at);
      if (isKeyNext && inner?.keys && badKey === null) {
        const problem = addKey(inner.keys, json.slice(at + 1, end));
        if (problem !== null) badKey = placed(at, problem);
      }
      isKeyNext = false;
      at = end;
    } else if (char === ',' && inner !== undefined) {
      isKeyNext = true;
      inner.items += 1;
      if (inner.items > maxItems)
        throw new EvenkeelError(
          'limit_exceeded',
          placed(at, `a list or object has more than ${maxItems} items`),
        );
    } else if (char === '{' || char === '[') {
      isKeyNext = true;
      inner = { keys: char === '{' ? new Set() : null, items: 1 };
      if (open.push(inner) > maxDepth)
        throw new EvenkeelError('limit_exceeded', placed(at, `values are nested more than ${maxDepth} deep`));
    } else if (char === '}' || char === ']') {
      open.pop();
      inner = open.at(-1);
    }
  }
  return badKey;
}

/** Returns the offset of the closing quote, or the length of the text if there is none. */
function endOfString(json: string, start: number): number {
  for (let at = json.indexOf('"', start + 1); at !== -1; at = json.indexOf('"', at + 1)) {
    let backslashes = 0;
    while (json[at - 1 - backslashes] === '\\') backslashes += 1;
    if (backslashes % 2 === 0) return at;
  }
  return json.length;
}

function addKey(keys: Set<string>, written: string): string | null {
  let key = written;
  try {
    if (written.includes('\\')) key = JSON.parse(`"${written}"`) as string;
  } catch {
    return 'a key is not valid';
  }
  const problem = keyProblem(keys, key);
  keys.add(key);
  return problem;
}

/** Returns why an object that has these keys cannot get one more, or null. */
export function keyProblem(keys: Pick<ReadonlySet<string>, 'has'>, key: string): string | null {
  const problem =
    key === '__proto__' ? 'which is not allowed' : keys.has(key) ? 'twice: leave one out' : null;
  return problem === null ? null : `an object has the key ${JSON.stringify(key.slice(0, 80))} ${problem}`;
}

/** Skips strings, numbers and literals. Captures a character that no token has, or a sign where a value must be. */
const STRAY =
  /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*|true|false|null|([^ \t\r\n{}[\],:]|[\]},:](?<=(?:^|[,:])\s*.)|[},:](?<=\[\s*.))/g;

/** Rewords an error of `JSON.parse`, which has an offset at best, and may quote a secret. */
function syntaxProblem(json: string, error: string): string {
  if (json.trim() === '') return 'it is empty';
  const [, what, position] = /^SyntaxError: ([^"]*?)(?: in JSON)? at position (\d+)/.exec(error) ?? [];
  const at = position === undefined ? firstStray(json) : Number(position);
  const { line, column } = positionOf(json, at);
  return `line ${line}, column ${column}: ${usualMistake(json, at) ?? what?.replace(/^./, (first) => first.toLowerCase()) ?? 'expected a value'}`;
}

function firstStray(json: string): number {
  for (const match of json.matchAll(STRAY)) if (match[1] !== undefined) return match.index;
  return json.length;
}

function usualMistake(json: string, at: number): string | null {
  const char = json[at];
  if (char === undefined) return 'it ends too early';
  if ('}]'.includes(char) && json.slice(0, at).trimEnd().endsWith(','))
    return `remove the comma before "${char}"`;
  if (char === '\u00A0') return 'replace the no-break space (U+00A0) with a space';
  if ('/#'.includes(char)) return 'JSON has no comments';
  return `'‘’“”„`.includes(char) ? 'write text in straight double quotes' : null;
}
