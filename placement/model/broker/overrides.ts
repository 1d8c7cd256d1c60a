import { overridableFields, type Broker } from './broker.ts';
import type { FieldTable, RowOf } from '../fields/field.ts';
import { mapOf } from '../fields/order.ts';

/** The names of the settings that an operator may override. */
export const OVERRIDABLE = ['zone', 'maxShards', 'weight', 'labels'] as const;

/** An operator's change to the settings of a broker. */
export const overrideFields = {
  ...overridableFields,
  labels: {
    type: 'mapPatch',
    optional: true,
    meaning: 'by label: its new value, or `null` to remove it. Registrations then change none of its labels',
  },
  unset: {
    type: 'list',
    of: { type: 'oneOf', of: OVERRIDABLE },
    max: OVERRIDABLE.length,
    optional: true,
    meaning: 'the settings that go back to the values of its last registration',
  },
} as const satisfies FieldTable;

/** Settings of a broker to override, and overrides to end. */
export interface Override extends RowOf<typeof overrideFields> {}

type Settings = RowOf<typeof overridableFields>;

/**
 * Returns the broker's row with the operator's values in force. The values that the broker registered with
 * are kept in `registered`.
 */
export function withOverride<Row extends Broker>(
  broker: Row,
  { unset = [], labels, ...given }: Override,
): Row {
  const { registered = {}, ...row } = broker;
  const set = { ...given, ...(labels && { labels: patchLabels(broker.labels ?? {}, labels) }) };
  const own = { labels: {}, ...row, ...registered };
  const kept = pick(own, (key) => (key in set || key in registered) && !unset.includes(key));
  return {
    ...(row as Row),
    ...set,
    ...pick(own, (key) => unset.includes(key)),
    ...(Object.keys(kept).length > 0 && { registered: kept }),
  };
}

/** Returns the fields that keep a broker's overrides in force when it registers with these settings. */
export function overridesOver(broker: Broker, settings: Settings): Settings & Pick<Broker, 'registered'> {
  const { registered } = broker;
  if (registered === undefined) return {};
  const overridden = (from: Settings): Settings => pick(from, (key) => key in registered);
  return { ...overridden({ labels: {}, ...broker }), registered: overridden({ ...registered, ...settings }) };
}

function pick(settings: Settings, isWanted: (key: keyof Settings) => boolean): Settings {
  return Object.fromEntries(OVERRIDABLE.filter(isWanted).map((key) => [key, settings[key]]));
}

/** Returns the labels after a change, in which `null` removes a label. */
export function patchLabels(
  labels: Readonly<Record<string, string>>,
  patch: Readonly<Record<string, string | null>>,
): Record<string, string> {
  const patched = { ...labels, ...patch };
  const keys = Object.keys(patched).filter((key) => patched[key] !== null);
  return mapOf(keys, (key) => patched[key]!);
}
