import { describe, expect, it } from 'vitest';
import { shownBroker, shownRow } from '../../support/fakes/scripted-node.ts';
import { CLOSE } from '../../../src/platform/net/close-codes.ts';
import { brokerRig, SHARD } from './broker-rig.ts';

const ALONE = shownRow(SHARD, ['b1']);
const WITH_COPY = shownRow(SHARD, ['b1', 'b2']);
const ACK = { type: 'ack', shard: SHARD, epoch: 5, end: 1 };
const failed = (code: string, data = {}) => [{ type: 'error', error: { code, data } }];

describe('a broker that leads a shard', () => {
  it.each([
    ['assigning', false, false],
    ['active', true, true],
    ['draining', false, true],
  ] as const)(
    'in the state %s serves it: %s, and may acknowledge: %s',
    async (state, serves, acknowledges) => {
      const { broker, start, ask } = brokerRig();
      await start({ ...ALONE, state });
      expect([broker.serving.length > 0, broker.mayAcknowledge(SHARD)]).toEqual([serves, acknowledges]);
      expect(await ask('read')).toMatchObject(serves ? [{ type: 'read.ok' }] : failed('unavailable'));
    },
  );

  it('serves and acknowledges nothing from the moment its lease ends', async () => {
    const { node, clock, broker, start, ask, follow } = brokerRig();
    await start(WITH_COPY);
    const copy = follow();
    const answer = await ask('append');
    node.always['heartbeat'] = 'no_leader';
    await clock.advance(3_999);
    expect([broker.hasLease, broker.serving]).toEqual([true, [SHARD]]);
    await clock.advance(1);
    copy.say(ACK);
    expect([broker.hasLease, broker.serving]).toEqual([false, []]);
    expect(await ask('read')).toMatchObject(failed('unavailable'));
    expect(answer).toMatchObject(failed('outcome_unknown'));
  });

  it('does not serve a new epoch before it has opened the shard at that epoch', async () => {
    const { node, clock, broker, start } = brokerRig();
    await start(ALONE);
    node.change({ ...ALONE, generation: 6 });
    node.change({ ...ALONE, generation: 7, epoch: 7 });
    expect(broker.serving).toEqual([]);
    await clock.settle();
    expect(broker.serving).toEqual([SHARD]);
  });

  it('acknowledges an append from before a fence with the epoch of its records', async () => {
    const { node, clock, start, ask, follow } = brokerRig();
    await start(WITH_COPY);
    const answer = await ask('append');
    node.change({ ...WITH_COPY, generation: 6, epoch: 6, state: 'draining' });
    follow({ epoch: 6, end: 1, lastEpoch: 5 });
    await clock.settle();
    expect(answer).toMatchObject([{ type: 'append.ok', offset: 0, epoch: 5 }]);
  });

  it('keeps its waiting appends when it resumes its registration', async () => {
    const { clock, broker, start, ask, follow, reconnect } = brokerRig();
    await start(WITH_COPY);
    const copy = follow();
    const answer = await ask('append');
    await reconnect();
    expect(broker.offsets(SHARD)).toEqual({ end: 1, acknowledged: 0 });
    copy.say(ACK);
    await clock.settle();
    expect([answer, broker.offsets(SHARD)]).toMatchObject([[{ type: 'append.ok' }], { acknowledged: 1 }]);
  });

  it('gives it up at a new registration, and leads again only by a view as new as that', async () => {
    const { node, clock, broker, start, ask, reconnect } = brokerRig();
    await start(WITH_COPY);
    const answer = await ask('append');
    node.next('register', 'must_register', { revision: node.revision + 2 });
    await reconnect();
    expect(answer).toMatchObject(failed('outcome_unknown'));
    node.change(WITH_COPY);
    await clock.settle();
    expect([broker.hasLease, broker.offsets(SHARD)]).toEqual([true, { end: 1, acknowledged: null }]);
    node.change(shownBroker('b1', { incarnation: 2 }));
    await clock.settle();
    expect(broker.serving).toEqual([SHARD]);
  });

  it.each(['active', 'assigning'] as const)(
    'with a log behind that of a copy in sync reports that, and does no more (%s)',
    async (state) => {
      const { node, clock, broker, start, follow } = brokerRig();
      await start({ ...WITH_COPY, state });
      node.requests.length = 0;
      follow({ end: 3, lastEpoch: 4 });
      await clock.settle();
      expect(node.asked('report')).toMatchObject([{ shards: [{ shard: SHARD, inSync: ['b2'] }] }]);
      await clock.advance(1_000);
      expect([broker.serving, broker.mayAcknowledge(SHARD), node.asked('confirm')]).toEqual([[], false, []]);
    },
  );

  it('confirms it at once and with each heartbeat, and reports nothing, until the row is active', async () => {
    const { node, clock, start } = brokerRig();
    await start({ ...WITH_COPY, inSync: ['b1'], state: 'assigning' });
    expect(node.asked('confirm')).toMatchObject([{ shards: [{ shard: SHARD, generation: 5 }] }]);
    await clock.advance(2_000);
    expect([node.asked('confirm').length, node.asked('report')]).toEqual([3, []]);
    node.change({ ...WITH_COPY, generation: 6 });
    await clock.advance(2_000);
    expect(node.asked('confirm')).toHaveLength(3);
  });

  it('reports its offsets once to each new Raft leader', async () => {
    const { node, clock, start } = brokerRig();
    await start(ALONE);
    for (const term of [1, 2, 3]) {
      node.always['heartbeat'] = { term };
      await clock.advance(3_000);
      expect(node.asked('report')).toHaveLength(term - 1);
    }
  });

  it('reports a copy as soon as it is in sync, without waiting for a heartbeat', async () => {
    const { node, clock, start, follow } = brokerRig();
    await start({ ...WITH_COPY, inSync: ['b1'] });
    follow();
    await clock.settle();
    expect(node.asked('report')).toMatchObject([{ shards: [{ inSync: ['b1', 'b2'] }] }]);
  });

  it.each([[{ incarnation: 2 }], [{ shutdown: 'stopped' }]] as const)(
    'lets no process copy whose broker has the row %j by now',
    async (fields) => {
      const { node, start, follow } = brokerRig();
      await start(WITH_COPY);
      node.change(shownBroker('b2', fields));
      expect(follow().closedWith).toBe(CLOSE.replaced);
    },
  );
});

it('a broker names the leader of a shard that it only copies, and knows no offsets of other shards', async () => {
  const { broker, start, ask } = brokerRig();
  await start(shownRow(SHARD, ['b2', 'b1']));
  expect(await ask('append')).toMatchObject(failed('unavailable', { leader: 'b2' }));
  expect(await ask('read', { shard: 'stream:else/0' })).toMatchObject(failed('unavailable'));
  expect([broker.offsets(SHARD), broker.offsets('stream:else/0')]).toEqual([
    { end: 0, acknowledged: null },
    null,
  ]);
});

it('a broker finds a shard by its id or its present name, but not by an earlier name', async () => {
  const { start, ask } = brokerRig();
  await start({ ...ALONE, name: 'stream:new/0' });
  const answers = [
    await ask('read', { shard: undefined, shardId: SHARD }),
    await ask('read', { shard: 'stream:new/0' }),
  ];
  expect(answers).toMatchObject([[{ type: 'read.ok' }], [{ type: 'read.ok' }]]);
  expect(await ask('read')).toMatchObject(failed('unavailable'));
});
