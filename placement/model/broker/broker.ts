import { versionOf } from '../features.ts';
import { patchOf, type FieldTable, type RowOf } from '../fields/field.ts';
import { inOrder } from '../fields/order.ts';

/**
 * - `live`: serves and takes shards
 * - `draining`: serves, but takes no more shards
 * - `down`: declared dead after its silence
 * - `left`: deregistered
 */
export const LIFECYCLES = ['live', 'draining', 'down', 'left'] as const;
/** Whether a broker serves, and whether it takes shards. */
export type Lifecycle = (typeof LIFECYCLES)[number];

const id = {
  type: 'id',
  meaning: 'a segment: a letter or digit, then up to 127 letters, digits, `.`, `_`, `-`',
} as const;

/** The settings that a broker sends with each registration and that affect placement. */
export const brokerSettings = {
  zone: {
    type: 'id',
    nullable: true,
    default: null,
    meaning: 'its rack or zone; `null`: the broker is a zone of its own',
  },
  maxShards: {
    type: 'integer',
    min: 0,
    max: 1_000_000,
    nullable: true,
    default: null,
    meaning: 'the most copies it may have, leaders and followers together; `null`: no limit',
  },
  weight: {
    type: 'integer',
    min: 1,
    max: 1_000,
    default: 1,
    meaning: 'its share of leaders and copies, relative to the other brokers',
  },
} as const satisfies FieldTable;

export interface BrokerSettings extends RowOf<typeof brokerSettings> {}

/**
 * Picks the broker settings out of an object that also has other options. Settings that are not set are left
 * out.
 */
export const settingsOf: (options: Partial<BrokerSettings>) => Partial<BrokerSettings> = inOrder(
  patchOf(brokerSettings),
);

/** The modes: temporary states that limit what a broker is given. */
export const MODES = ['maintenance', 'cordon', 'damping'] as const;

/** The name of a mode. */
export type Mode = (typeof MODES)[number];

/**
 * The fields of a broker's mode. A mode is in force as long as the row has it, because the Raft leader
 * removes a mode whose time is over.
 */
const modeFields = {
  untilMs: { type: 'counter', meaning: 'when it ends' },
  reason: { type: 'text', default: '', meaning: 'why it was switched on, for people' },
} as const satisfies FieldTable;

const mode = { type: 'record', of: modeFields, optional: true } as const;

const labelsField = { type: 'map', meaning: 'what the constraints of resources select it by' } as const;

/** The settings that an operator may override. */
export const overridableFields = patchOf({ ...brokerSettings, labels: labelsField });

/** What a broker may report about its own disk. */
export const DISK_HEALTHS = ['ok', 'slow', 'failed'] as const;
/** How a broker judges its own disk. */
export type DiskHealth = (typeof DISK_HEALTHS)[number];

