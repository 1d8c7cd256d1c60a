import { z } from 'zod';
import { EvenkeelError } from '../../../errors.ts';
import { inShardOrder } from '../../../state/index.ts';
import { inSlices, inTurns } from '../../../views/index.ts';
import {
  counterSchema,
  generationSchema,
  idSchema,
  kindSchema,
  moveRowSchema,
  nameSchema,
  shardSchema,
} from '../schemas.ts';
import { resourceFilter } from './shard.ts';
import { defineRead, defineWrite } from '../method.ts';

const moveItem = moveRowSchema.extend({ shard: shardSchema, generation: counterSchema });
export type MoveItem = z.output<typeof moveItem>;

const list = defineRead({
  role: 'view',
  name: 'move.list',
  summary: 'Returns the moves in flight',
  params: { kind: kindSchema.optional(), resource: nameSchema.optional() },
  answer: { items: z.array(moveItem) },
  http: { verb: 'GET', path: '/shard-moves' },
  async handler({ node: { state }, clock, admitLarge }, { kind, resource }) {
    await admitLarge();
    const { revision } = state;
    const isWanted = resourceFilter(state, { kind, resource });
    const moving = [...state.moving.values()].filter(({ shard }) => isWanted(shard));
    const items: MoveItem[] = [];
    await inSlices(await inTurns(inShardOrder(moving), clock), clock, ({ shard, generation, move }) => {
      if (move !== null) items.push({ shard, generation, ...move });
    });
    return { revision, items };
  },
});

/** `written` is false for a dry run, and `generation` then the one the shard has. */
const moveAnswer = {
  generation: counterSchema,
  written: z.boolean(),
  step: z.string(),
  shard: shardSchema,
  role: z.enum(['leader', 'follower']),
  from: idSchema.nullable(),
  to: idSchema.nullable(),
  copies: z.boolean(),
  drops: idSchema.nullable(),
  zonesBefore: counterSchema,
  zonesAfter: counterSchema,
};

const start = defineWrite({
  role: 'operate',
  name: 'move.start',
  summary:
    'Moves the leadership or one copy of a shard to another broker, or refuses and says why that is unsafe',
  params: {
    shard: shardSchema,
    role: z.enum(['leader', 'follower']).default('leader'),
    from: idSchema.optional(),
    to: idSchema,
    dryRun: z.boolean().default(false),
    expectedGeneration: generationSchema.optional(),
  },
  answer: moveAnswer,
  http: { verb: 'POST', path: '/shard-moves' },
  async handler(context, { shard, role, from, to, dryRun, expectedGeneration }) {
    if (role === 'follower' && from === undefined) {
      const message = 'move.start: "from" is required for a follower: give the broker whose copy moves';
      throw new EvenkeelError('invalid_argument', message);
    }
    const started = await context.askLeader('move.start', {
      shard,
      role,
      from: from ?? null,
      to,
      dryRun,
      expectedGeneration: expectedGeneration ?? null,
      request: context.request,
    });
    return { ...started };
  },
});

const cancel = defineWrite({
  role: 'operate',
  name: 'move.cancel',
  summary: 'Cancels a move: the destination is dropped, or after the fence the old leader serves again',
  params: { shard: shardSchema, expectedGeneration: generationSchema.optional() },
  answer: { ...moveAnswer, detail: z.string() },
  http: { verb: 'DELETE', path: '/shard-moves/{shard}' },
  async handler(context, { shard, expectedGeneration }) {
    const request = context.request;
    const expected = expectedGeneration ?? null;
    return { ...(await context.askLeader('move.cancel', { shard, expectedGeneration: expected, request })) };
  },
});

export const MOVE_METHODS = [list, start, cancel];
