import * as z from 'zod';
import { EvenkeelError } from '../../../errors.ts';
import { inShardOrder } from '../../../state/index.ts';
import {
  counterSchema,
  generationSchema,
  idSchema,
  kindSchema,
  moveRowSchema,
  nameSchema,
  nowSchema,
  shardSchema,
} from '../schemas/common.ts';
import { catchUpSchema } from '../schemas/catch-up.ts';
import { inSlices, inTurns } from '../../../platform/slices.ts';
import { resourceFilter } from './shard.ts';
import { defineRead, defineWrite } from '../method.ts';
import { leaderHint } from '../leader-hint.ts';

const moveItem = moveRowSchema.extend({
  shard: shardSchema,
  generation: counterSchema.describe('the generation of the shard'),
  catchUp: catchUpSchema
    .optional()
    .describe('present while the destination is out of sync and its offset is reported'),
});
export type MoveItem = z.output<typeof moveItem>;

const list = defineRead({
  role: 'view',
  name: 'move.list',
  summary: 'Returns the moves in flight',
  params: {
    kind: kindSchema.optional().describe('only moves of this kind of resource'),
    resource: nameSchema.optional().describe('only moves of the resource with this name'),
  },
  answer: { items: z.array(moveItem).describe('sorted by shard'), nowMs: nowSchema },
  http: { verb: 'GET', path: '/shard-moves' },
  async handler(context, { kind, resource }) {
    const { node, clock, admitLarge, scope } = context;
    const { state } = node;
    const [nowMs, catchUps] = await Promise.all([
      leaderHint(context, 'cluster.time'),
      leaderHint(context, 'shard.catchUps'),
    ]);
    await admitLarge();
    const { revision } = state;
    const isWanted = resourceFilter(state, { kind, resource });
    const moving = [...state.moving.values()].filter(({ shard }) => isWanted(shard) && scope.hasShard(shard));
    const items: MoveItem[] = [];
    await inSlices(await inTurns(inShardOrder(moving), clock), clock, ({ shard, generation, move }) => {
      if (move === null) return;
      const catchUp = catchUps?.[shard]?.find(({ broker }) => broker === move.to);
      items.push({ shard, generation, ...move, ...(catchUp && { catchUp }) });
    });
    return { revision, items, nowMs };
  },
});

const moveAnswer = {
  generation: counterSchema.describe('the generation of the shard after the call'),
  written: z.boolean().describe('false for a dry run'),
  step: z.string().describe('the step that was decided'),
  shard: shardSchema,
  role: z.enum(['leader', 'follower']).describe('what moves: the leadership or a copy'),
  from: idSchema.nullable().describe('the broker that hands over, or whose copy leaves'),
  to: idSchema.nullable().describe('the destination'),
  copies: z.boolean().describe('whether the step starts a copy of the data'),
  drops: idSchema.nullable().describe('the broker that loses its copy'),
  zonesBefore: counterSchema.describe('zones with a copy before'),
  zonesAfter: counterSchema.describe('zones with a copy afterwards'),
};

const start = defineWrite({
  role: 'operate',
  name: 'move.start',
  summary:
    'Moves the leadership or one copy of a shard to another broker, or refuses and says why that is unsafe',
  params: {
    shard: shardSchema,
    role: z.enum(['leader', 'follower']).default('leader').describe('what to move: the leadership or a copy'),
    from: idSchema.optional().describe('the broker whose copy moves; required for a follower'),
    to: idSchema.describe('the destination'),
    replace: z
      .boolean()
      .default(false)
      .describe('cancel the move in flight, if there is one, in the same write'),
    dryRun: z.boolean().default(false).describe('decide, but write nothing'),
    expectedGeneration: generationSchema
      .optional()
      .describe('refuse with `stale` unless the shard has this generation'),
  },
  answer: moveAnswer,
  http: { verb: 'POST', path: '/shard-moves' },
  async handler(context, { shard, role, from, to, replace, dryRun, expectedGeneration }) {
    if (role === 'follower' && from === undefined) {
      const message = '"from" is required for a follower: give the broker whose copy moves';
      throw new EvenkeelError('invalid_argument', message, { params: ['from'] });
    }
    const started = await context.askLeader('move.start', {
      shard,
      role,
      from: from ?? null,
      to,
      ...(replace && { replace }),
      dryRun,
      expectedGeneration: expectedGeneration ?? null,
      request: context.request,
      by: context.by,
    });
    return { ...started };
  },
});

const cancel = defineWrite({
  role: 'operate',
  name: 'move.cancel',
  summary: 'Cancels a move: the destination is dropped, or after the fence the old leader serves again',
  params: {
    shard: shardSchema,
    expectedGeneration: generationSchema
      .optional()
      .describe('refuse with `stale` unless the shard has this generation'),
  },
  answer: { ...moveAnswer, detail: z.string().describe('what was done, for people') },
  http: { verb: 'DELETE', path: '/shard-moves/{shard}' },
  async handler(context, { shard, expectedGeneration }) {
    const { request, by } = context;
    const expected = expectedGeneration ?? null;
    return {
      ...(await context.askLeader('move.cancel', { shard, expectedGeneration: expected, request, by })),
    };
  },
});

export const MOVE_METHODS = [list, start, cancel];
