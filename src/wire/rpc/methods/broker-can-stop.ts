import * as z from 'zod';
import { EvenkeelError, noneNamed } from '../../../errors.ts';
import { countLoads, STOP_HARMS, stopObstacles } from '../../../views/index.ts';
import { defineRead } from '../method.ts';
import { counterSchema, idSchema } from '../schemas/common.ts';

const obstacle = z.object({
  reason: z
    .enum(STOP_HARMS)
    .describe(
      '`last_copy`: no other copy in sync would be left; `min_in_sync`: the shards would refuse appends',
    ),
  permanent: z.boolean().describe('whether the replication factor is too low, so that waiting does not help'),
  count: counterSchema.describe('how many shards'),
  shards: z.array(z.string()).describe('up to five of them'),
  detail: z.string().describe('the same for people, with the brokers that are missing'),
});

export const canStop = defineRead({
  role: 'view',
  name: 'broker.canStop',
  summary: 'Tells whether every shard keeps a copy in sync, and its minInSync, if the broker stops now',
  params: { id: idSchema.describe('the id of the broker') },
  answer: {
    canStop: z.boolean().describe('whether there is no obstacle'),
    obstacles: z.array(obstacle).describe('the shards that need the broker, by reason'),
    leaders: counterSchema.describe('how many shards it leads; an orderly stop hands them over'),
  },
  http: { verb: 'GET', path: '/brokers/{id}/can-stop' },
  async handler(context, { id }) {
    const { node, clock } = context;
    // A broker that has just died is in sync until it is declared down. Only the Raft leader knows better.
    const [{ brokers }, { unheard }] = await Promise.all([
      context.askLeader('broker.contacts', {}),
      context.askLeader('cluster.concerns', {}),
    ]);
    const { state } = node;
    const { revision } = state;
    if (!state.brokers.has(id)) throw new EvenkeelError('not_found', noneNamed('broker', id));
    const silent = new Set(state.brokers.keys());
    for (const contact of brokers) if (contact.connected) silent.delete(contact.id);
    for (const { broker } of unheard) silent.add(broker);
    const [obstacles, loads] = await Promise.all([
      stopObstacles(state, clock, id, silent),
      countLoads(state, clock),
    ]);
    return { revision, canStop: obstacles.length === 0, obstacles, leaders: loads.get(id)?.leaders ?? 0 };
  },
});
