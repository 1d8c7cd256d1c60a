import { hasWorkerLabel } from '../broker/workers.ts';
import { versionOf } from '../features.ts';
import { constraintFields, zoneList } from './constraints.ts';
import type { FieldTable, RowOf } from '../fields/field.ts';
import { inOrder } from '../fields/order.ts';
import { policyFields, ZONE_POLICIES } from '../policy.ts';
import { KINDS, resourceKey } from '../fields/names.ts';

/** The settings of a resource that can change after its creation. */
export const resourceSettings = {
  shards: { type: 'integer', min: 1, max: 100_000, meaning: 'how many; the number can only grow' },
  replicationFactor: {
    type: 'integer',
    min: 1,
    max: 16,
    default: 1,
    meaning: 'copies of each shard, including the leader',
  },
  minInSync: {
    type: 'integer',
    min: 1,
    max: 16,
    optional: true,
    meaning:
      'with fewer copies in sync, the leader refuses appends; at most `replicationFactor`. If absent it is 1, and a durable resource gets 2 once every shard has three copies in sync',
  },
  zonePolicy: {
    type: 'oneOf',
    of: ZONE_POLICIES,
    nullable: true,
    default: null,
    meaning:
      "`broker` balances the brokers, even if shards then span fewer zones; `zone` spans the most zones; `majority` keeps under half of the copies in each zone; `null`: as the cluster's policy says",
  },
  labels: { type: 'map', default: {}, meaning: 'a string map, at most 4 KiB' },
  constraints: {
    type: 'record',
    of: constraintFields,
    nullable: true,
    optional: true,
    meaning:
      'the brokers that may have its copies: `brokers` and `notBrokers` by label, `zones` and `notZones`',
  },
  leaderZones: {
    ...zoneList,
    nullable: true,
    meaning:
      "the zones for its leaders, the first choice first; `[]`: any; `null`: as the cluster's policy says",
  },
  settleMs: {
    type: 'integer',
    min: 0,
    max: policyFields.ephemeralSettleMs.max,
    nullable: true,
    optional: true,
    since: versionOf('ownPace'),
    meaning:
      "if it is ephemeral: its own `ephemeralSettleMs`, also while workers are being replaced; `null`: as the cluster's policy says",
  },
  movesPerBroker: {
    type: 'integer',
    min: 1,
    max: policyFields.ephemeralMovesPerBroker.max,
    nullable: true,
    optional: true,
    since: versionOf('ownPace'),
    meaning: "if it is ephemeral: its own `ephemeralMovesPerBroker`; `null`: as the cluster's policy says",
  },
  protected: {
    type: 'boolean',
    optional: true,
    meaning: '`true`: it refuses what cannot be undone, such as its deletion',
  },
  exclusive: {
    type: 'boolean',
    optional: true,
    since: versionOf('nonExclusive'),
    meaning:
      '`false`: owners serve without a lease and are replaced as soon as they are probably gone, so a shard may have two for a while. It cannot be undone',
  },
} as const satisfies FieldTable;

/** A stream or a cache, as the cluster file describes it and the planner reads it. */
export const resourceFields = {
  kind: { type: 'oneOf', of: KINDS, default: 'stream', meaning: 'part of its key, `stream:orders`' },
  name: { type: 'resourceName', meaning: '1 to 3 segments joined by `/`' },
  id: {
    type: 'text',
    optional: true,
    meaning:
      'the key by which brokers know it, if a rename has made that differ from its own. It never changes',
  },
  shards: resourceSettings.shards,
  replicationFactor: resourceSettings.replicationFactor,
  minInSync: resourceSettings.minInSync,
  nextMinInSync: {
    ...resourceSettings.minInSync,
    since: versionOf('nextMinInSync'),
    meaning: 'ignored; cluster version 9 stores it after a raise of `replicationFactor`',
  },
  durable: {
    type: 'boolean',
    default: true,
    meaning: '`false`: ephemeral, without a log to hand over',
  },
  zonePolicy: resourceSettings.zonePolicy,
  labels: resourceSettings.labels,
  constraints: resourceSettings.constraints,
  leaderZones: resourceSettings.leaderZones,
  settleMs: resourceSettings.settleMs,
  movesPerBroker: resourceSettings.movesPerBroker,
  protected: resourceSettings.protected,
  exclusive: resourceSettings.exclusive,
} as const satisfies FieldTable;

