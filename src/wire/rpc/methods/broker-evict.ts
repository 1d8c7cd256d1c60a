import { z } from 'zod';
import { defineWrite } from '../method.ts';
import { idSchema } from '../schemas.ts';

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
  },
  answer: {
    loss: z
      .string()
      .nullable()
      .describe('the shards that depend on the broker, for people; `null` if none does'),
  },
  http: { verb: 'POST', path: '/brokers/{id}/evict' },
  handler: (context, { id: broker, force }) =>
    context.askLeader('broker.evict', { broker, force, request: context.request, by: context.by }),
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