/** A broker as the cluster file describes it and the planner reads it. */
export const brokerFields = {
  id,
  zone: brokerSettings.zone,
  lifecycle: {
    type: 'oneOf',
    of: LIFECYCLES,
    derived: '`draining` if `drain`, else `live`',
    meaning:
      '`live`: in use; `draining`: it gives its shards away; `down`: declared dead after its silence; `left`: deregistered',
  },
  drain: {
    type: 'boolean',
    derived: 'as `lifecycle`',
    meaning:
      'whether the broker should be emptied, as an operator or the broker itself asked; registering again does not change it',
  },
  maxShards: brokerSettings.maxShards,
  weight: brokerSettings.weight,
  incarnation: {
    type: 'counter',
    default: 0,
    meaning:
      'increases with each registration, but not when a process reconnects. It is not a count: a new id starts above every removed broker, and an import may raise it',
  },
  registeredAtMs: { type: 'counter', default: 0, meaning: 'when it last registered' },
  downSinceMs: {
    type: 'counter',
    nullable: true,
    default: null,
    meaning: 'when it was last heard, if it is silent; else `null`',
  },
  shutdown: {
    type: 'oneOf',
    of: ['stopping', 'stopped'],
    optional: true,
    meaning:
      '`stopping`: it hands its leaderships over; `stopped`: it is down or has left, and ended its lease itself',
  },
  disk: {
    type: 'oneOf',
    of: ['slow', 'failed'],
    optional: true,
    meaning:
      'what its process reports about its disk, which is `slow` or hangs (`failed`); it then hands its leaderships over and gets nothing new',
  },
  evicted: {
    type: 'oneOf',
    of: ['operator', 'unresponsive'],
    optional: true,
    meaning:
      'why it was evicted: by an `operator`, or as `unresponsive` after missed deadlines. It then counts as `left`, and may not register',
  },
  labels: overridableFields.labels,
  maintenance: {
    ...mode,
    meaning: '`untilMs`, `reason`: it hands its leaderships over, keeps its copies and gets nothing new',
  },
  cordon: { ...mode, meaning: '`untilMs`, `reason`: it keeps what it has and gets nothing new' },
  damping: {
    ...mode,
    meaning:
      '`untilMs`, `reason`: it gets no leaderships back for a while. An empty reason means that it has crashed or went down too often',
  },
  downsAtMs: {
    type: 'list',
    of: { type: 'counter' },
    max: 16,
    optional: true,
    meaning: 'when it fell silent lately, the oldest first; maintenance and clean stops do not count',
  },
  registered: {
    type: 'record',
    of: overridableFields,
    optional: true,
    meaning:
      'for each of `zone`, `maxShards`, `weight` and `labels` that an operator overrides: the value that it registered with',
  },
  untried: {
    type: 'boolean',
    optional: true,
    since: versionOf('containment'),
    meaning: 'it is a worker whose release has not served a shard yet, while another release runs',
  },
  redeployed: {
    type: 'boolean',
    optional: true,
    since: versionOf('containment'),
    meaning: 'it is a worker, and the process before it under its id ran another release',
  },
  unreachable: {
    type: 'boolean',
    optional: true,
    since: versionOf('unreachableBrokers'),
    meaning:
      'other brokers cannot reach it at its address, so it gets no leadership of a durable shard that another broker can take',
  },
} as const satisfies FieldTable;

/** A broker or a worker, with its settings and its lifecycle. */
export interface Broker extends RowOf<typeof brokerFields> {}

/** Whether a broker with this lifecycle serves its shards. */
export function isServing(broker: Pick<Broker, 'lifecycle'> | undefined): boolean {
  return broker?.lifecycle === 'live' || broker?.lifecycle === 'draining';
}

/** Whether a broker may take shards. */
export function isLive(broker: Broker | undefined): boolean {
  return broker?.lifecycle === 'live' && !broker.drain;
}

/** Returns a key for the zone of a broker. A broker without a zone is a zone of its own. */
export function zoneOf(id: string, brokers: ReadonlyMap<string, Broker>): string {
  return brokers.get(id)?.zone ?? `/${id}`;
}

/** The number of zones that these brokers span. */
export function zonesOf(ids: readonly string[], brokers: ReadonlyMap<string, Broker>): number {
  return new Set(ids.map((one) => zoneOf(one, brokers))).size;
}

/**
 * Returns the broker with its drain switched on or off. A broker that is down or has left keeps its
 * lifecycle.
 */
export function withDrain<Row extends Broker>(broker: Row, drain: boolean): Row {
  const lifecycle = isServing(broker) ? (drain ? 'draining' : 'live') : broker.lifecycle;
  return { ...broker, drain, lifecycle };
}

/** What a broker sends when it registers. */
export const registrationFields = {
  id,
  zone: brokerSettings.zone,
  addresses: { type: 'map', meaning: 'by listener name: `host:port`' },
  maxShards: brokerSettings.maxShards,
  weight: brokerSettings.weight,
  labels: { ...labelsField, default: {} },
  storeId: {
    type: 'text',
    nullable: true,
    default: null,
    meaning: 'the id of its store; `null`: it has none, and none of its copies counts as in sync',
  },
  starts: {
    type: 'counter',
    nullable: true,
    default: null,
    meaning: 'how often its store was opened, including this time; `null`: not counted',
  },
} as const satisfies FieldTable;

export interface BrokerRegistration extends RowOf<typeof registrationFields> {}

const ordered = inOrder(brokerFields);

/** Returns the broker's fields for the cluster file, without empty labels and other properties of the row. */
export function brokerRow(row: Broker): Broker {
  const { labels = {}, ...unlabelled } = row;
  return ordered(Object.keys(labels).length === 0 ? unlabelled : row);
}
