import { beforeEach, describe, expect, it } from 'vitest';
import type { Step } from '../../../placement/index.ts';
import { serveOperators } from '../../../src/control/operator-service.ts';
import { decided, layoutHeader, staged } from '../../support/rows.ts';
import { HandLeader, NOTHING_LEFT, resultsOf, sessionOf, stepOf } from './hand-leader.ts';

const S0 = 'stream:s/0';
const CALLER = { request: { session: 4, n: 5 }, by: 'ann' };
const SHARD = { shard: S0, expectedGeneration: null, ...CALLER };
const MOVE = { ...SHARD, role: 'leader', from: null, to: 'b2', dryRun: false } as const;
let l: HandLeader;

beforeEach(() => {
  l = new HandLeader();
  l.state.shards(2, ['b1', 'b2'], { generation: 6 });
  serveOperators(l.options, () => l.term);
  plans({});
});

function plans(fields: Partial<Step>): void {
  l.onQuestion = () => ({ step: stepOf(S0, { expect: 6, ...fields }), zonesBefore: 2, zonesAfter: 1 });
}

const concerns = () => l.ask('cluster.concerns', {});

describe('the concerns of a leader', () => {
  it('are empty in a quiet cluster', async () => {
    await l.pass();
    expect(await concerns()).toStrictEqual({
      ...{ nowMs: l.nowMs, unheard: [], downAfterMs: 6_500 },
      blocked: { reasons: {}, example: null },
    });
  });

  it('name a broker that should run once it is silent for longer than its lease', async () => {
    l.state.broker('b2', { lifecycle: 'draining' });
    l.state.broker('b3', { lifecycle: 'down' });
    l.state.broker('b4', { imported: true });
    for (const id of l.state.view.brokers.keys()) l.term.leases.liveness.heard(id, 1, sessionOf(id).session);
    await l.advance(4_000);
    expect((await concerns()).unheard).toEqual([]);
    await l.advance(1);
    expect((await concerns()).unheard).toEqual(['b1', 'b2'].map((broker) => ({ broker, forMs: 4_001 })));
  });

  it('count the shards that wait for an operator by reason, and not those that wait for time', async () => {
    const rows = (...reasons: string[]) =>
      new Map(reasons.map((reason) => [reason, { count: 2, first: { shard: S0, reason, detail: reason } }]));
    const waiting = rows('leased', 'no_room', 'no_destination', 'leader_unconfirmed', 'destination_failed');
    await l.pass({ waiting, unplaceable: rows('no_room', 'zones') });
    const { reasons, example } = (await concerns()).blocked;
    expect(Object.entries(reasons).join(' ')).toBe(
      'destination_failed,2 leader_unconfirmed,2 no_destination,2 no_room,4 zones,2',
    );
    expect(example).toBe('stream:s/0: no_room');
  });

  it.each([
    ['awaits_approval', 1, { layout: 4, moves: 1 }],
    ['awaits_approval', 0, undefined],
    ['paused', 1, undefined],
  ] as const)(
    'with the hold %s and %i optional moves ask for the approval %j',
    async (hold, optional, asked) => {
      l.state.write((state) => state.setLayout(layoutHeader({ id: 4 })));
      await l.pass({ hold, left: { ...NOTHING_LEFT, optional, needed: 3 }, stops: [] });
      const { unapproved, stops } = await concerns();
      expect([unapproved, stops]).toEqual([asked, []]);
    },
  );
});

it('the leader says how long ago it heard each broker that should run, and whether it is connected', async () => {
  l.state.broker('b2', { lifecycle: 'draining' });
  l.state.broker('b3', { lifecycle: 'left' });
  l.state.broker('b4', { imported: true });
  l.term.leases.liveness.heard('b1', 1, sessionOf('b1').session);
  await l.advance(200);
  l.term.leases.liveness.disconnected('b2', 1, sessionOf('b2').session);
  await l.advance(99.6);
  expect(await l.ask('broker.contacts', {})).toEqual({
    nowMs: await l.ask('cluster.time', {}),
    brokers: [
      { id: 'b1', connected: true, heardAgoMs: 300 },
      { id: 'b2', connected: false, heardAgoMs: 100 },
    ],
  });
});

it('the explanation of a shard has its row, its last offsets, and the answer of the planner', async () => {
  const row = l.state.view.assignments.get(S0)!;
  const offsets = { generation: 6, leaderOffset: 9, followers: { b2: 8 } };
  const options = { destination: undefined, nowMs: 0, policy: l.state.view.policy };
  l.term.reports.shards.note({ shard: S0, ...offsets }, row, options);
  const wait = { reason: 'leased', detail: 'b1 may serve' };
  l.onQuestion = () => ({
    place: ['here'],
    moves: [],
    next: [stepOf(S0)],
    waiting: [{ shard: S0, ...wait }],
  });
  expect(await l.ask('shard.explain', { shard: S0 })).toMatchObject({
    ...{ assignment: { generation: 6 }, offsets, place: ['here'], waiting: [wait] },
    next: [{ step: 'stage', from: 'b1', to: 'b2' }],
  });
  l.state.write((state) => state.deleteAssignment(S0));
  expect(await l.ask('shard.explain', { shard: S0 })).toMatchObject({ assignment: null, decision: null });
  l.onQuestion = () => null;
  await expect(l.ask('shard.explain', { shard: S0 })).rejects.toMatchObject({ code: 'not_found' });
});

