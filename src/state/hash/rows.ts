import {
  hasFeature,
  inOrder,
  policyFields,
  sortedMap,
  stopRow,
  type FieldTable,
  type RowOf,
  type Shape,
} from '../../../placement/model/index.ts';
import { createBlockHasher, hashRow, createRowHasher, type Plain, type RowHash } from './hash.ts';
import {
  assignmentRowFields,
  brokerRowFields,
  resourceRowFields,
  stagedPartFields,
  type StateView,
} from '../types.ts';

/**
 * Returns a function that brings rows into canonical form: fields in table order, maps sorted. Hashes and snapshots
 * use it.
 */
const canonical = <T extends FieldTable>(table: T): ((row: RowOf<T>) => Plain) => inOrder(table);

export const canonicalBroker = canonical(brokerRowFields);
export const canonicalResource = canonical(resourceRowFields);
export const canonicalStagedPart = canonical(withSortedKeys(stagedPartFields));
export const hashBroker = createRowHasher('broker', brokerRowFields);
export const hashResource = createRowHasher('resource', resourceRowFields);
export const hashStagedPart = createRowHasher('import', withSortedKeys(stagedPartFields));
export const hashAssignment = createRowHasher('assignment', assignmentRowFields);
export const hashAssignments = createBlockHasher('assignment', assignmentRowFields);
/** The policy in the form of the cluster file. */
const headerPolicy = remembered(canonical(policyFields));
const headerValue = remembered<object>(canonicalValue);

/**
 * Caches the canonical form of immutable values, since the header is hashed far more often than those are
 * replaced.
 */
function remembered<T extends object>(toCanonical: (value: T) => Plain): (value: T) => Plain {
  const known = new WeakMap<T, Plain>();
  return (value) => {
    if (!known.has(value)) known.set(value, toCanonical(value));
    return known.get(value) as Plain;
  };
}

type Nested = 'policy' | 'layout' | 'events';
type Optional = 'stops' | 'origin' | 'clusterVersion' | 'longLeasesUntilMs' | 'longestLeaseMs';

/** Returns the state's header with its nested values in canonical form. */
export function canonicalHeader<Header extends Pick<StateView, Nested | Optional>>({
  policy,
  layout,
  events,
  stops,
  origin,
  clusterVersion,
  longLeasesUntilMs,
  longestLeaseMs,
  ...rest
}: Header): Omit<Header, Nested | Optional> & Record<Nested, Plain> {
  return {
    ...rest,
    policy: headerPolicy(policy),
    layout: layout && headerValue(layout),
    events: headerValue(events),
    ...(stops.length > 0 && { stops: stops.map(stopRow) }),
    ...(Object.keys(origin).length > 0 && { origin: canonicalValue(origin) }),
    ...(hasFeature({ clusterVersion }, 'storedVersion') && { clusterVersion }),
    ...(longLeasesUntilMs > 0 && { longLeasesUntilMs }),
    ...(longestLeaseMs > 0 && { longestLeaseMs }),
  };
}

/** Returns the table in the order that `canonicalValue` gives its rows. */
function withSortedKeys<T extends FieldTable>(table: T): T {
  const sorted = (shape: Shape): Shape => {
    if (shape.type === 'record') return { ...shape, of: withSortedKeys(shape.of) };
    return shape.type === 'list' ? { ...shape, of: sorted(shape.of) } : shape;
  };
  return sortedMap(table, sorted) as T;
}

/** Returns a function that hashes the rows of a table by their `canonicalValue`. */
export function valueHasherOf(table: string): (row: unknown) => RowHash {
  return (row) => hashRow(table, canonicalValue(row));
}

/** Returns a plain value with the keys of its maps sorted, such as an answer kept for retries. */
export function canonicalValue(value: unknown): Plain {
  if (value === null || value === undefined) return null;
  if (typeof value === 'boolean' || typeof value === 'number' || typeof value === 'string') return value;
  if (Array.isArray(value)) return value.map(canonicalValue);
  if (typeof value === 'object') return sortedMap(value as Readonly<Record<string, unknown>>, canonicalValue);
  throw new Error(`a ${typeof value} cannot be part of the replicated state`);
}
