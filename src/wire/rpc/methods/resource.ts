import { z } from 'zod';
import { compareStrings, resourceKey, resourceRow, type ResourceKind } from '../../../../placement/index.ts';
import { EvenkeelError, noneNamed } from '../../../errors.ts';
import type { ResourceRow } from '../../../state/index.ts';
import {
  counterSchema,
  kindSchema,
  labelPatchSchema,
  labelsSchema,
  nameSchema,
  replicationFactorSchema,
  resourceRowSchema,
  shardCountSchema,
  zonePolicySchema,
} from '../schemas.ts';
import { defineRead, defineWrite } from '../method.ts';

const resourceItem = resourceRowSchema
  .extend({ resourceRevision: counterSchema.describe('the revision of its last change') })
  .meta({ id: 'ResourceItem' });
export type ResourceItem = z.output<typeof resourceItem>;
const byName = {
  kind: kindSchema.default('stream').describe('the kind of the resource'),
  name: nameSchema.describe('the name of the resource'),
};
const expectedRevision = counterSchema
  .optional()
  .describe('refuse with `conflict` unless this is the `resourceRevision`');

/** `resourceRevision` is the revision of the resource's last change, to give as `expectedRevision`. */
function resourceView(row: ResourceRow): ResourceItem {
  return { ...resourceRow(row), resourceRevision: row.revision };
}

const list = defineRead({
  role: 'view',
  name: 'resource.list',
  summary: 'Returns the streams and caches',
  params: { kind: kindSchema.optional().describe('only resources of this kind') },
  answer: { items: z.array(resourceItem).describe('sorted by kind and name') },
  http: { verb: 'GET', path: '/resources' },
  async handler({ node: { state }, admitLarge }, { kind }) {
    await admitLarge();
    const rows = [...state.resources.values()].filter((row) => kind === undefined || row.kind === kind);
    rows.sort((a, b) => compareStrings(resourceKey(a), resourceKey(b)));
    return { items: rows.map(resourceView) };
  },
});

const show = defineRead({
  role: 'view',
  name: 'resource.show',
  summary: 'Returns one stream or cache',
  params: byName,
  answer: { resource: resourceItem.describe('the stream or cache') },
  http: { verb: 'GET', path: '/resources/{kind}/{name}' },
  handler({ node: { state } }, { kind, name }) {
    const row = state.resources.get(resourceKey({ kind, name }));
    if (row === undefined) throw notFound(kind, name);
    return { resource: resourceView(row) };
  },
});

function notFound(kind: ResourceKind, name: string): EvenkeelError {
  return new EvenkeelError('not_found', noneNamed(kind, name));
}

const create = defineWrite({
  role: 'operate',
  name: 'resource.create',
  summary: 'Creates a stream or cache; the next pass places its shards',
  params: {
    ...byName,
    shards: shardCountSchema.describe('how many shards it has'),
    replicationFactor: replicationFactorSchema
      .default(1)
      .describe("copies of each shard, including the leader's"),
    durable: z.boolean().default(true).describe('whether its records must survive the loss of a leader'),
    zonePolicy: zonePolicySchema
      .nullable()
      .default(null)
      .describe('how copies spread over zones; `null` follows the policy'),
    labels: labelsSchema.default({}).describe('any text for your own use'),
  },
  answer: {},
  http: { verb: 'POST', path: '/resources' },
  async handler(context, { kind, name, shards, replicationFactor, durable, zonePolicy, labels }) {
    const resource = { kind, name, shards, replicationFactor, durable, zonePolicy, labels };
    const { revision } = await context.propose({ type: 'createResource', resource });
    return { revision };
  },
});

const alter = defineWrite({
  role: 'operate',
  name: 'resource.alter',
  summary: 'Changes the given fields and keeps the others; the number of shards can only grow',
  params: {
    ...byName,
    expectedRevision,
    shards: shardCountSchema.optional().describe('the new number of shards'),
    replicationFactor: replicationFactorSchema.optional().describe('the new number of copies of each shard'),
    zonePolicy: zonePolicySchema
      .nullable()
      .optional()
      .describe('how copies spread over zones; `null` follows the policy'),
    labels: labelPatchSchema.optional().describe('labels to set; `null` removes one'),
  },
  answer: {},
  http: { verb: 'PATCH', path: '/resources/{kind}/{name}' },
  async handler(context, { kind, name, expectedRevision: expected, ...given }) {
    const { shards, replicationFactor, zonePolicy, labels } = given;
    const patch = {
      ...(shards !== undefined && { shards }),
      ...(replicationFactor !== undefined && { replicationFactor }),
      ...(zonePolicy !== undefined && { zonePolicy }),
      ...(labels !== undefined && { labels }),
    };
    if (Object.keys(patch).length === 0) {
      const keys = '"shards", "replicationFactor", "zonePolicy" or "labels"';
      const text = `there is nothing to change; give ${keys}`;
      throw new EvenkeelError('invalid_argument', text);
    }
    const { revision } = await context.propose({
      type: 'alterResource',
      kind,
      name,
      expectedRevision: expected ?? null,
      ...patch,
    });
    return { revision };
  },
});

const rename = defineWrite({
  role: 'admin',
  name: 'resource.rename',
  summary: 'Gives a stream or cache another name; its shards keep their records, leaders and copies',
  params: { ...byName, to: nameSchema.describe('the new name'), expectedRevision },
  answer: {},
  http: { verb: 'POST', path: '/resources/{kind}/{name}/rename' },
  async handler(context, { kind, name, to, expectedRevision: expected }) {
    const { revision } = await context.propose({
      type: 'renameResource',
      kind,
      name,
      to,
      expectedRevision: expected ?? null,
    });
    return { revision };
  },
});

const remove = defineWrite({
  role: 'admin',
  name: 'resource.delete',
  summary: 'Deletes a stream or cache and all its assignments',
  params: { ...byName, expectedRevision },
  answer: {},
  http: { verb: 'DELETE', path: '/resources/{kind}/{name}' },
  async handler(context, { kind, name, expectedRevision: expected }) {
    const command = { type: 'deleteResource', kind, name, expectedRevision: expected ?? null } as const;
    const { revision } = await context.propose(command);
    return { revision };
  },
});

export const RESOURCE_METHODS = [list, show, create, alter, rename, remove];