describe("an operator's write", () => {
  it('carries its request and its name into the log', async () => {
    await l.ask('move.start', MOVE);
    await l.ask('move.cancel', SHARD);
    l.onQuestion = () => null;
    await l.ask('shard.abandon', SHARD);
    l.onPropose = () => ({ loss: 'one shard' });
    const evicted = await l.ask('broker.evict', { broker: 'b1', force: true, ...CALLER });
    expect(l.proposed.map(({ options }) => options)).toMatchObject(Array.from({ length: 4 }, () => CALLER));
    expect(l.commands('evictBroker')).toMatchObject([{ broker: 'b1', force: true, unresponsive: null }]);
    expect(evicted).toEqual({ revision: l.state.view.revision, loss: 'one shard' });
  });

  it.each([
    ['a shard just past the last', { shard: 'stream:s/2' }, 'not_found'],
    ['an unknown resource', { shard: 'stream:t/0' }, 'not_found'],
    ['an unknown destination', { to: 'b9' }, 'not_found'],
    ['an unknown source', { from: 'b9' }, 'not_found'],
    ['a source that does not lead', { from: 'b3' }, 'refused'],
    ['an older generation', { expectedGeneration: 5 }, 'stale'],
    ['a later generation, in a dry run', { expectedGeneration: 7, dryRun: true }, 'stale'],
  ])('moves nothing if it names %s', async (_, params, code) => {
    await expect(l.ask('move.start', { ...MOVE, ...params })).rejects.toMatchObject({ code });
    expect(l.proposed).toEqual([]);
  });

  it.each(['move.cancel', 'shard.abandon', 'shard.explain'] as const)(
    '%s of an unknown shard is not_found, and the planner is not asked',
    async (service) => {
      const answer = l.ask(service, { ...SHARD, shard: 'stream:s/2' });
      await expect(answer).rejects.toMatchObject({ code: 'not_found' });
      expect(l.questions).toEqual([]);
    },
  );

  it('moves nothing if the resource is deleted while the planner answers', async () => {
    const answer = l.ask('move.start', MOVE);
    l.state.write((state) => state.deleteResource('stream:s'));
    await expect(answer).rejects.toMatchObject({ code: 'not_found' });
  });

  it('returns the generation after the move, or the current one in a dry run', async () => {
    plans({ copies: true, next: decided(['b1', 'b2'], { move: staged({ drops: 'b1' }) }) });
    const params = { ...MOVE, from: 'b1', expectedGeneration: 6 };
    const same = { step: 'stage', copies: true, drops: 'b1', zonesBefore: 2, zonesAfter: 1 };
    const dry = await l.ask('move.start', { ...params, dryRun: true, replace: true });
    expect(dry).toMatchObject({ ...same, generation: 6, written: false });
    expect(await l.ask('move.start', params)).toMatchObject({ ...same, generation: 7, written: true });
    expect(l.questions.map(([, subject]) => subject)).toMatchObject([{ replace: true }, { replace: false }]);
    expect(l.commands('placement').map(({ cancels }) => cancels)).toEqual([undefined]);
  });

  it.each([
    [null, 'the move is cancelled'],
    ['b2', 'the move is cancelled; the copy on b2 is removed'],
  ])('that cancels a move and drops the copy %s keeps it from starting again', async (drops, detail) => {
    plans({ step: 'abandon', drops });
    expect(await l.ask('move.cancel', SHARD)).toMatchObject({ drops, detail });
    expect(l.commands('placement')).toMatchObject([{ cancels: S0 }]);
  });

  it.each([
    ['stale', 'stale'],
    ['not_leader', 'refused'],
  ])('whose row ends as %s fails with the error %s', async (result, code) => {
    l.onPropose = (command) => resultsOf(command, () => result);
    await expect(l.ask('move.start', MOVE)).rejects.toMatchObject({ code, message: `it is ${result}` });
  });

  it.each([
    [null, 6],
    [4, 4],
  ])('that abandons a shard and expects generation %s is bound to %i', async (expectedGeneration, bound) => {
    l.onQuestion = () => (l.state.shard(S0, ['b1'], { generation: 7 }), null);
    await l.ask('shard.abandon', { ...SHARD, expectedGeneration });
    expect(l.commands()).toEqual([{ type: 'abandonShard', shard: S0, expectedGeneration: bound }]);
  });
});
