import type { z } from 'zod';
import { clusterFile, type ClusterFile } from '../../placement/model/index.ts';
import { clusterProblem, endedModeProblem, policyProblem, quote, stopsProblem } from '../command/index.ts';
import { EvenkeelError, newerFormat } from '../errors.ts';
import { parseDocument } from '../platform/encoding/document.ts';
import { didYouMean, similar } from '../platform/text/similar.ts';
import { aimsProblem } from './aims.ts';
import { andMore, parseBounded } from './bounded.ts';
import { clusterFileSchema, FILE_VERSION, IGNORED_KEYS } from './schema.ts';
import { inUsualForm, isDuration } from './usual-forms.ts';

/** The most problems that one message lists. */
const MAX_LISTED = 5;

/** The types of the schemas, in words that suit both JSON and YAML. */
const SHAPES: Partial<Record<string, string>> = {
  array: 'a list',
  object: 'keys with values',
  record: 'keys with values',
  string: 'text',
  int: 'a whole number',
};

/**
 * Reads the text of a cluster file: JSON or YAML, or the API's answer to `export`.
 *
 * @param name how error messages call the file
 * @param options with `fresh`, the file's layout and aims are left out unchecked
 * @returns the file with all defaults filled in and its rows sorted
 * @throws EvenkeelError `invalid_argument` or `limit_exceeded`, with the place and the rule
 */
export function parseClusterFile(
  text: string,
  name = 'the cluster file',
  { fresh = false } = {},
): ClusterFile {
  return readClusterFile(parseDocument(text, name), name, { fresh });
}

/** Does the same as `parseClusterFile` for parsed JSON. */
export function readClusterFile(
  json: unknown,
  name = 'the cluster file',
  { fresh = false } = {},
): ClusterFile {
  const cluster = withoutEnvelope(json, name);
  const version = (cluster as { version?: unknown } | null)?.version;
  if (Number.isInteger(version) && Number(version) > FILE_VERSION)
    throw newerFormat(name, Number(version), FILE_VERSION);
  const given = checked(clusterFileSchema, cluster, name);
  const file = fresh ? clusterFile({ ...given, layout: undefined }) : given;
  const problem =
    clusterProblem(file) ??
    endedModeProblem(file.brokers, file.timeMs ?? 0) ??
    policyProblem(file.policy) ??
    aimsProblem(file) ??
    stopsProblem(file, file.stops);
  if (problem !== null) throw new EvenkeelError(problem.code, `${name}: ${problem.message}`);
  return clusterFile(file);
}

/**
 * Unwraps a cluster file from an API answer. `GET /v1/export` has it in `cluster`, and JSON-RPC in
 * `result.cluster`.
 */
function withoutEnvelope(json: unknown, name: string): unknown {
  if (typeof json !== 'object' || json === null || 'version' in json) return json;
  if ('error' in json)
    throw new EvenkeelError(
      'invalid_argument',
      `${name} has the error of a failed call, not a cluster: export it again`,
    );
  const answer = 'result' in json ? json.result : json;
  return typeof answer === 'object' && answer !== null && 'cluster' in answer ? answer.cluster : json;
}

/**
 * Validates a value of a file, and accepts the other usual ways to write it, such as `"5m"` for milliseconds.
 */
export function safeRead<T extends z.ZodType>(
  schema: T,
  value: unknown,
  name: string,
): z.ZodSafeParseResult<z.output<T>> {
  return parseBounded(schema, value, name, parseUsualForms);
}

function parseUsualForms(schema: z.ZodType, value: unknown): z.ZodSafeParseResult<unknown> {
  // The value is first parsed without options. They slow every row down, and only an error message needs
  // them.
  const plain = schema.safeParse(value);
  if (plain.success) return plain;
  const options = {
    reportInput: true,
    error: (issue: z.core.$ZodRawIssue) => unknownKeysText(issue) ?? rangeText(issue),
  };
  const result = schema.safeParse(value, options);
  const usual = result.success ? undefined : inUsualForm(value, result.error.issues);
  return usual === undefined ? result : schema.safeParse(usual, options);
}

/** Returns the value that a schema reads. Throws `invalid_argument` with the first few problems. */
export function checked<T extends z.ZodType>(schema: T, value: unknown, name: string): z.output<T> {
  const result = safeRead(schema, value, name);
  if (result.success) return result.data;
  const issues = result.error.issues
    .slice(0, MAX_LISTED)
    .map((issue) => `${place(issue.path)}${issueText(issue)}`);
  const found = result.error.issues.length;
  if (found > MAX_LISTED) issues.push(andMore(found, MAX_LISTED));
  throw new EvenkeelError('invalid_argument', `${name}: ${issues.join('; ')}`);
}

/** Returns a prefix such as `brokers[2].weight: `, or nothing for the whole value. */
export function place(path: readonly PropertyKey[]): string {
  const text = path.map((key) => (typeof key === 'number' ? `[${key}]` : `.${String(key)}`)).join('');
  return text === '' ? '' : `${text.replace(/^\./, '')}: `;
}

export function issueText(issue: z.core.$ZodIssue): string {
  if (issue.code !== 'invalid_type') return issue.message;
  const { expected, input } = issue;
  if (input === undefined) return `is missing (${expected})`;
  if (input === null) return `has no value (${expected})`;
  if (isDuration(issue)) return 'must be a duration such as "5m", or a number of milliseconds';
  if (expected === 'string' && (typeof input === 'number' || typeof input === 'boolean'))
    return 'must be text: put it in quotes';
  if (expected === 'boolean') return 'must be true or false';
  if (expected === 'number' && typeof input === 'string')
    return `must be a whole number, not ${quote(input)}`;
  const shape = SHAPES[expected];
  return shape === undefined ? issue.message : `must be ${shape}, not ${valueText(input)}`;
}

function valueText(value: unknown): string {
  if (typeof value === 'string') return quote(value);
  if (Array.isArray(value)) return 'a list';
  return typeof value === 'object' ? 'keys with values' : JSON.stringify(value);
}

function rangeText(issue: z.core.$ZodRawIssue): string | undefined {
  if (typeof issue.input !== 'number' || issue['inclusive'] !== true) return undefined;
  if (issue.code === 'too_small')
    return `must be at least ${issue.minimum.toLocaleString('en-US')}, not ${issue.input}`;
  if (issue.code === 'too_big')
    return `must be at most ${issue.maximum.toLocaleString('en-US')}, not ${issue.input}`;
  return undefined;
}

/** The names that other systems use for our keys, so that an error can suggest the right one. */
const SYNONYMS = new Map([
  ['shards', ['partitions']],
  ['replicationFactor', ['replicas']],
  ['zone', ['rack']],
]);

/**
 * Returns the message for an unknown key, with the key that was probably meant. Advice to remove a misspelled
 * key would lose its setting.
 */
function unknownKeysText(issue: z.core.$ZodRawIssue): string | undefined {
  if (issue.code !== 'unrecognized_keys') return undefined;
  const known = Object.keys((issue.inst as z.ZodObject).shape).filter((key) => !IGNORED_KEYS.includes(key));
  const [first = '', ...others] = issue.keys;
  const synonyms = known.filter((key) => SYNONYMS.get(key)?.includes(first));
  const hint =
    didYouMean(synonyms.length > 0 ? synonyms : similar(first, known)) ?? `the keys are ${known.join(', ')}`;
  const more = others.length === 0 ? '' : ` (nor is ${others.slice(0, MAX_LISTED).map(quote).join(', ')})`;
  return `${quote(first)} is not a known key${more}: ${hint}`;
}
