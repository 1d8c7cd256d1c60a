import * as z from 'zod';
import { brokerRow, compareStrings, isServing, replacedAtMs } from '../../../../placement/model/index.ts';
import { EvenkeelError, notFound } from '../../../errors.ts';
import type { BrokerContacts } from '../../../node/index.ts';
import type { BrokerRow } from '../../../state/index.ts';
import { countLoads, emptyLoad } from '../../../views/index.ts';
import { brokerRowSchema, counterSchema, idSchema, nowSchema } from '../schemas/common.ts';
import { defineRead, defineWrite, type RpcContext } from '../method.ts';
import { leaderHint } from '../leader-hint.ts';
import { canStop } from './broker-can-stop.ts';
import { EVICTION_METHODS } from './broker-evict.ts';

const brokerItem = brokerRowSchema
  .extend({
    leaders: counterSchema.describe('how many shards it leads'),
    copies: counterSchema.describe('how many copies it has, including those that a move is making'),
    outOfSync: counterSchema.describe('how many of its copies are not in sync'),
    ledAlone: z
      .object({
        count: counterSchema.describe('how many there are'),
        shards: z.array(z.string()).describe('up to five of them'),
      })
      .describe('the shards that it leads without another copy in sync: nobody serves them if it stops'),
    addresses: z.record(z.string(), z.string()).describe('where clients and other brokers reach it, by name'),
    labels: z.record(z.string(), z.string()).describe('the labels in force'),
    connected: z
      .boolean()
      .nullable()
      .describe('whether its process has a session; `null` without a Raft leader'),
    heardAgoMs: counterSchema
      .nullable()
      .describe(
        'the age of its last heartbeat, or of the Raft leadership if that is less; `null` if it is gone or never registered',
      ),
    restoreAtMs: counterSchema
      .nullable()
      .describe(
        'the cluster time from which its copies are replaced; `null` unless it is gone, has copies and placement runs',
      ),
  })
  .meta({ id: 'BrokerItem' });
export type BrokerItem = z.output<typeof brokerItem>;
export const byId = { id: idSchema.describe('the id of the broker') };

/** Returns a function that adds load and contact to the rows of the present revision. */
async function viewer(
  { node: { state }, clock }: RpcContext,
  contacts: BrokerContacts | null,
): Promise<(row: BrokerRow) => BrokerItem> {
  const { policy } = state;
  const loads = await countLoads(state, clock);
  const heard = new Map(contacts?.brokers.map((contact) => [contact.id, contact]));
  return (row) => {
    const load = loads.get(row.id) ?? emptyLoad();
    const contact = heard.get(row.id);
    return {
      ...brokerRow(row),
      ...load,
      addresses: row.addresses,
      labels: row.labels,
      connected: contacts === null ? null : contact?.connected === true,
      heardAgoMs: contact?.heardAgoMs ?? null,
      restoreAtMs: load.copies === 0 || policy.paused || isServing(row) ? null : replacedAtMs(row, policy),
    };
  };
}

const list = defineRead({
  role: 'view',
  name: 'broker.list',
  summary: 'Returns every broker, with its numbers of leaderships and copies',
  params: {},
  answer: { items: z.array(brokerItem).describe('sorted by id'), nowMs: nowSchema },
  http: { verb: 'GET', path: '/brokers' },
  async handler(context) {
    const contacts = await leaderHint(context, 'broker.contacts');
    const { state } = context.node;
    await context.admitLarge();
    const { revision } = state;
    const rows = [...state.brokers.values()].sort((a, b) => compareStrings(a.id, b.id));
    return { revision, items: rows.map(await viewer(context, contacts)), nowMs: contacts?.nowMs ?? null };
  },
});

const show = defineRead({
  role: 'view',
  name: 'broker.show',
  summary: 'Returns one broker, with its numbers of leaderships and copies',
  params: byId,
  answer: { broker: brokerItem.describe('the broker'), nowMs: nowSchema },
  http: { verb: 'GET', path: '/brokers/{id}' },
  async handler(context, { id }) {
    const contacts = await leaderHint(context, 'broker.contacts');
    const { state } = context.node;
    const { revision } = state;
    const row = state.brokers.get(id);
    if (row === undefined) throw notFound('broker', id);
    const view = await viewer(context, contacts);
    return { revision, broker: view(row), nowMs: contacts?.nowMs ?? null };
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
  summary: 'Removes a broker that has no copies and is not connected, or refuses and says why',
  params: {
    ...byId,
    goneIncarnation: counterSchema
      .optional()
      .describe('remove it only if this incarnation is down or has left'),
    force: z
      .boolean()
      .default(false)
      .describe('remove it even if it is connected; its process then registers as a new broker'),
  },
  answer: {},
  http: { verb: 'DELETE', path: '/brokers/{id}' },
  async handler(context, { id, goneIncarnation, force }) {
    if (!force && goneIncarnation === undefined) await refuseIfConnected(context, id);
    const incarnation = goneIncarnation ?? null;
    const { revision } = await context.propose({ type: 'removeBroker', broker: id, incarnation });
    return { revision };
  },
});

/** Only the Raft leader's memory shows connections. The command itself refuses an unknown broker, and one with copies. */
async function refuseIfConnected(context: RpcContext, id: string): Promise<void> {
  const { node } = context;
  await node.readBarrier(context.remainingMs());
  const row = node.state.brokers.get(id);
  if (row === undefined || row.imported || node.state.copies.has(id)) return;
  if (row.evicted !== undefined) {
    throw new EvenkeelError(
      'refused',
      `broker ${id} is evicted, and could register again once it is removed: stop it, then give "force"`,
      { params: ['force'] },
    );
  }
  const { brokers } = await context.askLeader('broker.contacts', {});
  if (!brokers.some((contact) => contact.id === id && contact.connected)) return;
  throw new EvenkeelError(
    'broker_connected',
    `broker ${id} is connected and would register again: stop it first, or give "force"`,
    { params: ['force'] },
  );
}

export const BROKER_METHODS = [list, show, canStop, drain, undrain, remove, ...EVICTION_METHODS];
