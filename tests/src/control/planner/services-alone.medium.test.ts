import { describe, expect, it } from 'vitest';
import { countingSteps } from '../../../placement/support/steps.ts';
import { workerLabel } from '../../../../placement/model/broker/workers.ts';
import { TIMES } from '../../../../placement/service/times.ts';
import { parseClusterFile } from '../../../../src/cluster-file/index.ts';
import { resource } from '../../../support/rows.ts';
import { Live } from './live.ts';

const labels = workerLabel('stream:jobs', 12);

/** Two workers serve `jobs`, beside a lopsided stream whose layout waits for approval. */
async function besideLopsidedStream() {
  const file = {
    version: 1,
    policy: { approval: 'rebalance', settleMs: 0, maxConcurrentMoves: 1 },
    brokers: ['b1', 'b2', 'b3', 'b4'].map((id) => ({ id })),
    resources: [{ name: 's', shards: 400, replicationFactor: 1 }],
    assignments: Array.from({ length: 400 }, (_, n) => ({
      shard: `stream:s/${n}`,
      leader: 'b1',
      replicas: ['b1'],
    })),
  };
  const live = new Live(parseClusterFile(JSON.stringify(file)));
  const { h } = live;
  const passes = async () => {
    h.timeMs += 10_000;
    for (let n = 0; n < 8; n++) await live.pass();
  };
  for (const id of ['w1', 'w2']) h.register(id, { labels });
  h.ok({
    type: 'createResource',
    resource: resource('jobs', 12, {
      durable: false,
      replicationFactor: 1,
      constraints: { brokers: labels },
    }),
  });
  await passes();
  const rows = (prefix: string) => h.state.assignments.list().filter(({ shard }) => shard.startsWith(prefix));
  return {
    ...{ live, h, passes },
    crash: (broker: string) => {
      const { incarnation } = h.broker(broker);
      h.ok({ type: 'setLifecycle', broker, incarnation, lifecycle: 'down', silentSinceMs: h.timeMs - 3_000 });
    },
    approve: () => h.ok({ type: 'approveLayout', id: h.state.layout!.id }),
    goals: () =>
      Object.fromEntries(rows('stream:s/').map(({ shard, aim, leader }) => [shard, aim?.leader ?? leader])),
    ownedBy: (id: string) => rows('stream:jobs/').filter(({ leader }) => leader === id).length,
  };
}

describe('workers that join beside a stream', () => {
  it.each([1, 4])('leave it its aims and its approval, also under a new Raft leader: %i', async (count) => {
    const { live, h, passes, approve, goals, ownedBy } = await besideLopsidedStream();
    approve();
    const before = goals();
    live.changeLeader();
    await live.pass();
    for (let n = 0; n < count; n++) h.register(`new${n}`, { labels });
    await passes();
    expect([goals(), h.state.layout?.approved, ownedBy('new0')]).toEqual([before, true, 12 / (2 + count)]);
  });

  it('cost no search among its shards, and approve nothing', async () => {
    const { live, h, passes, ownedBy } = await besideLopsidedStream();
    const countSteps = async () => {
      h.timeMs += 10_000;
      return (await countingSteps(() => live.pass())).steps;
    };
    h.register('w3', { labels });
    const ofWorker = await countSteps();
    await passes();
    expect([h.state.layout?.approved, ownedBy('w3')]).toEqual([false, 0]);
    h.register('b5');
    expect(ofWorker).toBeLessThan((await countSteps()) / 10);
  });

  it('do not hide a broker whose event theirs have displaced', async () => {
    const { h, passes, approve, goals } = await besideLopsidedStream();
    approve();
    for (const id of ['w3', 'w4', 'b5', 'w5']) h.register(id, id === 'b5' ? {} : { labels });
    expect(JSON.stringify(h.state.events)).not.toContain('b5');
    await passes();
    expect([Object.values(goals()).includes('b5'), h.state.layout?.approved]).toEqual([true, false]);
  });
});

it('a broker whose event is displaced while a pass runs still gets its share', async () => {
  const { live, h, passes, goals } = await besideLopsidedStream();
  for (const id of ['w3', 'w4']) h.register(id, { labels });
  h.timeMs += 10_000;
  const running = live.pass();
  h.register('b5');
  h.register('w5', { labels });
  await running;
  await passes();
  expect(Object.values(goals())).toContain('b5');
});

describe('workers that crash beside a stream', () => {
  it('leave it its approval, also when they count as lost, and the layout then stands', async () => {
    const { h, crash, passes, approve, ownedBy } = await besideLopsidedStream();
    approve();
    crash('w1');
    await passes();
    const { id } = h.state.layout!;
    h.timeMs += h.state.policy.restoreAfterMs;
    await passes();
    expect([ownedBy('w2'), h.state.layout]).toMatchObject([12, { id, approved: true }]);
  });

  it('do not hide a broker that dies with them', async () => {
    const { h, crash, passes, goals } = await besideLopsidedStream();
    for (const id of ['w3', 'w4']) h.register(id, { labels });
    await passes();
    for (const id of ['w1', 'w2', 'b4', 'w3']) crash(id);
    await passes();
    expect(Object.values(goals())).not.toContain('b4');
  });
});

