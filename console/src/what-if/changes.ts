import type { Broker, Policy } from '../../../placement/model/index.ts';
import { isGone, servicesOf } from '../brokers/state.ts';
import { counted, numberText, shortName } from '../ui/text.ts';

const MAX_ADDED = 500;

export type Field =
  | { readonly label: string; readonly type: 'broker' | 'service' | 'zone' | 'anyZone' }
  | { readonly label: string; readonly type: 'choice'; readonly choices: readonly string[] }
  | {
      readonly label: string;
      readonly type: 'number';
      readonly min: number;
      readonly max: number;
      readonly usual: number;
    };

interface Scene {
  readonly brokers: readonly Broker[];
  /** The zone of each broker that serves once the earlier changes have happened. */
  readonly serving: Map<string, string | null>;
  /** Returns an id that no broker has. */
  readonly newId: () => string;
}

interface Kind {
  readonly title: string;
  readonly fields: readonly Field[];
  readonly text: (...values: string[]) => string;
  readonly events: (scene: Scene, ...values: string[]) => object[];
}

const BROKER: Field = { label: 'Broker', type: 'broker' };
const HOW_MANY: Field = { label: 'How many', type: 'number', min: 1, max: MAX_ADDED, usual: 1 };
const ANY_ZONE: Field = { label: 'Zone, old or new', type: 'anyZone' };
const ZONE: Field = { label: 'Zone', type: 'zone' };

function servingIn({ serving }: Scene, zone: string | undefined): string[] {
  return [...serving].flatMap(([id, own]) => (own === zone ? [id] : []));
}

function join({ serving, newId }: Scene, zone: string | undefined, labels?: Broker['labels']): object {
  const id = newId();
  serving.set(id, zone || null);
  return { join: { id, ...(labels && { labels }), ...(zone && { zone }) } };
}

/** A broker that is gone already needs no event. An unknown id gets one, so that the simulation names the mistake. */
function lose({ brokers, serving }: Scene, id: string): object[] {
  const isKnown = brokers.some((broker) => broker.id === id);
  return serving.delete(id) || !isKnown ? [{ down: id }] : [];
}

function tolerance(title: string, key: keyof Policy): Kind {
  return {
    title: `Set the ${title}`,
    fields: [{ label: 'Percent', type: 'number', min: 0, max: 100, usual: 10 }],
    text: (percent) => `Set the ${title} to ${percent} %`,
    events: (_scene, percent) => [{ setPolicy: { [key]: Number(percent) } }],
  };
}

/** The changes that can be tried. In an address, a change is its key and its values, joined by colons; see `sourceOf`. */
export const KINDS: ReadonlyMap<string, Kind> = new Map(
  Object.entries<Kind>({
    add: {
      title: 'Add brokers',
      fields: [HOW_MANY, ANY_ZONE],
      text: (count, zone) => `Add ${counted(Number(count), 'broker')}${zone ? ` in zone ${zone}` : ''}`,
      events: (scene, count, zone) => Array.from({ length: Number(count) }, () => join(scene, zone)),
    },
    'add-workers': {
      title: 'Add workers',
      fields: [HOW_MANY, { label: 'Service', type: 'service' }, ANY_ZONE],
      text: (count, service, zone) =>
        `Add ${counted(Number(count), 'worker')} of ${service}${zone ? ` in zone ${zone}` : ''}`,
      events: (scene, count, service, zone) => {
        // New workers are like one that runs: with its labels they meet the same constraints.
        const peers = scene.brokers.filter((broker) => servicesOf(broker).map(shortName).includes(service));
        const labels = (peers.find((broker) => !isGone(broker)) ?? peers[0])?.labels;
        return Array.from({ length: labels ? Number(count) : 0 }, () => join(scene, zone, labels));
      },
    },
    drain: {
      title: 'Drain a broker',
      fields: [BROKER],
      text: (id) => `Drain ${id}`,
      events: (_scene, id) => [{ drain: id }],
    },
    lose: {
      title: 'Lose a broker',
      fields: [BROKER],
      text: (id) => `Lose ${id}`,
      events: (scene, id) => lose(scene, id),
    },
    'drain-zone': {
      title: 'Drain a zone',
      fields: [ZONE],
      text: (zone) => `Drain zone ${zone}`,
      events: (scene, zone) => servingIn(scene, zone).map((id) => ({ drain: id })),
    },
    'lose-zone': {
      title: 'Lose a zone',
      fields: [ZONE],
      text: (zone) => `Lose zone ${zone}`,
      events: (scene, zone) => servingIn(scene, zone).flatMap((id) => lose(scene, id)),
    },
    weight: {
      title: 'Change a weight',
      fields: [BROKER, { label: 'Weight', type: 'number', min: 1, max: 1_000, usual: 2 }],
      text: (id, weight) => `Give ${id} the weight ${weight}`,
      events: (_scene, id, weight) => [{ override: { id, weight: Number(weight) } }],
    },
    cap: {
      title: 'Cap a broker',
      fields: [BROKER, { label: 'Most copies', type: 'number', min: 0, max: 1_000_000, usual: 10 }],
      text: (id, most) => `Cap ${id} at ${most} copies`,
      events: (_scene, id, most) => [{ override: { id, maxShards: Number(most) } }],
    },
    'zone-policy': {
      title: 'Set the zone policy',
      fields: [{ label: 'Policy', type: 'choice', choices: ['broker', 'zone', 'majority'] }],
      text: (policy) => `Set the zone policy to ${policy}`,
      events: (_scene, zonePolicy) => [{ setPolicy: { zonePolicy } }],
    },
    'leader-zone': {
      title: 'Keep leaders in a zone',
      fields: [ZONE],
      text: (zone) => `Keep leaders in zone ${zone}`,
      events: (_scene, zone) => [{ setPolicy: { leaderZones: [zone] } }],
    },
    'copy-tolerance': tolerance('copy tolerance', 'copyTolerance'),
    'load-tolerance': tolerance('load tolerance', 'loadTolerance'),
  }),
);

