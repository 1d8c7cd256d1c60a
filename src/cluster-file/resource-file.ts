import type { Document, LineCounter } from 'yaml';
import * as z from 'zod';
import { newResourceFields, resourceKey, type Resource } from '../../placement/index.ts';
import { MAX_RESOURCE_CHANGES, resourceProblem } from '../command/index.ts';
import { EvenkeelError } from '../errors.ts';
import { issueText, place } from './parse.ts';
import { FILE_VALUES } from './schema.ts';
import { inputSchemas } from './table-schema.ts';

const text = z.string({
  error: ({ input }) => (input === undefined ? undefined : 'must be text: put it in quotes'),
});
const VALUES = { ...FILE_VALUES, id: text, resourceName: text, map: z.record(z.string(), text) };

const fileSchema = z.strictObject(
  {
    version: z.literal(1).optional(),
    resources: z.array(z.strictObject(inputSchemas(newResourceFields, VALUES))),
  },
  'write `resources:` and below it a list of resources',
);

/** A resource of a file, and where it begins, as in `resources.yaml:12`. */
export interface ListedResource {
  readonly resource: Resource;
  readonly at: string;
}

/**
 * Reads the file of `evenkeel apply` (docs/resources.md): JSON, or YAML with any number of documents.
 *
 * @param name how error messages call the file
 * @throws EvenkeelError `invalid_argument` or `limit_exceeded`, with the line of the first problem
 */
export async function parseResourceFile(source: string, name: string): Promise<ListedResource[]> {
  if (/[\0\uFFFD]/.test(source)) throw invalid(name, 'the file is not UTF-8: save it in that encoding');
  const yaml = await import('yaml');
  const lineCounter = new yaml.LineCounter();
  const documents = yaml.parseAllDocuments(source.replace(/^\uFEFF/, '').replace(/\r\n?/g, '\n'), {
    lineCounter,
    merge: true,
    prettyErrors: false,
    logLevel: 'error',
  });
  const lists = documents.map((document) => resourcesIn(document, new Places(name, document, lineCounter)));
  // With `--prune`, the empty output of a program that failed would delete everything.
  if (lists.every((list) => list === null))
    throw invalid(name, 'the file is empty; for no resources, write `resources: []`');
  return lists.flatMap((list) => list ?? []);
}

/** Throws `invalid_argument` if a resource is listed twice, in one file or in two. */
export function checkListedOnce(listed: readonly ListedResource[]): void {
  const seen = new Map<string, string>();
  for (const { resource, at } of listed) {
    const key = resourceKey(resource);
    const first = seen.get(key);
    if (first !== undefined) throw invalid(at, `${key} is also listed at ${first}: leave one of them out`);
    seen.set(key, at);
  }
}

/** Returns `null` for an empty document. */
function resourcesIn(document: Document, places: Places): ListedResource[] | null {
  const value = valueOf(document, places);
  if (value === null) return null;
  const { data, error } = fileSchema.safeParse(value, { reportInput: true });
  // A misspelled key also makes the right one missing.
  const issue = error?.issues.find(({ code }) => code === 'unrecognized_keys') ?? error?.issues[0];
  if (issue !== undefined) {
    const path = [...issue.path, ...(issue.code === 'unrecognized_keys' ? issue.keys.slice(0, 1) : [])];
    throw invalid(places.of(path), place(issue.path) + issueText(issue));
  }
  return (data?.resources ?? []).map((resource, i) => {
    const at = places.of(['resources', i]);
    const problem = resourceProblem(resource);
    if (problem !== null) throw new EvenkeelError(problem.code, `${at}: ${problem.message}`);
    return { resource, at };
  });
}

function valueOf(document: Document, places: Places): unknown {
  const [problem] = [...document.errors, ...document.warnings];
  if (problem !== undefined) throw invalid(places.at(problem.pos[0]), `not valid YAML: ${problem.message}`);
  try {
    return document.toJS({ maxAliasCount: MAX_RESOURCE_CHANGES });
  } catch (error) {
    throw invalid(places.of([]), `not valid YAML: ${error instanceof Error ? error.message : String(error)}`);
  }
}

/** The part of a YAML node that tells where it is. */
interface Located {
  readonly range?: readonly number[];
  readonly items?: readonly (Located & { readonly key?: Located & { readonly value?: unknown } })[];
}

/** Turns places in a document into `file:line`. */
class Places {
  readonly #name: string;
  readonly #document: Document;
  readonly #lines: LineCounter;

  constructor(name: string, document: Document, lines: LineCounter) {
    this.#name = name;
    this.#document = document;
    this.#lines = lines;
  }

  at(offset: number): string {
    return `${this.#name}:${this.#lines.linePos(offset).line}`;
  }

  /** The line of the key or item at the end of a path, or else of the nearest one above it. */
  of(path: readonly PropertyKey[]): string {
    const [above, last] = [path.slice(0, -1), path.at(-1)];
    if (last === undefined) return this.at(this.#document.contents?.range?.[0] ?? 0);
    const { items = [] } = (this.#document.getIn(above, true) ?? {}) as Located;
    const node = typeof last === 'number' ? items[last] : items.find(({ key }) => key?.value === last)?.key;
    const offset = node?.range?.[0];
    return offset === undefined ? this.of(above) : this.at(offset);
  }
}

function invalid(at: string, message: string): EvenkeelError {
  return new EvenkeelError('invalid_argument', `${at}: ${message}`);
}
