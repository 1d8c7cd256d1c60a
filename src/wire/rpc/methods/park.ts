import * as z from 'zod';
import { MAX_MODE_REASON_BYTES } from '../../../command/index.ts';
import { defineWrite } from '../method.ts';
import { idSchema, shardSchema } from '../schemas/common.ts';

const park = defineWrite({
  role: 'operate',
  name: 'shard.park',
  summary: "Takes a worker's shard from its owner, and gives it to no other until `shard.resume`",
  params: {
    shard: shardSchema,
    reason: z.string().min(1).max(MAX_MODE_REASON_BYTES).optional().describe('why, for people'),
  },
  answer: { shard: shardSchema },
  http: { verb: 'POST', path: '/shard-assignments/{shard}/park' },
  async handler(context, { shard, reason = '' }) {
    const command = { type: 'parkShard', shard, reason, crashes: 0, on: [], forMs: null } as const;
    return { revision: (await context.propose(command)).revision, shard };
  },
});

const resume = defineWrite({
  role: 'operate',
  name: 'shard.resume',
  summary: 'Lets a parked shard have an owner again',
  params: { shard: shardSchema },
  answer: { shard: shardSchema, wasParked: z.boolean().describe('if not, nothing has changed') },
  http: { verb: 'POST', path: '/shard-assignments/{shard}/resume' },
  async handler(context, { shard }) {
    const { revision, value } = await context.propose({
      type: 'unparkShard',
      shard,
      expectedGeneration: null,
    });
    return { revision, shard, wasParked: (value as { wasParked: boolean }).wasParked };
  },
});

const discardUnsaved = defineWrite({
  role: 'admin',
  name: 'shard.discardUnsaved',
  summary: "Tells a shard's worker to give up the values that it cannot save, so that the shard can move",
  params: {
    shard: shardSchema,
    dryRun: z.boolean().default(false).describe('return the worker, or the refusal, and tell it nothing'),
  },
  answer: {
    shard: shardSchema,
    broker: idSchema.describe('the worker, which hears of it with its next heartbeat'),
  },
  http: { verb: 'POST', path: '/shard-assignments/{shard}/discard-unsaved' },
  async handler(context, { shard, dryRun }) {
    return context.askLeader('shard.discardUnsaved', { shard, dryRun });
  },
});

export const PARK_METHODS = [park, resume, discardUnsaved];
