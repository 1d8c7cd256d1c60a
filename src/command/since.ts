import { FIRST_CLUSTER_VERSION } from '../../placement/model/features.ts';
import type { Field, FieldTable, Shape } from '../../placement/model/index.ts';

const SINCE = Symbol('since');

/**
 * Marks a command of `COMMANDS` as new in a cluster version. A new field of an older command is `optional`, and has the
 * property `since` instead. Either is refused, before it reaches the log, until the cluster has that version.
 */
export function since<const T extends FieldTable>(version: number, fields: T): T {
  return { ...fields, [SINCE]: version };
}

/** The cluster version that a command needs, and the part of the command that needs it. */
export interface Requirement {
  readonly version: number;
  /** The type of the command, or the path of a field, such as `setPolicy.patch.paused`. */
  readonly what: string;
}

type Check = (value: unknown) => Requirement | null;

/** Returns a function that finds the requirement of a command. It looks only at fields that have a `since`. */
export function requirementReader(type: string, fields: FieldTable): (command: object) => Requirement {
  const version = (fields as { readonly [SINCE]?: number })[SINCE] ?? FIRST_CLUSTER_VERSION;
  const own = { version, what: type };
  const check = recordCheck(fields, type);
  return (command) => highest([own, check?.(command) ?? null]) ?? own;
}

function recordCheck(fields: FieldTable, path: string): Check | null {
  const checks = Object.entries(fields).flatMap(([key, field]): Check[] => {
    const check = fieldCheck(field, `${path}.${key}`);
    return check === null ? [] : [(row) => check((row as Record<string, unknown>)[key])];
  });
  return checks.length === 0 ? null : (row) => highest(checks.map((check) => check(row)));
}

function fieldCheck(field: Field, path: string): Check | null {
  const own = field.since === undefined ? null : { version: field.since, what: path };
  const inner = shapeCheck(field, path);
  if (own === null && inner === null) return null;
  return (value) => {
    if (value === undefined) return null;
    return value === null || inner === null ? own : highest([own, inner(value)]);
  };
}

function shapeCheck(shape: Shape, path: string): Check | null {
  if (shape.type === 'record') return recordCheck(shape.of, path);
  if (shape.type === 'oneOf' && shape.added !== undefined) {
    const added = Object.entries(shape.added);
    const needs = new Map(added.map(([value, version]) => [value, { version, what: `${path} ${value}` }]));
    return (value) => needs.get(value as string) ?? null;
  }
  const check = shape.type === 'list' ? shapeCheck(shape.of, path) : null;
  return check && ((items) => highest((items as readonly unknown[]).map(check)));
}

function highest(requirements: readonly (Requirement | null)[]): Requirement | null {
  return requirements.reduce((a, b) => (b !== null && b.version > (a?.version ?? 0) ? b : a), null);
}
