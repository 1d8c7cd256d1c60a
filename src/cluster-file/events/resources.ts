import * as z from 'zod';
import { type WhatIfAction, type WhatIfRows, EventRefused } from '../../../placement/what-if/index.ts';
import {
  completeResource,
  KINDS,
  NEWEST_CLUSTER_VERSION,
  resourceKey,
  wantedResourceFields,
  type Resource,
} from '../../../placement/model/index.ts';
import {
  commandProblem,
  idlePolicyRefusal,
  keyOfChange,
  resourceChanges,
  resourcePatchFields,
  type ResourceCommand,
  type Selection,
} from '../../command/index.ts';
import { givenSettings, invalid, throwIfProblem, type Reader } from './reader.ts';
import { checked } from '../parse.ts';
import { FILE_VALUES } from '../schema.ts';
import { inputSchemas, rowSchema } from '../table-schema.ts';

export const resourcePatchSchema = rowSchema(resourcePatchFields, FILE_VALUES);

const selecting = z.strictObject({
  kind: z.enum(KINDS).optional(),
  selector: z.string().optional(),
  all: z.literal(true).optional(),
});
const altering = resourcePatchSchema.extend(selecting.shape);
export const wantedResourceSchema = z.strictObject(inputSchemas(wantedResourceFields, FILE_VALUES));
const applying = z.strictObject({
  resources: z.array(wantedResourceSchema),
  prune: z.boolean().default(false),
  selector: z.string().optional(),
});

/**
 * The readers of the events that change many resources. Each event becomes a command of the log, so the live
 * cluster's code decides what it changes.
 */
export const MANY_READERS: Readonly<Record<ManyType, Reader>> = {
  setResources: (value, name) => {
    const { kind, selector, all, ...given } = checked(altering, value, name);
    const selection = selectionIn({ kind, selector, all }, name);
    const patch = givenSettings(given, name);
    return actionOf('setResources', { type: 'alterResources', selection, patch, unchangedSince: null }, name);
  },
  deleteResources: (value, name) => {
    const selection = selectionIn(checked(selecting, value, name), name);
    return actionOf('deleteResources', { type: 'deleteResources', selection, unchangedSince: null }, name);
  },
  apply: (value, name) => {
    const { resources, prune: isPruning, selector = null } = checked(applying, value, name);
    if (!isPruning && selector !== null)
      throw invalid(name, 'a selector only says what may be deleted: give "prune" too');
    const prune = isPruning ? { kind: null, selector } : null;
    const commandFor = (existing: WhatIfRows['resources']): ResourceCommand => ({
      type: 'applyResources',
      resources: resources.map((each) => completeResource(each, existing.get(resourceKey(each)))),
      prune,
      unchangedSince: null,
    });
    const changes = (rows: WhatIfRows) => computeChanges(rows, commandFor(rows.resources));
    throwIfProblem(name, commandProblem(commandFor(new Map())));
    return { type: 'apply', changes };
  },
};

type ManyType = Extract<WhatIfAction, { changes: unknown }>['type'];

function selectionIn({ kind, selector, all }: z.output<typeof selecting>, name: string): Selection {
  if ((selector === undefined) === (all === undefined))
    throw invalid(name, 'give either "selector" or "all"');
  return { kind: kind ?? null, selector: selector ?? null };
}

function actionOf(type: ManyType, command: ResourceCommand, name: string): WhatIfAction {
  throwIfProblem(name, commandProblem(command));
  return { type, changes: (rows: WhatIfRows) => computeChanges(rows, command) };
}

/** Throws `EventRefused` if a live cluster would refuse this change of one resource, or of the policy. */
export function checkAsLive(action: WhatIfAction, rows: WhatIfRows): void {
  if (action.type === 'setPolicy') {
    const refusal = idlePolicyRefusal(action.patch, rows.brokers.values());
    if (refusal !== null) throw new EventRefused(refusal.message);
  } else if (action.type === 'create') {
    computeChanges(rows, { type: 'createResource', resource: action.resource });
  } else if (action.type === 'setResource' || action.type === 'delete') {
    const row = rows.resources.get(action.resource);
    if (row === undefined) return;
    const target = { kind: row.kind, name: row.name, expectedRevision: null };
    if (action.type === 'delete') computeChanges(rows, { type: 'deleteResource', ...target });
    else computeChanges(rows, { type: 'alterResource', ...target, ...action.patch });
  }
}

function computeChanges(rows: WhatIfRows, command: ResourceCommand): Map<string, Resource | null> {
  const resources = new Map(
    [...rows.resources].map(([key, row]) => [key, { ...row, revision: 0, createdRevision: 0 }]),
  );
  const shardCount = resources.values().reduce((sum, { shards }) => sum + shards, 0);
  const steps = resourceChanges(
    { brokers: rows.brokers, resources, shardCount, clusterVersion: NEWEST_CLUSTER_VERSION },
    command,
  );
  let step = steps.next();
  while (step.done !== true) step = steps.next();
  if ('code' in step.value) throw new EventRefused(step.value.message);
  return new Map(step.value.map((change) => [keyOfChange(change), change.after]));
}
