import * as z from 'zod';
import { DEFAULT_PAUSE_MS, pauseFields, type PauseChange } from '../../../../placement/model/index.ts';
import { MAX_MODE_REASON_BYTES } from '../../../command/index.ts';
import { EvenkeelError } from '../../../errors.ts';
import { defineWrite, type MethodResult, type RpcContext } from '../method.ts';
import { idSchema, resourceKeySchema, shardSchema } from '../schemas/common.ts';

const scopeParams = {
  broker: idSchema.optional().describe('only the moves from and to this broker'),
  resource: resourceKeySchema
    .optional()
    .describe('only the moves of this resource, such as `orders` or `cache:kv`'),
};
type ScopeParams = z.output<z.ZodObject<typeof scopeParams>>;

/** Returns which moves the parameters select, or `null` if they select all. */
function scopeOf({ broker, resource }: ScopeParams): Pick<PauseChange, 'scope' | 'name'> | null {
  if (broker === undefined) return resource === undefined ? null : { scope: 'resource', name: resource };
  if (resource !== undefined)
    throw new EvenkeelError('invalid_argument', 'give a broker or a resource, not both');
  return { scope: 'broker', name: broker };
}

async function setPause(
  context: RpcContext,
  params: ScopeParams,
  forMs: number | null,
  reason = '',
): Promise<MethodResult> {
  const scope = scopeOf(params);
  const { revision } = await context.propose(
    scope === null
      ? { type: 'setPolicy', expectedRevision: null, patch: { paused: forMs !== null } }
      : { type: 'setPause', ...scope, forMs, reason },
  );
  return { revision };
}

const pause = defineWrite({
  role: 'operate',
  name: 'placement.pause',
  summary:
    'Pauses drains, rebalancing and re-replication; new shards are still placed and lost leaders replaced',
  params: {
    ...scopeParams,
    forMs: z
      .int()
      .min(pauseFields.forMs.min)
      .max(pauseFields.forMs.max)
      .optional()
      .describe('how long the pause of a broker or resource lasts from now; a day by default'),
    reason: z
      .string()
      .min(1)
      .max(MAX_MODE_REASON_BYTES)
      .optional()
      .describe('why that broker or resource is paused, for other operators'),
  },
  answer: {},
  http: { verb: 'POST', path: '/placement/pause' },
  handler(context, { forMs, reason, ...params }) {
    if (scopeOf(params) === null && (forMs ?? reason) !== undefined) {
      const message =
        'a pause of all moves has no time and no reason: leave them out, or give a broker or a resource';
      throw new EvenkeelError('invalid_argument', message);
    }
    return setPause(context, params, forMs ?? DEFAULT_PAUSE_MS, reason);
  },
});

const resume = defineWrite({
  role: 'operate',
  name: 'placement.resume',
  summary: 'Ends the pause of all moves, or that of a broker or resource',
  params: scopeParams,
  answer: {},
  http: { verb: 'POST', path: '/placement/resume' },
  handler: (context, params) => setPause(context, params, null),
});

const cancelAll = defineWrite({
  role: 'operate',
  name: 'move.cancelAll',
  summary:
    'Cancels the moves in flight and those to come, until the cluster changes or `placement.rebalance` is called',
  params: scopeParams,
  answer: {
    cancelled: z.array(shardSchema).describe('the shards whose move in flight this call has ended'),
    refused: z
      .array(z.object({ shard: shardSchema, detail: z.string().describe('why, for people') }))
      .describe('the moves in flight that cannot be cancelled safely now'),
  },
  // This is a POST, and not a DELETE of the list of moves. Otherwise a script with an empty variable for its
  // shard would cancel everything.
  http: { verb: 'POST', path: '/placement/cancel' },
  async handler(context, params) {
    const { request, by } = context;
    const scope = scopeOf(params) ?? ({ scope: 'all', name: '' } as const);
    return { ...(await context.askLeader('move.cancelAll', { ...scope, request, by })) };
  },
});

export const STOP_METHODS = [pause, resume, cancelAll];
