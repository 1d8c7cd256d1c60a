import * as z from 'zod';
import { MAX_RAISED_EPOCH } from '../../../command/index.ts';
import { hasClockEpochs } from '../../../state/index.ts';
import { defineRead, defineWrite } from '../method.ts';
import { counterSchema } from '../schemas/common.ts';

const show = defineRead({
  role: 'view',
  name: 'cluster.epochs',
  summary: 'Returns where new epochs come from, and how high they are',
  params: {},
  answer: {
    source: z.enum(['counter', 'clock']).describe('epochs from the clock have 15 digits'),
    highest: counterSchema.describe('no epoch of this cluster is higher'),
  },
  http: { verb: 'GET', path: '/cluster/epochs' },
  handler: ({ node: { state } }) => ({
    source: hasClockEpochs(state) ? ('clock' as const) : ('counter' as const),
    highest: state.maxGeneration,
  }),
});

const widen = defineWrite({
  role: 'admin',
  name: 'cluster.epochs.widen',
  summary:
    'Lets new epochs come from the clock, for good; every store that keeps epochs needs 64 bits for them',
  params: {},
  answer: {},
  http: { verb: 'POST', path: '/cluster/epochs/widen' },
  handler: async (context) => ({ revision: (await context.propose({ type: 'widenEpochs' })).revision }),
});

const raised = { shards: counterSchema.describe('how many shards had no higher epoch') };

const raise = defineWrite({
  role: 'admin',
  name: 'cluster.epochs.raise',
  summary: 'Gives every shard an epoch above a number; the owners of those that were below open them again',
  params: { above: z.int().min(0).max(MAX_RAISED_EPOCH).describe('the highest epoch in your stores') },
  answer: raised,
  http: { verb: 'POST', path: '/cluster/epochs/raise' },
  async handler(context, { above }) {
    const { revision, value } = await context.propose({ type: 'raiseEpochs', above, resources: null });
    return { revision, ...z.object(raised).parse(value) };
  },
});

export const EPOCH_METHODS = [show, widen, raise];
