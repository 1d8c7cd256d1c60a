import * as z from 'zod';
import { deploysNow, dueLater } from '../leader-hint.ts';
import { defineRead, defineWrite } from '../method.ts';
import { deploysSchema } from '../schemas/conditions.ts';
import { laterSchema, planningSchema, postponedSchema, waitSchema } from '../schemas/plan.ts';
import {
  causesSchema,
  counterSchema,
  layoutSchema,
  stoppedMovesSchema,
  onlyServicesSchema,
} from '../schemas/common.ts';
import { servicesField } from '../../../views/services.ts';

const progress = z.object({
  done: counterSchema.describe('how many have finished'),
  total: counterSchema.describe('how many the layout has'),
});

const status = defineRead({
  role: 'view',
  name: 'placement.status',
  summary:
    'Returns the layout with its cause, how far the moves to it have come, what waits, and the time left',
  params: {},
  answer: {
    paused: z.boolean().describe('whether placement is paused'),
    level: z.boolean().describe('whether every shard is where the layout wants it, and no event waits'),
    layout: layoutSchema.nullable().describe('the layout that stands; `null` until a shard is placed'),
    pending: z
      .object({
        because: causesSchema,
        inMs: counterSchema.describe('the time until their layout, unless more come'),
      })
      .nullable()
      .describe('the events that wait for a layout'),
    leaderMoves: progress.describe('moves of leaderships'),
    copies: progress.describe('copies of data'),
    bytes: progress.optional().describe('the sizes of those copies, if any is known'),
    movesInFlight: counterSchema.describe('moves that have started and not finished'),
    waiting: z
      .array(waitSchema.extend({ count: counterSchema.describe('how many moves or shards') }))
      .readonly()
      .describe('what waits, by reason'),
    stops: z
      .array(
        stoppedMovesSchema.extend({
          leftMs: counterSchema.nullable().describe('the time until a pause ends'),
        }),
      )
      .readonly()
      .optional()
      .describe('the pauses of brokers and resources, and the cancellations, if there are any'),
    planningForMs: planningSchema,
    postponed: postponedSchema,
    later: laterSchema,
    deploys: deploysSchema.describe('the deploys under way, if there are any'),
    onlyServices: onlyServicesSchema,
    timeLeftMs: counterSchema
      .nullable()
      .describe(
        'at the pace of the last moves, in bytes where sizes are known; `null` before the first has finished, and during a pause or a wait for approval',
      ),
  },
  http: { verb: 'GET', path: '/placement/status' },
  handler: async (context) => ({
    ...(await context.askLeader('placement.progress', {})),
    later: await dueLater(context),
    ...(await deploysNow(context)),
    ...servicesField(context.node.state),
  }),
});

const layout = counterSchema.describe('the id of the layout');

const approve = defineWrite({
  role: 'operate',
  name: 'placement.approve',
  summary:
    'Lets the moves of a layout start that only improve balance; refused if another layout has replaced it',
  params: { layout },
  answer: { layout },
  http: { verb: 'POST', path: '/placement/approve' },
  async handler(context, { layout: id }) {
    const { revision } = await context.propose({ type: 'approveLayout', id });
    return { revision, layout: id };
  },
});

const discard = defineWrite({
  role: 'operate',
  name: 'placement.discard',
  summary:
    'Gives up the moves that only improve balance, until the next layout; drains and re-replication go on',
  params: { layout: counterSchema.optional().describe('refuse unless this layout stands') },
  answer: { layout, shards: counterSchema.describe('the shards that lose a move') },
  http: { verb: 'POST', path: '/placement/discard' },
  async handler(context, params) {
    const { revision, value } = await context.propose({ type: 'discardLayout', id: params.layout ?? null });
    const { id, shards } = value as { id: number; shards: number };
    return { revision, layout: id, shards };
  },
});

const rebalance = defineWrite({
  role: 'operate',
  name: 'placement.rebalance',
  summary: 'Asks for a new layout at once, without waiting for an event or for `settleMs`',
  params: {},
  answer: { layout: counterSchema.describe('the id of the next layout') },
  http: { verb: 'POST', path: '/placement/rebalance' },
  async handler(context) {
    const { revision, value } = await context.propose({ type: 'rebalance' });
    return { revision, layout: (value as { id: number }).id };
  },
});

export const LAYOUT_METHODS = [status, approve, discard, rebalance];
