import { EvenkeelError } from '../../errors.ts';
import { keyProblem, MAX_DEPTH, MAX_FILE_ITEMS, tooDeep } from './file-limits.ts';
import { printParseErrorCode, visit } from './jsonc.ts';

const PROBLEMS: Partial<Record<ReturnType<typeof printParseErrorCode>, string>> = {
  PropertyNameExpected: 'expected a key in double quotes',
  ColonExpected: "expected ':'",
  CommaExpected: "expected ',' or a closing bracket",
  EndOfFileExpected: 'unexpected text after the value',
  UnexpectedEndOfString: 'the text has no closing quote',
  UnexpectedEndOfNumber: 'the number is incomplete',
  InvalidUnicode: 'bad escaped character in this text',
  InvalidEscapeCharacter: 'bad escaped character in this text',
  InvalidCharacter: 'this text has a tab or another control character',
};

/**
 * Parses JSON like `JSON.parse`, but refuses what that loses silently: a repeated key in an object, and the
 * key `__proto__`. An error has its line, and quotes no value.
 * @param name what error messages call the text
 * @throws EvenkeelError `invalid_argument` or `limit_exceeded`
 */
export function parseJsonFile(json: string, name: string): unknown {
  const written = keysInText(json);
  try {
    const value: unknown = written === null ? null : JSON.parse(json);
    // `JSON.parse` keeps only one of two equal keys, so its result then has fewer keys than the text.
    if (keysInValue(value) === written) return value;
  } catch {
    // The error of `JSON.parse` has no line, and may quote a secret.
  }
  throwFirstMistake(json, name);
  throw new EvenkeelError('invalid_argument', `${name} is not JSON`);
}

/** Counts the keys of all objects in valid JSON. Returns `null` if the text exceeds the limit of depth or of items. */
function keysInText(json: string): number | null {
  /** The commas so far in each list or object that is open. */
  const commas: number[] = [];
  let keys = 0;
  for (let at = 0; at < json.length; at++) {
    const char = json[at];
    if (char === '"') at = endOfString(json, at);
    else if (char === ':') keys++;
    else if (char === ',' && ++commas[commas.length - 1]! >= MAX_FILE_ITEMS) return null;
    else if ((char === '{' || char === '[') && commas.push(0) > MAX_DEPTH) return null;
    else if (char === '}' || char === ']') commas.pop();
  }
  return keys;
}

/** Counts the keys of all objects in a value. It leaves out `__proto__`, so that such a key shows as a lost one. */
function keysInValue(value: unknown): number {
  if (typeof value !== 'object' || value === null) return 0;
  let keys = 0;
  if (Array.isArray(value)) for (const item of value) keys += keysInValue(item);
  else
    for (const key of Object.keys(value))
      if (key !== '__proto__') keys += 1 + keysInValue((value as Record<string, unknown>)[key]);
  return keys;
}

/** Returns the offset of the closing quote, or the length of the text if there is none. */
export function endOfString(json: string, start: number): number {
  for (let at = json.indexOf('"', start + 1); at !== -1; at = json.indexOf('"', at + 1)) {
    let backslashes = 0;
    while (json[at - 1 - backslashes] === '\\') backslashes += 1;
    if (backslashes % 2 === 0) return at;
  }
  return json.length;
}

/** Reads the text token by token. That finds the line of a mistake, but is too slow for sound files. */
function throwFirstMistake(json: string, name: string): void {
  const placeOf = (line: number): string => `${name}, line ${line + 1}`;
  const open: { keys?: Set<string>; commas: number }[] = [];
  const begin = (_offset: number, _length: number, line: number): void => {
    if (open.push({ commas: 0 }) > MAX_DEPTH) throw tooDeep(placeOf(line));
  };
  const end = (): void => void open.pop();
  visit(
    json,
    {
      onObjectBegin: begin,
      onArrayBegin: begin,
      onObjectEnd: end,
      onArrayEnd: end,
      onObjectProperty(key, _offset, _length, line) {
        const keys = (open.at(-1)!.keys ??= new Set());
        if (key === '__proto__' || keys.has(key))
          throw new EvenkeelError('invalid_argument', `${placeOf(line)}: ${keyProblem(key)}`);
        keys.add(key);
      },
      onSeparator(sign, _offset, _length, line) {
        if (sign !== ',' || ++open.at(-1)!.commas < MAX_FILE_ITEMS) return;
        const problem = `a list or object has more than ${MAX_FILE_ITEMS} items`;
        throw new EvenkeelError('limit_exceeded', `${placeOf(line)}: ${problem}`);
      },
      onError(code, offset, _length, line, column) {
        const what = usualMistake(json, offset) ?? PROBLEMS[printParseErrorCode(code)] ?? 'expected a value';
        const problem =
          json.trim() === '' ? 'it is empty' : `line ${line + 1}, column ${column + 1}: ${what}`;
        throw new EvenkeelError('invalid_argument', `${name} is not JSON: ${problem}`);
      },
    },
    { disallowComments: true },
  );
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
