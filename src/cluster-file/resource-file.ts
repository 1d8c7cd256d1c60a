import * as z from 'zod';
import {
  completeResource,
  resourceKey,
  resourceSettings,
  wantedResourceFields,
  type WantedResource,
} from '../../placement/model/index.ts';
import { MAX_RESOURCE_CHANGES, resourceProblem } from '../command/index.ts';
import { EvenkeelError } from '../errors.ts';
import { parseDocuments } from '../platform/encoding/document.ts';
import type { YamlDocument } from '../platform/encoding/yaml.ts';
import { issueText, place, safeRead } from './parse.ts';
import { FILE_VALUES } from './schema.ts';
import { inputSchemas } from './table-schema.ts';

const fileSchema = z.strictObject({
  version: z.literal(1).optional(),
  resources: z
    .array(z.strictObject(inputSchemas(wantedResourceFields, FILE_VALUES)))
    .max(MAX_RESOURCE_CHANGES)
    .optional(),
  policy: z
    .record(z.string(), z.union([z.string(), z.number(), z.boolean(), z.null(), z.array(z.coerce.string())]))
    .optional(),
});

/** A resource as `resource list` and `resource show` print it, or as the API returns it. */
const row = z
  .looseObject({ resourceRevision: z.int() })
  .transform((fields) =>
    Object.fromEntries(Object.entries(fields).filter(([key]) => Object.hasOwn(wantedResourceFields, key))),
  );
const answerSchema = z.union([
  z.object({ revision: z.int(), items: z.array(row).min(1) }).transform(({ items }) => items),
  z.object({ revision: z.int(), resource: row }).transform(({ resource }) => [resource]),
]);

/** A resource of a file, and where it begins, as in `resources.yaml:12`. */
export interface ListedResource {
  readonly resource: WantedResource;
  /** Finding a line may read the whole file again, so call this only for an error. */
  readonly at: () => string;
}

/** A key of the policy as a file writes it, such as `restoreAfter: 5m`. */
export interface ListedSetting {
  readonly name: string;
  readonly value: string | number | boolean | null | readonly string[];
  readonly at: () => string;
}

/** What one file or document of `apply` describes. */
export interface Listed {
  /** It is `null` without the key `resources`. An empty list says that there should be none. */
  readonly resources: readonly ListedResource[] | null;
  readonly policy: readonly ListedSetting[];
}

/**
 * Reads the file of `evenkeel apply` (docs/guides/resources.md): JSON, or YAML with any number of documents.
 *
 * @param name how error messages call the file
 * @throws EvenkeelError `invalid_argument` or `limit_exceeded`, with the line of the first problem
 */
export function parseResourceFile(text: string, name: string): Listed {
  const documents = parseDocuments(text, name);
  // An empty file is refused. With `--prune`, the empty output of a failed program would otherwise delete
  // everything.
  if (documents.length === 0)
    throw invalid(name, 'the file is empty; for no resources, write `resources: []`');
  return joinListed(documents.map(listedIn));
}

export function joinListed(parts: readonly Listed[]): Listed {
  const hasResources = parts.some(({ resources }) => resources !== null);
  return {
    resources: hasResources ? parts.flatMap(({ resources }) => resources ?? []) : null,
    policy: parts.flatMap(({ policy }) => policy),
  };
}

/** Throws `invalid_argument` if a resource is listed twice, in one file or in two. */
export function checkListedOnce(listed: readonly ListedResource[]): void {
  const seen = new Map<string, ListedResource['at']>();
  for (const { resource, at } of listed) {
    const key = resourceKey(resource);
    const first = seen.get(key);
    if (first !== undefined)
      throw invalid(at(), `${key} is also listed at ${first()}: leave one of them out`);
    seen.set(key, at);
  }
}

function listedIn({ value, placeOf }: YamlDocument): Listed {
  if (typeof value !== 'object' || value === null || Array.isArray(value))
    throw invalid(placeOf([]), 'write `resources:` and below it a list of resources');
  if ('brokers' in value || 'cluster' in value)
    throw invalid(
      placeOf([]),
      'this is a cluster file, which `import` reads; `export --for-apply` prints one for `apply`',
    );
  const answered = answerSchema.safeParse(value).data;
  const file = answered === undefined ? value : { resources: answered };
  const { data, error } = safeRead(fileSchema, file, placeOf([]));
  // An unknown key is reported first, since a misspelled key also makes the right one count as missing.
  const issue = error?.issues.find(({ code }) => code === 'unrecognized_keys') ?? error?.issues[0];
  if (issue !== undefined) {
    const path = [...issue.path, ...(issue.code === 'unrecognized_keys' ? issue.keys.slice(0, 1) : [])];
    throw invalid(placeOf(path), place(issue.path) + issueText(issue));
  }
  if (data?.resources === undefined && data?.policy === undefined)
    throw invalid(
      placeOf([]),
      'write `resources:` and below it a list of resources, or `policy:` and below it settings',
    );
  const policy = Object.entries(data.policy ?? {}).map(([name, setting]) => ({
    name,
    value: setting,
    at: () => placeOf(['policy', name]),
  }));
  const resources = data.resources?.map((resource, i) => {
    const at = (): string => placeOf([answered === undefined ? 'resources' : 'items', i]);
    // Without a replication factor, only the cluster knows whether `minInSync` is too high.
    const replicationFactor = resource.replicationFactor ?? resourceSettings.replicationFactor.max;
    const problem = resourceProblem(completeResource({ ...resource, replicationFactor }));
    if (problem !== null) throw new EvenkeelError(problem.code, `${at()}: ${problem.message}`);
    return { resource, at };
  });
  return { resources: resources ?? null, policy };
}

function invalid(at: string, message: string): EvenkeelError {
  return new EvenkeelError('invalid_argument', `${at}: ${message}`);
}
