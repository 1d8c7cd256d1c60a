import * as z from 'zod';
import type { Selection } from '../../../command/index.ts';
import { EvenkeelError } from '../../../errors.ts';
import { defineWrite } from '../method.ts';
import { price, trialParams } from '../price.ts';
import { changes, patchIn, writeResources } from '../resource-writes.ts';
import {
  counterSchema,
  kindSchema,
  newResourceParams,
  resourcePatchParams,
  selectorSchema,
} from '../schemas/common.ts';

const manyParams = {
  kind: kindSchema.optional().describe('only resources of this kind'),
  selector: selectorSchema.optional(),
  all: z.boolean().default(false).describe('resources with any labels, in place of `selector`'),
  ...trialParams,
  unchangedSince: counterSchema
    .optional()
    .describe(
      'the `revision` of a dry run: refuse with `conflict` to alter or delete a resource written after it',
    ),
};

const answer = {
  created: counterSchema.describe('resources created'),
  altered: counterSchema.describe('resources altered; those that already have the settings do not count'),
  deleted: counterSchema.describe('resources deleted'),
  changes,
  price,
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
  answer,
  http: { verb: 'PATCH', path: '/resources' },
  handler(context, params) {
    const [selection, unchangedSince] = [selectionIn(params), params.unchangedSince ?? null];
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
  answer,
  http: { verb: 'DELETE', path: '/resources' },
  handler(context, params) {
    const [selection, unchangedSince] = [selectionIn(params), params.unchangedSince ?? null];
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
        'the resources as they should be; a field that is left out gets its default, except `protected`',
      ),
    prune: z
      .boolean()
      .default(false)
      .describe('also delete the selected resources that the list lacks; needs the role `admin`'),
    ...manyParams,
  },
  answer,
  http: { verb: 'PUT', path: '/resources' },
  handler(context, { resources, ...params }) {
    if (!params.prune && (params.all || (params.selector ?? params.kind) !== undefined)) {
      throw new EvenkeelError(
        'invalid_argument',
        'a selection only says what may be deleted: give "prune" too, or leave it out',
        { params: ['prune'] },
      );
    }
    if (params.prune && !params.dryRun)
      context.authorization.require('admin', { method: 'resources.apply with prune' });
    const [prune, unchangedSince] = [
      params.prune ? selectionIn(params) : null,
      params.unchangedSince ?? null,
    ];
    return writeResources(context, { type: 'applyResources', resources, prune, unchangedSince }, params);
  },
});

export const MANY_RESOURCE_METHODS = [alterMany, deleteMany, apply];