describe('a harmless event beside a service that has changed', () => {
  const leave = (h, broker: string) =>
    h.ok({
      type: 'setLifecycle',
      ...{ broker, incarnation: h.broker(broker).incarnation },
      ...{ lifecycle: 'left', silentSinceMs: h.timeMs, leaseEnded: true },
    });
  const changes = {
    'is scaled to zero': async ({ h }) => ['w1', 'w2'].forEach((id) => leave(h, id)),
    'has a worker that backs off': async ({ h }) =>
      h.ok({ type: 'judgeWorker', broker: 'w1', incarnation: h.broker('w1').incarnation, verdict: 'fails' }),
    'has room again': async ({ h, passes }) => {
      for (const id of ['w1', 'w2']) h.register(id, { labels, maxShards: 3 });
      h.ok({ type: 'setPolicy', expectedRevision: null, patch: { copyTolerance: 1 } });
      await passes();
      h.register('w3', { labels });
    },
  };
  const cases = Object.keys(changes).flatMap((change) => [
    ['approveLayout', change],
    ['discardLayout', change],
  ]);

  it.each(cases)('keeps the verdict %s, also under a new Raft leader: it %s', async (type, change) => {
    const scene = await besideLopsidedStream();
    const { live, h, passes } = scene;
    await changes[change](scene);
    await passes();
    h.ok({ type, id: h.state.layout!.id });
    const { id, approved, discarded } = h.state.layout!;
    live.changeLeader();
    h.ok({ type: 'renameResource', kind: 'stream', name: 's', expectedRevision: null, to: 'renamed' });
    await passes();
    expect([h.state.events, h.state.layout]).toMatchObject([[], { id, approved, discarded }]);
  });
});

it.each(['approveLayout', 'discardLayout'])(
  'a canary gets its share beside a stream, after %s',
  async (type) => {
    const { h, passes, approve, ownedBy } = await besideLopsidedStream();
    h.timeMs += TIMES.canaryMs;
    approve();
    h.register('w3', { labels: { ...labels, 'evenkeel/release': 'v2' } });
    await passes();
    h.ok({ type, id: h.state.layout!.id });
    expect(ownedBy('w3')).toBeLessThan(4);
    h.timeMs += TIMES.canaryMs;
    await passes();
    const aimed = h.state.assignments.list().filter(({ aim, leader }) => (aim?.leader ?? leader) === 'w3');
    expect(aimed).toHaveLength(4);
  },
);

it('discarded moves of a service do not return when the layout expires', async () => {
  const { h, crash, passes } = await besideLopsidedStream();
  for (const id of ['w3', 'w4', 'w5']) h.register(id, { labels });
  crash('w1');
  await passes();
  const header = { ...h.state.layout!, expiresAtMs: h.timeMs + 60_000 };
  const { id } = header;
  h.ok({ type: 'layout', part: 0, aims: [], last: { header, answers: 0 } });
  h.ok({ type: 'discardLayout', id });
  h.timeMs = header.expiresAtMs;
  await passes();
  expect(h.state.layout).toMatchObject({ id, discarded: true });
});

it('a new stream keeps an approval beside a service that lacks room', async () => {
  const { h, passes, approve } = await besideLopsidedStream();
  for (const broker of ['w1', 'w2']) h.ok({ type: 'overrideBroker', broker, change: { maxShards: 4 } });
  await passes();
  approve();
  const { id } = h.state.layout!;
  h.ok({ type: 'createResource', resource: resource('new', 4, { replicationFactor: 1 }) });
  await passes();
  expect([h.state.assignments.get('stream:new/0')?.state, h.state.layout]).toMatchObject([
    'active',
    { id, approved: true },
  ]);
});

it('a broker that joins while a worker stops gets its share once the worker has left', async () => {
  const { h, passes, goals } = await besideLopsidedStream();
  const worker = { broker: 'w1', incarnation: h.broker('w1').incarnation };
  h.register('b5');
  h.ok({ type: 'setCondition', ...worker, stopping: true });
  await passes();
  h.ok({ type: 'setLifecycle', ...worker, lifecycle: 'left', silentSinceMs: h.timeMs, leaseEnded: true });
  await passes();
  expect(Object.values(goals()).filter((id) => id === 'b5')).toHaveLength(80);
});

it('a worker that joins while a broker rests lays out only its service', async () => {
  const { live, h, passes } = await besideLopsidedStream();
  h.ok({ type: 'createResource', resource: resource('large', 1_000, { replicationFactor: 2 }) });
  await passes();
  live.changeLeader();
  h.ok({ type: 'setCondition', broker: 'b2', incarnation: h.broker('b2').incarnation, stopping: true });
  await passes();
  const { id, objective } = h.state.layout!;
  h.register('w3', { labels });
  await passes();
  expect(h.state.layout).toMatchObject({ id: id + 1, objective, sparesCopies: 'resting' });
});

it.each([
  ['waits a while for its own layout', 'nothing', [0, 3]],
  ['waits for its own layout, which keeps an approval', 'approval', [0, 0]],
  ['does not wait for the layout of another event', 'join', [3, 3]],
])('a new stream %s', async (_, beside, placed) => {
  const { live, h, approve } = await besideLopsidedStream();
  if (beside === 'approval') approve();
  if (beside === 'join') h.register('b5');
  h.ok({ type: 'createResource', resource: resource('new', 3, { replicationFactor: 1 }) });
  const placedAfter = async (ms: number) => {
    h.timeMs += ms;
    return (await live.stepsBesideLateLayout()).filter(({ step }) => step === 'place').length;
  };
  expect([await placedAfter(3_000), await placedAfter(10_000)]).toEqual(placed);
});
