import * as z from 'zod';
import { mapOf, resourceEvent, resourceRow, withMinInSyncAdvice } from '../../../placement/model/index.ts';
import {
  commandProblem,
  countChanges,
  deletedKeys,
  keyOfChange,
  leasedWorkerRefusal,
  resourceChanges,
  type ResourceCommand,
  type ResourcePatch,
} from '../../command/index.ts';
import { EvenkeelError } from '../../errors.ts';
import { errorOf } from '../../state/index.ts';
import { inTurns } from '../../platform/slices.ts';
import type { MethodResult, RpcContext } from './method.ts';
import { isDryRun, previewIfAsked, type DryRunParams } from './preview.ts';
import { resourcePatchParams, resourceRowSchema } from './schemas/common.ts';

const RESOURCES_PER_TURN = 200;

const changeItem = z
  .object({
    action: z.enum(['create', 'alter', 'delete']).describe('what happens to the resource'),
    resource: z.string().describe('its key, as in `stream:orders`'),
    before: resourceRowSchema.nullable().describe('the resource as it is; `null` for a new one'),
    after: resourceRowSchema.nullable().describe('the resource as it would be; `null` for a deleted one'),
  })
  .meta({ id: 'ResourceChange' });
export type ResourceChangeItem = z.output<typeof changeItem>;

export const changes = z.array(changeItem).optional().describe('only in a dry run; sorted by resource');

/** Proposes the command, or for a dry run returns what it would change. A command for many resources counts them. */
export async function writeResources(
  context: RpcContext,
  command: ResourceCommand,
  asked: DryRunParams,
): Promise<MethodResult> {
  try {
    if (isDryRun(asked)) return await dryRun(context, command, asked);
    const { revision, value } = await context.propose(command);
    return isOfMany(command) ? { revision, ...(value as object) } : { revision };
  } catch (error) {
    if (error instanceof EvenkeelError && error.code === 'invalid_argument')
      throw new EvenkeelError(error.code, withMinInSyncAdvice(error.message), error.data);
    throw error;
  }
}

function isOfMany(command: ResourceCommand): boolean {
  return 'unchangedSince' in command;
}

async function dryRun(
  context: RpcContext,
  command: ResourceCommand,
  asked: DryRunParams,
): Promise<MethodResult> {
  await context.catchUp();
  await context.admitLarge();
  const { revision, brokers, resources, clusterVersion } = context.node.state;
  const shardCount = resources.values().reduce((sum, { shards }) => sum + shards, 0);
  const state = { brokers: new Map(brokers), resources: new Map(resources), shardCount, clusterVersion };
  const found =
    commandProblem(command) ??
    (await inTurns(resourceChanges(state, command), context.clock, RESOURCES_PER_TURN));
  if ('code' in found) throw errorOf({ ok: false, revision, error: found });
  await refuseIfLeased(context, deletedKeys(found));
  const items = found.map((change): ResourceChangeItem => {
    const { action, before, after } = change;
    return { action, resource: keyOfChange(change), before: before && resourceRow(before), after };
  });
  const placing = items
    .filter(({ before, after }) => after === null || resourceEvent(before ?? undefined, after) !== null)
    .map(({ resource, after }) => ({ resource, after: after && { ...after, labels: {} } }));
  const preview = placing.length > 0 && (await previewIfAsked(context, asked, { changes: placing }));
  return { revision, ...(isOfMany(command) && countChanges(found)), changes: items, ...preview };
}

/** The state has the time of the last entry, so only the Raft leader knows whether a lease has run out since. */
async function refuseIfLeased(context: RpcContext, deleted: ReadonlySet<string>): Promise<void> {
  const { state } = context.node;
  if (leasedWorkerRefusal(state, deleted, state.timeMs) === null) return;
  const nowMs = z.int().parse(await context.askLeader('cluster.time', {}));
  const refusal = leasedWorkerRefusal(state, deleted, nowMs);
  if (refusal !== null) throw new EvenkeelError(refusal.code, refusal.message);
}

/** Returns the settings among the parameters of a call. Throws `invalid_argument` if there is none. */
export function patchIn(params: Readonly<Record<string, unknown>>): ResourcePatch {
  const given = Object.keys(params).filter((key) => Object.hasOwn(resourcePatchParams, key));
  if (given.length > 0) return mapOf(given, (key) => params[key]);
  const settings = Object.keys(resourcePatchParams);
  const keys = settings.map((key) => `"${key}"`);
  throw new EvenkeelError(
    'invalid_argument',
    `there is nothing to change; give ${keys.slice(0, -1).join(', ')} or ${keys.at(-1)}`,
    { params: settings },
  );
}
