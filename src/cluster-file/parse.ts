import type { z } from 'zod';
import { clusterFile, type ClusterFile } from '../../placement/index.ts';
import { clusterProblem, endedModeProblem, policyProblem, quote, stopsProblem } from '../command/index.ts';
import { EvenkeelError } from '../errors.ts';
import { parseStrictJson } from '../platform/strict-json.ts';
import { aimsProblem } from './aims.ts';
import { clusterFileSchema } from './schema.ts';

/** The most problems that one message lists. */
const MAX_LISTED = 5;

/**
 * Reads the text of a cluster file.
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
  return readClusterFile(parseStrictJson(text, name), name, { fresh });
}

/** Does the same as `parseClusterFile` for parsed JSON. */
export function readClusterFile(
  json: unknown,
  name = 'the cluster file',
  { fresh = false } = {},
): ClusterFile {
  const given = checked(clusterFileSchema, json, name);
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

/** Returns the value that a schema reads. Throws `invalid_argument` with the first few problems. */
export function checked<T extends z.ZodType>(schema: T, value: unknown, name: string): z.output<T> {
  const result = schema.safeParse(value, { reportInput: true });
  if (result.success) return result.data;
  const issues = result.error.issues
    .slice(0, MAX_LISTED)
    .map((issue) => `${place(issue.path)}${issueText(issue)}`);
  const more = result.error.issues.length - issues.length;
  if (more > 0) issues.push(`and ${more} more`);
  throw new EvenkeelError('invalid_argument', `${name}: ${issues.join('; ')}`);
}

/** Returns a prefix such as `brokers[2].weight: `, or nothing for the whole value. */
export function place(path: readonly PropertyKey[]): string {
  const text = path.map((key) => (typeof key === 'number' ? `[${key}]` : `.${String(key)}`)).join('');
  return text === '' ? '' : `${text.replace(/^\./, '')}: `;
}

export function issueText(issue: z.core.$ZodIssue): string {
  if (issue.code === 'unrecognized_keys') {
    const keys = issue.keys.map(quote).join(', ');
    return `${keys} is not a known key: remove it`;
  }
  if (issue.code === 'invalid_type' && issue.input === undefined) return `is missing (${issue.expected})`;
  return issue.message;
}
