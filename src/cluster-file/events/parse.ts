import * as z from 'zod';
import {
  clusterFile,
  completeResource,
  DEFAULT_MODE_MS,
  DEFAULT_PAUSE_MS,
  DEFAULT_POLICY,
  DISK_HEALTHS,
  KINDS,
  MAX_LOAD,
  MAX_SIZE_BYTES,
  MOVE_ROLES,
  overridableFields,
  overrideFields,
  patchLabels,
  policyFields,
  resourceKey,
  resourceRow,
  resourceSettings,
  type Broker,
  type Mode,
  type PauseChange,
  type Resource,
} from '../../../placement/model/index.ts';
import type { WhatIfEvent } from '../../../placement/index.ts';
import {
  brokerProblem,
  clusterProblem,
  commandProblem,
  idProblem,
  MAX_SHARDS,
  notAShard,
  parseResource,
  parseShard,
  pauseProblem,
  policyProblem,
  quote,
  resourceNameProblem,
  resourceProblem,
  type Problem,
} from '../../command/index.ts';
import { parseDocument } from '../../platform/encoding/document.ts';
import { didYouMean, similar } from '../../platform/text/similar.ts';
import { givenSettings, invalid, throwIfProblem, type Reader } from './reader.ts';
import { checked } from '../parse.ts';
import { checkAsLive, MANY_READERS, resourcePatchSchema, wantedResourceSchema } from './resources.ts';
import { brokerSchema, policyPatchSchema, resourceSchema, FILE_VALUES } from '../schema.ts';
import { rowSchema } from '../table-schema.ts';
import { EXTENSION_KEY } from '../usual-forms.ts';

const MAX_EVENTS = 1_000_000;

const id = z.string().refine((text) => idProblem('broker id', text) === null, {
  error: ({ input }) => idProblem('broker id', String(input)) ?? undefined,
});
const timing = z.object({
  afterMs: z.int().min(0).max(policyFields.settleMs.max).optional(),
  afterPasses: z.int().min(0).optional(),
});

const modeSchema = z.preprocess(
  (value) => (typeof value === 'string' ? { id: value } : value),
  z.strictObject({ id, forMs: z.int().optional(), reason: z.string().default('') }),
);
const scope = z.strictObject({ broker: id.optional(), resource: z.string().optional() });

const measureSchema = z.strictObject({
  shard: z.string(),
  load: z.number().min(0).max(MAX_LOAD).nullable().exactOptional(),
  sizeBytes: z.int().min(0).max(MAX_SIZE_BYTES).nullable().exactOptional(),
});

/** The schema of the value of each kind of event. */
const ACTIONS = {
  join: brokerSchema,
  drain: id,
  undrain: id,
  maintenance: modeSchema,
  endMaintenance: id,
  cordon: modeSchema,
  uncordon: id,
  undamp: id,
  override: rowSchema(overrideFields, FILE_VALUES).extend({ id }),
  down: id,
  up: id,
  remove: id,
  shutdown: id,
  evict: z.strictObject({ id, force: z.boolean().default(false) }),
  readmit: id,
  unresponsive: id,
  disk: z.strictObject({ id, health: z.enum(DISK_HEALTHS) }),
  create: wantedResourceSchema,
  delete: z.string(),
  rename: z.strictObject({ resource: z.string(), to: z.string() }),
  setBroker: rowSchema(overridableFields, FILE_VALUES).extend({ id }),
  setResource: resourcePatchSchema.extend({ kind: z.enum(KINDS).default('stream'), name: z.string() }),
  setPolicy: policyPatchSchema,
  move: z.strictObject({
    shard: z.string(),
    to: id,
    role: z.enum(MOVE_ROLES).default('leader'),
    from: id.nullable().default(null),
    replace: z.boolean().default(false),
  }),
  cancel: z.string(),
  cancelAll: scope,
  pause: scope.extend({ forMs: z.int().default(DEFAULT_PAUSE_MS), reason: z.string().default('') }),
  resume: scope,
  placement: z.enum(['approve', 'discard', 'rebalance']),
  inSync: z.strictObject({ shard: z.string(), inSync: z.array(id) }),
  measure: z.array(measureSchema).min(1).max(MAX_SHARDS),
};

type ActionName = keyof typeof ACTIONS | keyof typeof MANY_READERS;

/**
 * Reads the text of an events file: JSON or YAML.
 *
 * @param name how error messages call the file
 * @throws EvenkeelError that says which event is wrong, and why
 */
export function parseEvents(text: string, name: string): readonly WhatIfEvent[] {
  const json = checked(
    z.array(z.record(z.string(), z.unknown())).max(MAX_EVENTS),
    parseDocument(text, name),
    name,
  );
  return json.map((event, i) => readEvent(event, `${name}[${i}]`));
}

