import { EvenkeelError } from '../../errors.ts';
import { withoutCodeBlock } from './code-block.ts';
import { keyProblem, parseStrictJson } from './strict-json.ts';
import { positionOf } from '../text/text-position.ts';
import { MAX_DEPTH, parseYaml } from './yaml.ts';

/**
 * The limits on a JSON file. No list may be longer than the number of shards in the largest cluster. The
 * checks of each kind of file set tighter limits.
 */
const JSON_LIMITS = { maxDepth: MAX_DEPTH, maxItems: 2_000_000 };
/**
 * Matches text that is probably JSON: it begins with a bracket and a quoted key, or with a JavaScript
 * comment.
 */
const LOOKS_LIKE_JSON = /^\s*(?:\/[/*]|[[{][\s[{]*(?:["\]}/]|$))/;
/** Longer YAML is parsed in slices, so that an export of any size fits into memory. */
const MAX_WHOLE_CHARS = 2 * 1024 * 1024;
const SLICE_CHARS = 64 * 1024;

/**
 * Parses a file that has one value, as JSON or as YAML. Its text decides, unless its name ends in `.yaml` or `.yml`.
 * @param name what error messages call the file
 * @throws EvenkeelError `invalid_argument` or `limit_exceeded`, with the line
 */
export function parseDocument(pasted: string, name: string): unknown {
  const text = withoutCodeBlock(pasted);
  if (LOOKS_LIKE_JSON.test(text)) {
    try {
      return parseStrictJson(text, name, JSON_LIMITS);
    } catch (error) {
      if (!/\.ya?ml$/i.test(name)) throw error;
    }
  }
  const isLargeMap = text.length > MAX_WHOLE_CHARS && /^[a-z]\w*:/im.test(text);
  const value = isLargeMap ? parseInSlices(text, name) : parseOne(text, name);
  if (value === undefined) throw new EvenkeelError('invalid_argument', `${name} is empty`);
  return value;
}

function parseOne(text: string, name: string, linesBefore = 0): unknown {
  const [first, second] = parseYaml(text, name, linesBefore);
  if (second === undefined) return first?.value;
  throw new EvenkeelError(
    'invalid_argument',
    `${second.placeOf([])}: a second document begins, but only one is allowed`,
  );
}

/** Parses a YAML map key by key. An alias can only name an anchor in its own slice. */
function parseInSlices(text: string, name: string): Record<string, unknown> {
  const entries = new Map<string, unknown>();
  let linesBefore = 0;
  for (const section of text.split(/^(?=[a-z])/im)) {
    for (const [key, value] of parseSection(section, name, linesBefore)) {
      const problem = keyProblem(entries, key);
      if (problem !== null)
        throw new EvenkeelError('invalid_argument', `${name}:${linesBefore + 1}: ${problem}`);
      entries.set(key, value);
    }
    linesBefore += lineCount(section);
  }
  return Object.fromEntries(entries);
}

/**
 * Parses one top-level key of a YAML map. If its value is a list, the list is parsed in slices that are cut
 * between items. A dash with the indentation of the first dash always begins an item.
 */
function parseSection(section: string, name: string, linesBefore: number): [string, unknown][] {
  const [head, key = '', indent] = /^(\w+):(?:[ \t]*(?:#.*)?\r?\n)+(?=( *)- )/.exec(section) ?? [];
  if (head === undefined) return Object.entries(parseOne(section, name, linesBefore) ?? {});
  const slices: unknown[] = [];
  const others: [string, unknown][] = [];
  let lines = linesBefore;
  for (let from = head.length; from < section.length;) {
    const end = section.indexOf(`\n${indent}- `, from + SLICE_CHARS) + 1 || section.length;
    const slice = section.slice(from, end);
    const { [key]: items, ...rest } = parseOne(head + slice, name, lines) as Record<string, unknown>;
    slices.push(items);
    others.push(...Object.entries(rest));
    lines += lineCount(slice);
    from = end;
  }
  return [[key, slices.flat()], ...others];
}

function lineCount(text: string): number {
  return positionOf(text, text.length).line - 1;
}