export interface Change {
  /** As it stands in the address. */
  readonly source: string;
  readonly text: string;
  /** Present if the change is not valid. `text` then says why. */
  readonly isFaulty?: true;
  /** None if the change is not valid, or is true already. */
  readonly events: readonly object[];
}

/** Returns a change as it stands in an address. The colon of a name such as `cache:kv` becomes a tilde, which no name has. */
export function sourceOf(key: string, values: readonly string[]): string {
  return [key, ...values.map((value) => value.trim().replaceAll(':', '~')).filter(Boolean)].join(':');
}

export function readChanges(sources: readonly string[], brokers: readonly Broker[]): Change[] {
  const ids = new Set(brokers.map(({ id }) => id));
  let added = 0;
  const newId = (): string => (ids.has(`new${++added}`) ? newId() : `new${added}`);
  const serving = new Map(brokers.filter((broker) => !isGone(broker)).map(({ id, zone }) => [id, zone]));
  const zones = new Set(brokers.map(({ zone }) => zone));
  const known = { zone: zones, service: new Set(brokers.flatMap(servicesOf).map(shortName)) };
  return sources.map((source): Change => {
    for (const zone of serving.values()) zones.add(zone);
    const [key = '', ...values] = source.split(':').map((part) => part.replaceAll('~', ':'));
    const kind = KINDS.get(key);
    if (kind === undefined)
      return { source, text: `${source}: there is no such change`, isFaulty: true, events: [] };
    const fault = kind.fields.map((field, i) => faultOf(field, values[i] ?? '', known)).find(Boolean);
    if (fault) return { source, text: `${kind.title}: ${fault}`, isFaulty: true, events: [] };
    return {
      source,
      text: kind.text(...values),
      events: kind.events({ brokers, serving, newId }, ...values),
    };
  });
}

/** An address may have been typed or cut short, so its values have not passed the form's checks. */
function faultOf(
  field: Field,
  value: string,
  known: Record<'zone' | 'service', ReadonlySet<string | null>>,
): string | null {
  if ((field.type === 'zone' || field.type === 'service') && value !== '' && !known[field.type].has(value))
    return `there is no ${field.type} "${value}"`;
  if (field.type !== 'number')
    return value === '' && field.type !== 'anyZone' ? `"${field.label}" is missing` : null;
  const { label, min, max } = field;
  const fits =
    value !== '' && Number.isInteger(Number(value)) && Number(value) >= min && Number(value) <= max;
  return fits ? null : `"${label}" must be a whole number from ${numberText(min)} to ${numberText(max)}`;
}

/** Makes events happen together and at once, without waiting for the cluster to come to rest. */
export function atOnce(events: readonly object[]): object[] {
  return events.map((event) => ({ ...event, afterPasses: 0 }));
}
