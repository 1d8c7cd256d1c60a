import * as z from 'zod';
import { EvictionCost, splitShard } from '../../../../placement/model/index.ts';
import { EvenkeelError, notFound } from '../../../errors.ts';
import { inShardOrder } from '../../../state/index.ts';
import { defineWrite } from '../method.ts';
import { idSchema } from '../schemas/common.ts';
import { inSlices, inTurns } from '../../../platform/slices.ts';

const id = idSchema.describe('the id of the broker');

const evict = defineWrite({
  role: 'admin',
  name: 'broker.evict',
  summary: 'Refuses a broker its lease, and treats it as lost once the last one has run out',
  params: {
    id,
    force: z
      .boolean()
      .default(false)
      .describe('evict it even if it has the last copy in sync of a shard, or one that `minInSync` needs'),
    dryRun: z.boolean().default(false).describe('return the `loss`, or the refusal, and write nothing'),
  },
  answer: {
    loss: z
      .string()
      .nullable()
      .describe('the shards that depend on the broker, for people; `null` if none does'),
  },
  http: { verb: 'POST', path: '/brokers/{id}/evict' },
  async handler(context, { id: broker, force, dryRun }) {
    const { node, clock, request, by } = context;
    if (!dryRun) return context.askLeader('broker.evict', { broker, force, request, by });
    const { unheard } = await context.askLeader('cluster.concerns', {});
    await node.readBarrier(context.remainingMs());
    const { state } = node;
    const known = state.brokers.get(broker);
    if (known === undefined) throw notFound('broker', broker);
    const cost = new EvictionCost(broker, state.brokers, new Set(unheard.map((one) => one.broker)));
    await inSlices(await inTurns(inShardOrder(state.assignments.list()), clock), clock, (row) => {
      const resource = state.resources.get(splitShard(row.shard).resource);
      if (resource !== undefined && row.served !== 'never') cost.add(row, resource);
    });
    if (cost.refusal !== null && !force && known.evicted !== 'operator')
      throw new EvenkeelError('refused', cost.refusal, { params: ['force'] });
    return { revision: state.revision, loss: cost.text };
  },
});

const readmit = defineWrite({
  role: 'admin',
  name: 'broker.readmit',
  summary: 'Ends an eviction, so that the broker may register again',
  params: { id },
  answer: {},
  http: { verb: 'POST', path: '/brokers/{id}/readmit' },
  async handler(context, { id: broker }) {
    const { revision } = await context.propose({ type: 'readmitBroker', broker });
    return { revision };
  },
});

export const EVICTION_METHODS = [evict, readmit];
