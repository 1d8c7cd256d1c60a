// The module is imported as a whole, because many bundlers put a banner first that declares `createRequire`
// too.
import * as modules from 'node:module';
import type * as Yaml from 'yaml';
import { EvenkeelError } from '../../errors.ts';
import { messageOf } from '../thrown.ts';
import { keyProblem } from './strict-json.ts';

/** How deep lists and maps may be nested in a file. */
export const MAX_DEPTH = 64;
/** The parser needs a hundred times the memory of its text, so these limit what it gets at once. */
export const MAX_YAML_BYTES = 8 * 1024 * 1024;
const MAX_TOKENS = 1_500_000;
const MAX_ITEMS = 100_000;
/**
 * The most aliases in a file, which is enough for one in each resource of an `apply`. The limit is needed
 * because nested aliases multiply.
 */
const MAX_ALIASES = 10_000;

/** Loads the `yaml` package at its first use, which most commands and every node never reach. */
export function yamlPackage(): typeof Yaml {
  const require = modules.createRequire(import.meta.url);
  return require('yaml') as typeof Yaml;
}

export interface YamlDocument {
  readonly value: unknown;
  /** Returns `file:line` of the key or item at the end of a path, or else of the nearest one above it. */
  readonly placeOf: (path: readonly PropertyKey[]) => string;
}

/**
 * Parses YAML 1.2 with merge keys. Keys stay as they are typed, also `1.10` and `007`.
 *
 * @param name what error messages call the file
 * @param linesBefore the lines of the file that come before this text
 * @returns the documents that are not empty
 * @throws EvenkeelError `invalid_argument` or `limit_exceeded`
 */
export function parseYaml(text: string, name: string, linesBefore = 0): YamlDocument[] {
  const { Composer, LineCounter } = yamlPackage();
  const lines = new LineCounter();
  lines.addNewLine(0);
  const placeAt = (offset = 0): string => `${name}:${linesBefore + lines.linePos(offset).line}`;
  // The package's own check for repeated keys takes quadratic time.
  const composer = new Composer({ merge: true, stringKeys: true, uniqueKeys: false, logLevel: 'error' });
  const source = text.replace(/^\uFEFF/, '').replace(/\r\n?/g, '\n');
  const documents: YamlDocument[] = [];
  // Stack traces are turned off while parsing. The package creates an Error for every mistake, and for a
  // megabyte of commas their stacks would take gigabytes.
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = 0;
  try {
    for (const document of composer.compose(limitedTokens(source, lines, placeAt), true)) {
      const value = convertDocument(document, source, placeAt);
      if (value !== null) documents.push({ value, placeOf: (path) => placeAt(findOffset(document, path)) });
    }
  } finally {
    Error.stackTraceLimit = stackTraceLimit;
  }
  return documents;
}

type PlaceAt = (offset?: number) => string;

function* limitedTokens(
  source: string,
  lines: Yaml.LineCounter,
  placeAt: PlaceAt,
): Generator<Yaml.CST.Token> {
  const { CST, Lexer, Parser } = yamlPackage();
  const parser = new Parser(lines.addNewLine);
  const over = (problem: string): Error =>
    new EvenkeelError('limit_exceeded', `${placeAt(parser.offset)}: ${problem}`);
  const tooLarge = `too much YAML: at most 8 MiB and ${MAX_TOKENS} words and signs are allowed`;
  if (source.length > MAX_YAML_BYTES) throw over(tooLarge);
  let count = 0;
  for (const lexeme of new Lexer().lex(source)) {
    for (const token of parser.next(lexeme)) {
      yield token;
      if (token.type === 'error') return;
    }
    count += 1;
    if (count > MAX_TOKENS) throw over(tooLarge);
    if (parser.stack.length > MAX_DEPTH) throw over(`values are nested more than ${MAX_DEPTH} deep`);
    const inner = parser.stack.at(-1);
    if (CST.isCollection(inner) && inner.items.length > MAX_ITEMS)
      throw over(`a list or map has more than ${MAX_ITEMS} items`);
  }
  yield* parser.end();
}

function convertDocument(document: Yaml.Document, text: string, placeAt: PlaceAt): unknown {
  const { isScalar, visit } = yamlPackage();
  const invalid = (offset: number | undefined, problem: string): Error =>
    new EvenkeelError('invalid_argument', `${placeAt(offset)}: not valid YAML: ${problem}`);
  const problem = document.errors[0] ?? document.warnings[0];
  if (problem !== undefined) throw invalid(problem.pos[0], problemText(problem, text));
  const anchors = new Set<string | undefined>();
  visit(document, {
    Alias(_key, { source, range }) {
      if (!anchors.has(source)) throw invalid(range?.[0], `no anchor &${source} comes before this alias`);
    },
    Value: (_key, { anchor }) => void anchors.add(anchor),
    Map(_key, { anchor, items }) {
      anchors.add(anchor);
      const keys = new Set<string>();
      for (const { key } of items) {
        if (!isScalar(key) || key.source === '<<') continue;
        const wrong = keyProblem(keys, String(key.value));
        if (wrong !== null) throw invalid(key.range?.[0], wrong);
        keys.add(String(key.value));
      }
    },
  });
  try {
    return document.toJS({ maxAliasCount: MAX_ALIASES });
  } catch (error) {
    throw invalid(document.contents?.range?.[0], messageOf(error));
  }
}

function problemText({ code, message, pos }: Yaml.YAMLError, text: string): string {
  if (code === 'NON_STRING_KEY') return 'a key must be text, not a list, map or {{ template }}';
  // Text that was copied from a web page often has no-break spaces, and nobody can see them.
  const hasNoBreakSpace = text.slice(pos[0], pos[1] + 1).includes('\u00A0');
  return hasNoBreakSpace ? `${message}; replace the no-break space (U+00A0) with a space` : message;
}

function findOffset(document: Yaml.Document, path: readonly PropertyKey[]): number | undefined {
  const { isMap, isNode, isScalar, isSeq } = yamlPackage();
  const last = path.at(-1);
  if (last === undefined) return document.contents?.range?.[0];
  const above = path.slice(0, -1);
  const parent = document.getIn(above, true);
  const node = isMap(parent)
    ? parent.items.find(({ key }) => isScalar(key) && key.value === last)?.key
    : isSeq(parent) && parent.get(last, true);
  return isNode(node) ? node.range?.[0] : findOffset(document, above);
}
