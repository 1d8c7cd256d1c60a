import { beforeEach, describe, expect, it } from 'vitest';
import type { BrokerRow } from '../../../../../src/state/index.ts';
import { HandState, NO_CONCERNS } from '../../../../support/fakes/hand-state.ts';
import { Callers } from '../callers.ts';

let state: HandState;
let c: Callers;

beforeEach(() => {
  state = new HandState('b3', 'b2', 'b1');
  state.shards(1, ['b1']);
  c = new Callers(state);
  const brokers = [
    { id: 'b2', connected: true, heardAgoMs: 20 },
    { id: 'b3', connected: false, heardAgoMs: 30 },
  ];
  c.node.serve('broker.contacts', async () => ({ nowMs: 900, brokers }));
  c.node.serve('cluster.concerns', async () => NO_CONCERNS);
  c.node.harness.do = () => ({ ok: true, revision: 77, value: {} });
});

describe('broker.list', () => {
  it('shows the brokers in order with what the Raft leader has heard, or null without one', async () => {
    expect(await c.call('broker.list')).toMatchObject({
      nowMs: 900,
      items: [
        { id: 'b1', connected: false, heardAgoMs: null, leaders: 1 },
        { id: 'b2', connected: true, heardAgoMs: 20, leaders: 0 },
        { id: 'b3', connected: false, heardAgoMs: 30 },
      ],
    });
    c.node.leaderId = null;
    expect(await c.call('broker.list')).toMatchObject({
      nowMs: null,
      items: Array.from({ length: 3 }, () => ({ connected: null })),
    });
  });
});

it.each([
  ['is down with a copy', 'b1', 'down', false, 300_500],
  ['is down without copies', 'b2', 'down', false, null],
  ['is down during a pause', 'b1', 'down', true, null],
  ['is draining', 'b1', 'draining', false, null],
] as const)(
  'broker.show says when copies are replaced, for a broker that %s',
  async (_, id, lifecycle, paused, restoreAtMs) => {
    state.broker(id, { lifecycle, downSinceMs: 500 });
    state.policy({ paused });
    expect(await c.call('broker.show', { id })).toMatchObject({ broker: { restoreAtMs } });
  },
);

describe('broker.remove', () => {
  it.each<[string, string, Partial<BrokerRow>, object, number | null]>([
    ['not connected', 'b3', {}, {}, null],
    ['connected, with force', 'b2', {}, { force: true }, null],
    ['to be gone at an incarnation', 'b2', {}, { goneIncarnation: 4 }, 4],
    ['evicted, with force', 'b3', { evicted: 'operator' }, { force: true }, null],
  ])('proposes to remove a broker that is %s', async (_, id, fields, params, incarnation) => {
    state.broker(id, fields);
    expect(await c.call('broker.remove', { id, ...params })).toMatchObject({ revision: 77 });
    expect(c.node.proposed).toMatchObject([{ command: { type: 'removeBroker', broker: id, incarnation } }]);
  });

  it.each<[string, string, () => unknown]>([
    ['is unknown', 'b9', () => null],
    ['has copies', 'b1', () => null],
    ['only came with an import', 'b2', () => state.broker('b2', { imported: true })],
  ])('leaves it to the entry to judge a broker that %s', async (_, id, change) => {
    change();
    c.node.services.clear();
    expect(await c.call('broker.remove', { id })).toMatchObject({ revision: 77 });
  });

  it('refuses a connected broker, and one whose eviction this node had not applied yet', async () => {
    await expect(c.call('broker.remove', { id: 'b2' })).rejects.toMatchObject({ code: 'broker_connected' });
    c.node.onBarrier = async () => void state.broker('b3', { evicted: 'operator' });
    await expect(c.call('broker.remove', { id: 'b3' })).rejects.toThrow('b3 is evicted');
    expect(c.node.proposed).toEqual([]);
  });
});

describe('a dry run of broker.evict', () => {
  const tries = (params: object = {}) => c.call('broker.evict', { id: 'b1', dryRun: true, ...params });
  const loss = { loss: expect.stringContaining('stream:s/0') as string };

  it('refuses to lose a last copy, and names the loss with force or if an operator has evicted it', async () => {
    await expect(tries()).rejects.toMatchObject({ code: 'refused' });
    expect(await tries({ force: true })).toMatchObject(loss);
    state.broker('b1', { evicted: 'operator' });
    expect(await tries()).toMatchObject(loss);
    await expect(tries({ id: 'b9' })).rejects.toMatchObject({ code: 'not_found' });
  });

  it('sees the latest state, in which a shard that nobody served is not a loss', async () => {
    c.node.onBarrier = async () => void state.shards(1, ['b1'], { served: 'never' });
    expect(await tries()).toMatchObject({ loss: null });
  });

  it('does not count on a copy whose broker is not heard', async () => {
    state.shards(1, ['b1', 'b2']);
    expect(await tries()).toMatchObject({ loss: null });
    c.node.serve('cluster.concerns', async () => ({
      ...NO_CONCERNS,
      unheard: [{ broker: 'b2', forMs: 5_000 }],
    }));
    await expect(tries()).rejects.toMatchObject({ code: 'refused' });
  });
});
