import type { z } from 'zod';
import { parseDurationMs } from '../platform/durations.ts';

type Issue = z.core.$ZodIssue;
type Container = Record<PropertyKey, unknown>;

/** Keys that a file may have for other programs, or to hold YAML anchors. */
export const EXTENSION_KEY = /^(?:x-|\$schema$)/;

/**
 * Rewrites what a schema has refused, if it is only another way to write a valid value: `"5m"` for milliseconds, a
 * choice in another letter case, an empty list or map as null, or an extension key. Working from the refusals costs a
 * large export nothing.
 *
 * @returns a copy of the value, or undefined if there is nothing to rewrite
 */
export function inUsualForm(value: unknown, issues: readonly Issue[]): unknown {
  const root: Container = { value };
  const copies = new Set<unknown>();
  /** Returns the list or object at a path. It and those above it are copies, which may be changed. */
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
  if (issue.code === 'invalid_value' && typeof input === 'string')
    return issue.values.find(
      (choice) => typeof choice === 'string' && choice.toLowerCase() === input.toLowerCase(),
    );
  if (issue.code !== 'invalid_type') return undefined;
  if (isDuration(issue)) return parseDurationMs(String(input)) ?? undefined;
  const key = issue.path.at(-1);
  // A file that is cut off after `resources:` must not delete them all.
  if (input !== null || key === 'resources' || typeof key === 'number') return undefined;
  if (issue.expected === 'array') return [];
  return issue.expected === 'record' || issue.expected === 'object' ? {} : undefined;
}

/** Whether text was given for a number of milliseconds. */
export function isDuration({ code, path, input }: Issue): boolean {
  return code === 'invalid_type' && typeof input === 'string' && String(path.at(-1)).endsWith('Ms');
}
