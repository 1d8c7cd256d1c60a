import * as z from 'zod';
import {
  compareStrings,
  completeResource,
  isServing,
  resourceKey,
  resourceRow,
  worksOn,
} from '../../../../placement/model/index.ts';
import { selects, type Selection } from '../../../command/index.ts';
import { notFound, EvenkeelError } from '../../../errors.ts';
import type { ResourceRow } from '../../../state/index.ts';
import { brokerShortage, warning } from '../broker-shortage.ts';
import { dryRunParams, previewSchema } from '../preview.ts';
import { changes, patchIn, writeResources } from '../resource-writes.ts';
import {
  counterSchema,
  kindSchema,
  nameSchema,
  newResourceParams,
  resourcePatchParams,
  resourceRowSchema,
  selectorSchema,
} from '../schemas/common.ts';
import { defineRead, defineWrite } from '../method.ts';
import { mapInSlices } from '../../../platform/slices.ts';
import { isService } from '../../../../placement/model/resource/resource.ts';

const resourceItem = resourceRowSchema
  .extend({
    resourceRevision: counterSchema.describe('the revision of its last change'),
    isService: z.literal(true).optional().describe('present if its shards run on workers'),
  })
  .meta({ id: 'ResourceItem' });
export type ResourceItem = z.output<typeof resourceItem>;
const byName = {
  kind: kindSchema.default('stream').describe('the kind of the resource'),
  name: nameSchema.describe('the name of the resource'),
};
const expectedRevision = counterSchema
  .optional()
  .describe('refuse with `conflict` unless this is the `resourceRevision`');

/**
 * Returns a resource for callers. `resourceRevision` is the revision of its last change, which a caller can
 * pass as `expectedRevision`.
 */
function resourceView(row: ResourceRow): ResourceItem {
  return Object.assign(
    resourceRow(row),
    { resourceRevision: row.revision },
    isService(row) && { isService: true as const },
  );
}

const list = defineRead({
  role: 'view',
  name: 'resource.list',
  summary: 'Returns the streams and caches',
  params: {
    kind: kindSchema.optional().describe('only resources of this kind'),
    selector: selectorSchema.optional(),
  },
  answer: { items: z.array(resourceItem).describe('sorted by kind and name') },
  http: { verb: 'GET', path: '/resources' },
  async handler({ node: { state }, clock, admitLarge, scope }, { kind = null, selector = null }) {
    await admitLarge();
    const rows = [...state.resources.values()]
      .filter(selects({ kind, selector }))
      .filter((row) => scope.hasResource(`${row.kind}:${row.name}`));
    rows.sort((a, b) => compareStrings(a.kind, b.kind) || compareStrings(a.name, b.name));
    return { revision: state.revision, items: await mapInSlices(rows, clock, resourceView) };
  },
});

const show = defineRead({
  role: 'view',
  name: 'resource.show',
  summary: 'Returns one stream or cache',
  params: byName,
  answer: {
    resource: resourceItem.describe('the stream or cache'),
    workers: z.int().min(0).optional().describe('how many workers run it, if it is for workers'),
  },
  http: { verb: 'GET', path: '/resources/{kind}/{name}' },
  handler({ node: { state } }, { kind, name }) {
    const row = state.resources.get(resourceKey({ kind, name }));
    if (row === undefined) throw notFound(kind, name);
    const resource = resourceView(row);
    if (!isService(row)) return { resource };
    const running = [...state.brokers.values()].filter(
      (each) => isServing(each) && worksOn(each.labels, resourceKey(row)),
    );
    return { resource, workers: running.length };
  },
});

const create = defineWrite({
  role: 'operate',
  name: 'resource.create',
  summary: 'Creates a stream or cache; the next pass places its shards',
  params: { ...newResourceParams, ...dryRunParams },
  answer: { changes, price: previewSchema, warning },
  http: { verb: 'POST', path: '/resources' },
  async handler(context, params) {
    const resource = resourceRow(completeResource(params));
    const answer = await writeResources(context, { type: 'createResource', resource }, params);
    return { ...answer, ...brokerShortage(context.node.state, [resource]) };
  },
});