function readEvent(source: Record<string, unknown>, name: string): WhatIfEvent {
  const timingKeys = Object.keys(timing.shape);
  const keys = Object.keys(source).filter((key) => !timingKeys.includes(key) && !EXTENSION_KEY.test(key));
  const known = Object.keys(READERS);
  const advice = `write one of ${known.join(', ')}`;
  const unknown = keys.find((key): boolean => !isAction(key));
  if (unknown !== undefined) {
    const hint = didYouMean(similar(unknown, [...known, ...timingKeys])) ?? advice;
    throw invalid(name, `${quote(unknown)} is not a known event: ${hint}`);
  }
  const [key, ...others] = keys.filter(isAction);
  if (key === undefined) throw invalid(name, `has no event: ${advice}`);
  if (others.length > 0)
    throw invalid(name, `has both ${key} and ${others.map(quote).join(', ')}: write one event each`);
  const { afterMs: after, afterPasses: passes } = checked(timing, source, name);
  if (after !== undefined && passes !== undefined)
    throw invalid(name, 'has both afterMs and afterPasses: leave one out');
  const action = READERS[key](source[key], `${name}.${key}`);
  return {
    action,
    afterMs: after ?? null,
    ...(passes !== undefined && { afterPasses: passes }),
    check: (rows) => checkAsLive(action, rows),
    source,
  };
}

const READERS: Record<ActionName, Reader> = {
  join: (value, name) => {
    const broker = checked(ACTIONS.join, value, name);
    throwIfProblem(name, joinProblem(broker));
    return { type: 'join', broker };
  },
  drain: (value, name) => ({ type: 'drain', broker: checked(id, value, name) }),
  undrain: (value, name) => ({ type: 'undrain', broker: checked(id, value, name) }),
  maintenance: beginning('maintenance'),
  endMaintenance: ending('maintenance'),
  cordon: beginning('cordon'),
  uncordon: ending('cordon'),
  undamp: ending('damping'),
  override: (value, name) => {
    const { id: broker, ...change } = checked(ACTIONS.override, value, name);
    const problem = commandProblem({ type: 'overrideBroker', broker, change });
    throwIfProblem(name, problem);
    return { type: 'override', broker, change };
  },
  down: (value, name) => ({ type: 'down', broker: checked(id, value, name) }),
  up: (value, name) => ({ type: 'up', broker: checked(id, value, name) }),
  remove: (value, name) => ({ type: 'remove', broker: checked(id, value, name) }),
  shutdown: (value, name) => ({ type: 'shutdown', broker: checked(id, value, name) }),
  evict: (value, name) => {
    const { id: broker, force } = checked(
      ACTIONS.evict,
      typeof value === 'string' ? { id: value } : value,
      name,
    );
    return { type: 'evict', broker, force };
  },
  readmit: (value, name) => ({ type: 'readmit', broker: checked(id, value, name) }),
  unresponsive: (value, name) => ({ type: 'unresponsive', broker: checked(id, value, name) }),
  disk: (value, name) => {
    const { id: broker, health } = checked(ACTIONS.disk, value, name);
    return { type: 'disk', broker, health };
  },
  create: (value, name) => {
    const resource = resourceRow(completeResource(checked(ACTIONS.create, value, name)));
    throwIfProblem(name, resourceProblem(resource));
    return { type: 'create', resource };
  },
  delete: (value, name) => ({
    type: 'delete',
    resource: resourceIn(checked(ACTIONS.delete, value, name), name),
  }),
  rename: (value, name) => {
    const { resource, to } = checked(ACTIONS.rename, value, name);
    const problem = resourceNameProblem(to);
    if (problem !== null) throw invalid(name, problem);
    return { type: 'rename', resource: resourceIn(resource, name), to };
  },
  setBroker: (value, name) => {
    const { id: broker, ...given } = checked(ACTIONS.setBroker, value, name);
    const patch = givenSettings(given, name);
    const probe = { ...brokerSchema.parse({ id: broker }), ...patch };
    throwIfProblem(name, brokerProblem(probe));
    return { type: 'setBroker', id: broker, patch };
  },
  setResource: (value, name) => {
    const { kind, name: resource, ...given } = checked(ACTIONS.setResource, value, name);
    const patch = givenSettings(given, name);
    const probe: Resource = {
      ...resourceSchema.parse({
        kind,
        name: resource,
        shards: 1,
        replicationFactor: resourceSettings.replicationFactor.max,
      }),
      ...patch,
      labels: patchLabels({}, patch.labels ?? {}),
    };
    const key = resourceKey(probe);
    throwIfProblem(name, resourceProblem(probe));
    return { type: 'setResource', resource: key, patch };
  },
  ...MANY_READERS,
  setPolicy: (value, name) => {
    const patch = givenSettings(checked(ACTIONS.setPolicy, value, name), name);
    throwIfProblem(name, policyProblem(patch));
    return { type: 'setPolicy', patch };
  },
  move: (value, name) => {
    const { shard, to, role, from, replace } = checked(ACTIONS.move, value, name);
    return { type: 'move', shard: shardsIn(shard, name), to, role, from, ...(replace && { replace }) };
  },
  cancel: (value, name) => ({ type: 'cancel', shard: shardsIn(checked(ACTIONS.cancel, value, name), name) }),
  cancelAll: (value, name) => {
    const given = checked(scope, value, name);
    if (Object.keys(given).length === 0) return { type: 'cancelAll', scope: 'all', name: '' };
    return { type: 'cancelAll', ...scopeIn(given, name) };
  },
  pause: (value, name) => {
    const { forMs, reason, ...given } = checked(ACTIONS.pause, value, name);
    const change = { ...scopeIn(given, name), forMs, reason };
    throwIfProblem(name, pauseProblem(change));
    return { type: 'pause', ...change };
  },
  resume: (value, name) => ({
    type: 'pause',
    ...scopeIn(checked(scope, value, name), name),
    forMs: null,
    reason: '',
  }),
  placement: (value, name) => ({ type: 'placement', verb: checked(ACTIONS.placement, value, name) }),
  inSync: (value, name) => {
    const { shard, inSync } = checked(ACTIONS.inSync, value, name);
    if (new Set(inSync).size < inSync.length) throw invalid(name, 'a broker is listed twice');
    return { type: 'inSync', shard: shardsIn(shard, name), inSync };
  },
  measure: (value, name) => {
    const rows = Array.isArray(value)
      ? checked(ACTIONS.measure, value, name)
      : [checked(measureSchema, value, name)];
    const empty = rows.find(({ load, sizeBytes }) => load === undefined && sizeBytes === undefined);
    if (empty !== undefined) throw invalid(name, `give ${quote(empty.shard)} a load, a sizeBytes or both`);
    return { type: 'measure', shards: rows.map((row) => ({ ...row, shard: shardsIn(row.shard, name) })) };
  },
};

