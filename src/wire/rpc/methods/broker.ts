import { z } from 'zod';
import { brokerRow, compareStrings } from '../../../../placement/index.ts';
import { EvenkeelError } from '../../../errors.ts';
import type { BrokerRow } from '../../../state/index.ts';
import { countLoads, type Load } from '../../../views/index.ts';
import { brokerRowSchema, counterSchema, idSchema } from '../schemas.ts';
import { defineRead, defineWrite, type RpcContext } from '../method.ts';

const brokerItem = brokerRowSchema
  .extend({
    leaders: counterSchema.describe('how many shards it leads'),
    copies: counterSchema.describe('how many copies it has, including those that a move is making'),
    addresses: z.record(z.string(), z.string()).describe('where clients and other brokers reach it, by name'),
    labels: z.record(z.string(), z.string()).describe('the labels of its registration'),
  })
  .meta({ id: 'BrokerItem' });
export type BrokerItem = z.output<typeof brokerItem>;
const byId = { id: idSchema.describe('the id of the broker') };

function brokerView(row: BrokerRow, byBroker: ReadonlyMap<string, Load>): BrokerItem {
  const { leaders, copies } = byBroker.get(row.id) ?? { leaders: 0, copies: 0 };
  return { ...brokerRow(row), leaders, copies, addresses: row.addresses, labels: row.labels };
}

const list = defineRead({
  role: 'view',
  name: 'broker.list',
  summary: 'Returns every broker, with its numbers of leaderships and copies',
  params: {},
  answer: { items: z.array(brokerItem).describe('sorted by id') },
  http: { verb: 'GET', path: '/brokers' },
  async handler({ node: { state }, clock, admitLarge }) {
    await admitLarge();
    const { revision } = state;
    const rows = [...state.brokers.values()].sort((a, b) => compareStrings(a.id, b.id));
    const byBroker = await countLoads(state, clock);
    return { revision, items: rows.map((row) => brokerView(row, byBroker)) };
  },
});

const show = defineRead({
  role: 'view',
  name: 'broker.show',
  summary: 'Returns one broker, with its numbers of leaderships and copies',
  params: byId,
  answer: { broker: brokerItem.describe('the broker') },
  http: { verb: 'GET', path: '/brokers/{id}' },
  async handler({ node: { state }, clock }, { id }) {
    const { revision } = state;
    const row = state.brokers.get(id);
    if (row === undefined) throw new EvenkeelError('not_found', `the broker "${id}" does not exist`);
    return { revision, broker: brokerView(row, await countLoads(state, clock)) };
  },
});

async function setDrain(context: RpcContext, broker: string, drain: boolean): Promise<{ revision: number }> {
  const { revision } = await context.propose({ type: 'setDrain', broker, drain });
  return { revision };
}

const drain = defineWrite({
  role: 'operate',
  name: 'broker.drain',
  summary: 'Moves everything off a broker and gives it nothing new, even after it restarts',
  params: byId,
  answer: {},
  http: { verb: 'POST', path: '/brokers/{id}/drain' },
  handler: (context, { id }) => setDrain(context, id, true),
});

const undrain = defineWrite({
  role: 'operate',
  name: 'broker.undrain',
  summary: 'Ends a drain, so that the broker gets shards again',
  params: byId,
  answer: {},
  http: { verb: 'POST', path: '/brokers/{id}/undrain' },
  handler: (context, { id }) => setDrain(context, id, false),
});

const remove = defineWrite({
  role: 'admin',
  name: 'broker.remove',
  summary:
    'Removes a broker that has no copies, or refuses and names shards; with goneIncarnation, only if that incarnation is down or has left',
  params: {
    ...byId,
    goneIncarnation: counterSchema
      .optional()
      .describe('remove it only if this incarnation is down or has left'),
  },
  answer: {},
  http: { verb: 'DELETE', path: '/brokers/{id}' },
  async handler(context, { id, goneIncarnation }) {
    const incarnation = goneIncarnation ?? null;
    const { revision } = await context.propose({ type: 'removeBroker', broker: id, incarnation });
    return { revision };
  },
});

export const BROKER_METHODS = [list, show, drain, undrain, remove];
