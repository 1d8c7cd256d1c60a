import { hasWorkerLabel, namedResources } from '../broker/workers.ts';
import type { FieldTable, RowOf } from '../fields/field.ts';
import { compareStrings, inOrder } from '../fields/order.ts';

/** A list of zones in a resource or in the policy. */
export const zoneList = { type: 'list', of: { type: 'id' }, max: 16, optional: true } as const;

/** The brokers that may have copies of a resource. A broker must meet every part. */
export const constraintFields = {
  brokers: { type: 'map', optional: true, meaning: 'labels of which a broker must have all' },
  notBrokers: { type: 'map', optional: true, meaning: 'labels of which a broker must have none' },
  zones: { ...zoneList, min: 1, meaning: 'a broker must be in one of these zones' },
  notZones: { ...zoneList, min: 1, meaning: 'a broker must be in none of these zones' },
} as const satisfies FieldTable;

export interface Constraints extends RowOf<typeof constraintFields> {}

/** Returns the constraints with their keys in a fixed order, so that equal constraints have equal JSON. */
export const constraintsRow: (row: Constraints) => Constraints = inOrder(constraintFields);

interface Labelled {
  readonly zone: string | null;
  readonly labels?: Readonly<Record<string, string>>;
}

/** The rules of a resource that select its brokers. */
export interface Ruled {
  readonly constraints?: Constraints | null;
  readonly leaderZones?: readonly string[] | null;
}

/** The constraint of a resource that a broker breaks, such as `lacks the label disk=ssd`; `null` if it meets all. */
export function brokenConstraint({ zone, labels }: Labelled, { constraints }: Ruled): string | null {
  if (hasWorkerLabel(labels) && !hasWorkerLabel(constraints?.brokers))
    return 'is a worker of other resources';
  if (!constraints) return null;
  const { brokers = {}, notBrokers = {}, zones, notZones } = constraints;
  for (const key of Object.keys(brokers).sort(compareStrings))
    if (labels?.[key] !== brokers[key]) return lackText(key, brokers[key]!);
  for (const key of Object.keys(notBrokers).sort(compareStrings))
    if (labels?.[key] === notBrokers[key]) return `has the label ${key}=${notBrokers[key]}`;
  if (zones?.includes(zone ?? '') === false) return `is not in zone ${zones.join(' or ')}`;
  return notZones?.includes(zone ?? '') === true ? `is in zone ${zone}` : null;
}

function lackText(key: string, value: string): string {
  const [named] = namedResources({ [key]: value });
  return named
    ? `is not a worker of ${named.resource} with ${named.shards} shards`
    : `lacks the label ${key}=${value}`;
}

/** Whether a broker's labels and zone allow it to have copies of a resource. Its lifecycle does not count. */
export function mayHold(broker: Labelled, resource: Ruled): boolean {
  return brokenConstraint(broker, resource) === null;
}

/**
 * Returns a resource or the policy with a patch applied. In the patch, `null` removes `constraints` or
 * `leaderZones`, and any other value replaces them.
 */
export function patched<Row extends Ruled>(row: Row, patch: Partial<Row>): Row {
  const { constraints, leaderZones, ...rest } = { ...row, ...patch };
  return { ...rest, ...(constraints && { constraints }), ...(leaderZones && { leaderZones }) } as Row;
}
