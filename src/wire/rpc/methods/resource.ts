import { z } from 'zod';
import { compareStrings, resourceKey, resourceRow, type ResourceKind } from '../../../../placement/index.ts';
import { EvenkeelError } from '../../../errors.ts';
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

const resourceItem = resourceRowSchema.extend({ resourceRevision: counterSchema });
export type ResourceItem = z.output<typeof resourceItem>;
const byName = { kind: kindSchema.default('stream'), name: nameSchema };
/** A `resourceRevision` from a read. The write is refused if the resource has changed since. */
const expectedRevision = counterSchema.optional();

/** `resourceRevision` is the revision of the resource's last change, to give as `expectedRevision`. */
function resourceView(row: ResourceRow): ResourceItem {
  return { ...resourceRow(row), resourceRevision: row.revision };
}

const list = defineRead({
  role: 'view',
  name: 'resource.list',
  summary: 'Returns the streams and caches',
  params: { kind: kindSchema.optional() },
  answer: { items: z.array(resourceItem) },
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
  answer: { resource: resourceItem },
  http: { verb: 'GET', path: '/resources/{kind}/{name}' },
  handler({ node: { state } }, { kind, name }) {
    const row = state.resources.get(resourceKey({ kind, name }));
    if (row === undefined) throw notFound(kind, name);
    return { resource: resourceView(row) };
  },
});

function notFound(kind: ResourceKind, name: string): EvenkeelError {
  return new EvenkeelError('not_found', `the ${kind} "${name}" does not exist`);
}

const create = defineWrite({
  role: 'operate',
  name: 'resource.create',
  summary: 'Creates a stream or cache; the next pass places its shards',
  params: {
    ...byName,
    shards: shardCountSchema,
    replicationFactor: replicationFactorSchema.default(1),
    durable: z.boolean().default(true),
    zonePolicy: zonePolicySchema.nullable().default(null),
    labels: labelsSchema.default({}),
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
    shards: shardCountSchema.optional(),
    replicationFactor: replicationFactorSchema.optional(),
    zonePolicy: zonePolicySchema.nullable().optional(),
    labels: labelPatchSchema.optional(),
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
      const keys = 'shards, replicationFactor, zonePolicy, labels';
      const text = `resource.alter: there is nothing to change; give one or more of ${keys}`;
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

export const RESOURCE_METHODS = [list, show, create, alter, remove];