const { id: _id, nextMinInSync: _next, ...chosen } = resourceFields;
/** The fields of a resource in a command that creates it. */
export const newResourceFields = chosen;

const { default: _oneCopy, ...replicationFactor } = resourceSettings.replicationFactor;
const { default: _ofCluster, ...zonePolicy } = resourceSettings.zonePolicy;
/** The fields that a caller chooses for a resource. `completeResource` fills in those that have no default here. */
export const wantedResourceFields = {
  ...newResourceFields,
  replicationFactor: {
    ...replicationFactor,
    optional: true,
    meaning: `${replicationFactor.meaning}; a new resource gets 3 if it is durable, and otherwise 1`,
  },
  minInSync: {
    ...resourceSettings.minInSync,
    meaning:
      'with fewer copies in sync, the leader refuses appends; a new resource gets 2 if it is durable and has three copies or more, and otherwise 1',
  },
  zonePolicy: { ...zonePolicy, optional: true },
} as const satisfies FieldTable;

export interface ResourceSettings extends RowOf<typeof resourceSettings> {}

/** A named set of shards, such as a stream or a cache, with its settings. */
export interface Resource extends RowOf<typeof resourceFields> {}

/** Returns the resource's fields for the cluster file, without other properties of the row. */
export const resourceRow: (row: Resource) => Resource = inOrder(resourceFields);

/** Why a shard with these copies in sync takes no appends, or `null` if it has enough. */
export function tooFewInSync(
  inSync: readonly string[],
  { minInSync = 1 }: Pick<Resource, 'minInSync'>,
): string | null {
  if (inSync.length >= minInSync) return null;
  return `it has ${inSync.length} of the ${minInSync} copies in sync that an append needs (minInSync)`;
}

/** What is wrong with the `minInSync` of a resource, or `null`. */
export function minInSyncProblem({ name, minInSync = 1, replicationFactor }: Resource): string | null {
  if (minInSync >= 1 && minInSync <= replicationFactor) return null;
  return `resource ${name}: minInSync ${minInSync} must be 1 to its replicationFactor ${replicationFactor}`;
}

/**
 * Adds the way out to the text of `minInSyncProblem`, and returns other texts as they are. That text itself cannot
 * change, because the state keeps it as the answer to a request, and nodes of two releases must agree on the state.
 */
export function withMinInSyncAdvice(problem: string): string {
  const factor = /minInSync \d+ must be 1 to its replicationFactor (\d+)$/.exec(problem)?.[1];
  if (factor === undefined) return problem;
  return `${problem}: give more copies, or also --min-in-sync ${factor} (minInSync in a file or a call)`;
}

/**
 * Returns the key by which brokers know a resource, which is usually the key that the resource was created
 * with. A rename does not change this id.
 */
export function resourceId(resource: Resource): string {
  return resource.id ?? resourceKey(resource);
}

/** Returns the resource with another name and the same id. */
export function withName<Row extends Resource>(resource: Row, name: string): Row {
  return withId({ ...resource, name }, resourceId(resource));
}

/** Gives a new resource its id: its key, or `stream:orders@2` and so on if a renamed resource has that id. */
export function withFreeId(resource: Resource, isTaken: (id: string) => boolean): Resource {
  const key = resourceKey(resource);
  let id = key;
  for (let n = 2; isTaken(id); n++) id = `${key}@${n}`;
  return withId(resource, id);
}

function withId<Row extends Resource>(resource: Row, id: string): Row {
  const { id: _id, ...plain } = resource;
  return id === resourceKey(resource) ? (plain as Row) : { ...resource, id };
}

/**
 * Returns a warning for an operator who gives up a durable shard that is not exclusive: its leader may still
 * be acknowledging appends.
 */
export function cutOffText(leader: string): string {
  return `If ${leader} is only cut off from the nodes, it may go on acknowledging appends, and keeps those aside when it returns`;
}

/** Whether the resource is reserved for workers. */
export function isService({ constraints }: Pick<Resource, 'constraints'>): boolean {
  return hasWorkerLabel(constraints?.brokers);
}
