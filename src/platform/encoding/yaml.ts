import * as yaml from 'js-yaml';
import { EvenkeelError } from '../../errors.ts';
import { refuseCodeBlock } from './code-block.ts';
import { keyProblem, MAX_DEPTH, MAX_FILE_ITEMS, tooDeep } from './file-limits.ts';

/**
 * The most values that the aliases of a file may stand for, which is a hundred for each resource of an `apply`.
 * The limit is needed because nested aliases multiply.
 */
const MAX_ALIASED_VALUES = 1_000_000;

/** YAML 1.2 with merge keys. The package's default schema would also turn some texts into dates. */
const SCHEMA = yaml.CORE_SCHEMA.extend({
  implicit: [new yaml.Type('tag:yaml.org,2002:merge', { kind: 'scalar', resolve: (text) => text === '<<' })],
});
/** The package's limit on merges would refuse a long list of resources. Merges count as aliases instead. */
const OPTIONS = { schema: SCHEMA, maxDepth: Infinity, maxTotalMergeKeys: -1 };

export interface YamlDocument {
  readonly value: unknown;
  /** Returns `file:line` of the key or item at the end of a path, or else of the nearest one above it. */
  readonly placeOf: (path: readonly PropertyKey[]) => string;
}

/** The line of each key or item, for each map and list. */
type Lines = Map<unknown, ReadonlyMap<PropertyKey, number>>;

/**
 * Parses YAML with any number of documents. Keys stay as they are typed, also `1.10` and `007`.
 *
 * @param name what error messages call the file
 * @returns the documents that are not empty
 * @throws EvenkeelError `invalid_argument` or `limit_exceeded`, with the line
 */
export function parseYaml(text: string, name: string): YamlDocument[] {
  const lines: Lines = new Map();
  return load(text, name, lines).map((root) => ({
    value: root.value,
    placeOf(path) {
      let { value, line } = root;
      for (const step of path) {
        line = lines.get(value)?.get(step) ?? line;
        value = (value as Record<PropertyKey, unknown> | null | undefined)?.[step];
      }
      return `${name}:${line}`;
    },
  }));
}

/** Like `parseYaml`, for a file with one document. It keeps no lines, so that the largest export fits into memory. */
export function parseYamlValue(text: string, name: string): unknown {
  const [first, second] = load(text, name, null);
  if (first === undefined) throw new EvenkeelError('invalid_argument', `${name} is empty`);
  if (second === undefined) return first.value;
  const message = `${name}:${second.line}: a second document begins, but only one is allowed`;
  throw new EvenkeelError('invalid_argument', message);
}

function load(text: string, name: string, lines: Lines | null): Node[] {
  refuseCodeBlock(text, name);
  const listener = new Listener(name, lines);
  try {
    yaml.loadAll(text, null, {
      ...OPTIONS,
      listener: (event, state) => (event === 'open' ? listener.open(state) : listener.close(state as State)),
    });
  } catch (error) {
    throw error instanceof yaml.YAMLException ? listener.explain(error) : error;
  }
  return listener.documents.filter(({ value }) => value !== null);
}

type State = yaml.State & { readonly anchor: string | null; readonly tag: string | null };

/** A key, value or item. */
interface Node {
  readonly line: number;
  readonly offset: number;
  readonly children: Node[];
  value: unknown;
  isKey: boolean;
  /** How many values the node has, with those that its aliases stand for. */
  size: number;
}

const COLON = /[ \t]*:/y;

/** Follows the parser from node to node. It enforces the limits, and records the lines. */
class Listener {
  readonly documents: Node[] = [];
  readonly #name: string;
  readonly #lines: Lines | null;
  readonly #open: Node[] = [];
  readonly #anchoredSizes = new Map<unknown, number>();
  #aliasedValues = 0;

  constructor(name: string, lines: Lines | null) {
    this.#name = name;
    this.#lines = lines;
  }

  open({ line, position }: yaml.State): void {
    const node = { line: line + 1, offset: position, children: [], value: null, isKey: false, size: 1 };
    // Below the deepest list come its items, and the parser first tries to read each item as a key.
    if (this.#open.push(node) > MAX_DEPTH + 2) throw tooDeep(this.#placeOf(node));
  }

  close(state: State): void {
    const node = this.#open.pop()!;
    COLON.lastIndex = state.position;
    node.isKey = COLON.test(state.input);
    if (node.isKey && state.kind === 'scalar' && typeof state.result !== 'string')
      state.result = state.input.slice(node.offset, state.position).trim();
    node.value = state.result;
    if (typeof node.value === 'object' && node.value !== null) this.#closeCollection(node, node.value, state);
    node.children.length = 0;
    const parent = this.#open.at(-1);
    if (parent === undefined) return void this.documents.push(node);
    parent.size += node.size;
    if (parent.children.push(node) > MAX_FILE_ITEMS)
      throw this.#overLimit(node, `a list or map has more than ${MAX_FILE_ITEMS} items`);
  }

  #closeCollection(node: Node, value: object, { kind, tag, anchor }: State): void {
    const { children } = node;
    // The parser turns a map that is used as a key into this text.
    if (node.isKey || Object.hasOwn(value, '[object Object]'))
      throw this.#invalid(node, 'a key must be text, not a list, map or {{ template }}');
    if (Object.hasOwn(value, '__proto__'))
      throw this.#invalid(children.find((key) => key.value === '__proto__') ?? node, keyProblem('__proto__'));
    const isAlias = kind === null && tag === null && children.length === 0;
    if (isAlias) {
      // An alias inside its own anchor has no end.
      node.size = this.#anchoredSizes.get(value) ?? Infinity;
      this.#aliasedValues += node.size;
      if (this.#aliasedValues > MAX_ALIASED_VALUES)
        throw this.#overLimit(node, `the aliases stand for more than ${MAX_ALIASED_VALUES} values`);
    }
    if (anchor !== null) this.#anchoredSizes.set(value, node.size);
    if (this.#lines?.has(value) === false) this.#lines.set(value, linesIn(value, children));
  }

  explain({ reason, mark }: yaml.YAMLException): EvenkeelError {
    const key = this.#open.at(-1)?.children.findLast(({ isKey }) => isKey);
    if (reason === 'duplicated mapping key' && key) return this.#invalid(key, keyProblem(String(key.value)));
    // Text that was copied from a web page often has no-break spaces, and nobody can see them.
    const hint = mark.snippet.includes('\u00A0') ? '; replace the no-break space (U+00A0) with a space' : '';
    return this.#invalid({ line: mark.line + 1 }, reason + hint);
  }

  #placeOf({ line }: Pick<Node, 'line'>): string {
    return `${this.#name}:${line}`;
  }

  #invalid(node: Pick<Node, 'line'>, problem: string): EvenkeelError {
    return new EvenkeelError('invalid_argument', `${this.#placeOf(node)}: not valid YAML: ${problem}`);
  }

  #overLimit(node: Node, problem: string): EvenkeelError {
    return new EvenkeelError('limit_exceeded', `${this.#placeOf(node)}: ${problem}`);
  }
}

function linesIn(collection: object, children: readonly Node[]): Map<PropertyKey, number> {
  if (!Array.isArray(collection))
    return new Map(children.filter(({ isKey }) => isKey).map(({ value, line }) => [String(value), line]));
  // The parser does not report an empty item, so the lines of such a list are unknown.
  return new Map(children.length === collection.length ? children.map(({ line }, i) => [i, line]) : []);
}