function beginning(mode: keyof typeof DEFAULT_MODE_MS): Reader {
  return (value, name) => {
    const { id: broker, forMs = DEFAULT_MODE_MS[mode], reason } = checked(modeSchema, value, name);
    const action = { type: 'setMode', broker, mode, forMs, reason } as const;
    throwIfProblem(name, commandProblem(action));
    return action;
  };
}

function ending(mode: Mode): Reader {
  return (value, name) => ({
    type: 'setMode',
    broker: checked(id, value, name),
    mode,
    forMs: null,
    reason: '',
  });
}

function isAction(key: string): key is ActionName {
  return Object.hasOwn(READERS, key);
}

/** Checks a joining broker: it must be up, and valid as a cluster of one broker. */
function joinProblem(broker: Broker): Problem | null {
  const { lifecycle, downSinceMs } = broker;
  if (lifecycle === 'down' || lifecycle === 'left' || downSinceMs !== null) {
    const message = `broker ${broker.id} joins, so it is up: leave out lifecycle and downSinceMs, and add a down event`;
    return { code: 'invalid_argument', message };
  }
  return clusterProblem(
    clusterFile({ brokers: [broker], resources: [], assignments: [], policy: DEFAULT_POLICY }),
  );
}

/** Returns the key of a resource, such as `stream:x`. The kind may be missing in the text. */
function resourceIn(text: string, name: string): string {
  const resource = parseResource(text);
  if (resource === null)
    throw invalid(name, `${quote(text)} is not a resource: write <kind>:<name>, such as stream:orders`);
  return resourceKey(resource);
}

function scopeIn(
  { broker, resource }: z.output<typeof scope>,
  name: string,
): Pick<PauseChange, 'scope' | 'name'> {
  if (broker !== undefined && resource === undefined) return { scope: 'broker', name: broker };
  if (broker === undefined && resource !== undefined)
    return { scope: 'resource', name: resourceIn(resource, name) };
  throw invalid(name, 'give either a broker or a resource');
}

/** Returns the key of a shard, or `<resource>/*` for all shards of a resource. */
function shardsIn(text: string, name: string): string {
  if (text.endsWith('/*')) return `${resourceIn(text.slice(0, -2), name)}/*`;
  const full = text.includes(':') ? text : `stream:${text}`;
  if (parseShard(full) === null) throw invalid(name, notAShard(text));
  return full;
}
