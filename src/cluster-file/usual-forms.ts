import type { z } from 'zod';
import { parseDurationMs } from '../platform/text/durations.ts';

type Issue = z.core.$ZodIssue;
type Container = Record<PropertyKey, unknown>;

/** Keys that a file may have for other programs, or to hold YAML anchors. */
export const EXTENSION_KEY = /^(?:x-|\$schema$)/;

/** The lists that must be written as `[]` to be empty. Reading a null as empty could lose records here. */
const NEVER_IMPLIED = new Set<unknown>(['brokers', 'resources', 'replicas', 'inSync']);

const BOOLEANS = new Map([
  ...['true', 'yes', 'on'].map((word) => [word, true] as const),
  ...['false', 'no', 'off'].map((word) => [word, false] as const),
]);

/**
 * Rewrites the values that a schema has refused but that are only other spellings of valid ones: `"5m"` for
 * milliseconds, a number in quotes, `yes` for true, a choice in another letter case, null for an empty list
 * or map, or an extension key. Working from the refusals costs a valid export nothing.
 *
 * @returns A copy of the value, or undefined if there is nothing to rewrite.
 */
export function inUsualForm(value: unknown, issues: readonly Issue[]): unknown {
  const root: Container = { value };
  const copies = new Set<unknown>();
  /**
   * Returns the list or object at a path. It and its parents are copied first, so that they may be changed.
   */
  const copyAt = (path: readonly PropertyKey[]): Container => {
    let container = root;
    for (const key of path) {
      const child = container[key] as Container;
      if (!copies.has(child)) container[key] = Array.isArray(child) ? [...child] : { ...child };
      container = container[key] as Container;
      copies.add(container);
    }
    return container;
  };
  for (const issue of issues) {
    const path = ['value', ...issue.path];
    if (issue.code === 'unrecognized_keys') {
      for (const key of issue.keys) if (EXTENSION_KEY.test(key)) delete copyAt(path)[key];
      continue;
    }
    const usual = usualValue(issue);
    if (usual !== undefined) copyAt(path.slice(0, -1))[path.at(-1) ?? ''] = usual;
  }
  return root['value'] === value ? undefined : root['value'];
}

function usualValue(issue: Issue): unknown {
  const { input } = issue;
  if (typeof input === 'string') return interpretText(input, issue);
  if (issue.code !== 'invalid_type') return undefined;
  const key = issue.path.at(-1);
  if (input !== null || typeof key === 'number') return undefined;
  if (issue.expected === 'array') return NEVER_IMPLIED.has(key) ? undefined : [];
  return issue.expected === 'record' || issue.expected === 'object' ? {} : undefined;
}

/**
 * Returns the value that a text stands for. Templates put every value in quotes, and YAML 1.1 has more words
 * for true and false.
 */
function interpretText(text: string, issue: Issue): unknown {
  const word = text.toLowerCase();
  if (issue.code === 'invalid_value')
    return issue.values.find((choice) => String(choice).toLowerCase() === word);
  if (issue.code !== 'invalid_type') return undefined;
  if (issue.expected === 'boolean') return BOOLEANS.get(word);
  if (issue.expected !== 'number') return undefined;
  if (/^\d+$/.test(text)) return Number(text);
  return isDuration(issue) ? (parseDurationMs(text) ?? undefined) : undefined;
}

/** Whether text was given for a number of milliseconds. */
export function isDuration({ code, path, input }: Issue): boolean {
  return code === 'invalid_type' && typeof input === 'string' && String(path.at(-1)).endsWith('Ms');
}