const alter = defineWrite({
  role: 'operate',
  name: 'resource.alter',
  summary: 'Changes the given fields and keeps the others; the number of shards can only grow',
  params: { ...byName, expectedRevision, ...resourcePatchParams, ...dryRunParams },
  answer: { changes, price: previewSchema },
  http: { verb: 'PATCH', path: '/resources/{kind}/{name}' },
  handler(context, params) {
    const named = { kind: params.kind, name: params.name, expectedRevision: params.expectedRevision ?? null };
    return writeResources(context, { type: 'alterResource', ...named, ...patchIn(params) }, params);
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
  summary: 'Deletes a stream or cache and all its assignments, unless it is protected',
  params: { ...byName, expectedRevision, ...dryRunParams },
  answer: { changes, price: previewSchema },
  http: { verb: 'DELETE', path: '/resources/{kind}/{name}' },
  handler(context, { kind, name, ...params }) {
    const named = { kind, name, expectedRevision: params.expectedRevision ?? null };
    return writeResources(context, { type: 'deleteResource', ...named }, params);
  },
});

const manyParams = {
  kind: kindSchema.optional().describe('only resources of this kind'),
  selector: selectorSchema.optional(),
  all: z.boolean().default(false).describe('resources with any labels, in place of `selector`'),
  ...dryRunParams,
  unchangedSince: counterSchema
    .optional()
    .describe(
      'the `revision` of a dry run: refuse with `conflict` to alter or delete a resource written after it',
    ),
};

const manyAnswer = {
  created: counterSchema.describe('resources created'),
  altered: counterSchema.describe('resources altered; those that already have the settings do not count'),
  deleted: counterSchema.describe('resources deleted'),
  changes,
  price: previewSchema,
};

function selectionIn({ kind, selector, all }: z.output<z.ZodObject<typeof manyParams>>): Selection {
  if (all === (selector === undefined)) return { kind: kind ?? null, selector: selector ?? null };
  throw new EvenkeelError(
    'invalid_argument',
    `to say which resources are meant, give "selector" or "all"${all ? ', not both' : ''}`,
    { params: ['selector', 'all'] },
  );
}

const alterMany = defineWrite({
  role: 'operate',
  name: 'resources.alter',
  summary: 'Changes the given fields of all selected resources, or of none',
  params: { ...manyParams, ...resourcePatchParams },
  answer: manyAnswer,
  http: { verb: 'PATCH', path: '/resources' },
  handler(context, params) {
    const selection = selectionIn(params);
    const unchangedSince = params.unchangedSince ?? null;
    return writeResources(
      context,
      { type: 'alterResources', selection, patch: patchIn(params), unchangedSince },
      params,
    );
  },
});

const deleteMany = defineWrite({
  role: 'admin',
  name: 'resources.delete',
  summary: 'Deletes all selected resources, or none if one is protected',
  params: manyParams,
  answer: manyAnswer,
  http: { verb: 'DELETE', path: '/resources' },
  handler(context, params) {
    const selection = selectionIn(params);
    const unchangedSince = params.unchangedSince ?? null;
    return writeResources(context, { type: 'deleteResources', selection, unchangedSince }, params);
  },
});

const apply = defineWrite({
  role: 'operate',
  name: 'resources.apply',
  summary: 'Creates and alters the resources that differ from a list: all of them, or none',
  params: {
    resources: z
      .array(z.strictObject(newResourceParams))
      .readonly()
      .describe(
        'the resources as they should be; a field that is left out gets its default, but an existing resource keeps its `replicationFactor`, `minInSync`, `zonePolicy`, `constraints`, `protected` and `exclusive`',
      ),
    prune: z
      .boolean()
      .default(false)
      .describe('also delete the selected resources that the list lacks; needs the role `admin`'),
    ...manyParams,
  },
  answer: { ...manyAnswer, warning },
  http: { verb: 'PUT', path: '/resources' },
  async handler(context, { resources: wanted, ...params }) {
    if (!params.prune && (params.all || (params.selector ?? params.kind) !== undefined)) {
      throw new EvenkeelError(
        'invalid_argument',
        'a selection only says what may be deleted: give "prune" too, or leave it out',
        { params: ['prune'] },
      );
    }
    if (params.prune && !params.dryRun)
      context.authorization.require('admin', { method: 'resources.apply with prune' });
    const prune = params.prune ? selectionIn(params) : null;
    await context.catchUp();
    const { state } = context.node;
    const resources = wanted.map((each) => completeResource(each, state.resources.get(resourceKey(each))));
    const created = resources.filter((each) => !state.resources.has(resourceKey(each)));
    // The entry repeats settings that were read just now, so it must not undo a change that comes in between.
    const unchangedSince = Math.min(params.unchangedSince ?? Infinity, state.revision);
    const command = { type: 'applyResources', resources, prune, unchangedSince } as const;
    return { ...(await writeResources(context, command, params)), ...brokerShortage(state, created) };
  },
});

export const RESOURCE_METHODS = [list, show, create, alter, rename, remove, alterMany, deleteMany, apply];
