import { beforeEach, describe, expect, it } from 'vitest';
import { confirm, report } from '../../../../src/control/reports/take-reports.ts';
import type { ReportParams, ShardReportParams } from '../../../../src/node/index.ts';
import { staged } from '../../../support/rows.ts';
import { HandLeader, resultsOf, sessionOf } from '../hand-leader.ts';

const [S0, S1] = ['stream:s/0', 'stream:s/1'];
let l: HandLeader;

beforeEach(() => {
  l = new HandLeader();
  l.state.shards(3, ['b1', 'b2'], { generation: 6 });
});

const said = (shard: string, fields: Partial<ShardReportParams> = {}): ShardReportParams => ({
  ...{ shard, generation: 6, leaderOffset: 9, followers: {}, inSync: null, drained: false },
  ...fields,
});
const reports = (shards: ShardReportParams[], params: Partial<ReportParams> = {}) =>
  report(l.term, l.state.view, { ...sessionOf('b1'), shards, ...params });

describe.each([
  ['report', report],
  ['confirm', confirm],
] as const)('a %s', (type, serve) => {
  const sends = (shards: ShardReportParams[]) => {
    const params = { ...sessionOf('b1'), shards: shards.map((one) => ({ ...one, inSync: ['b1'] })) };
    return serve(l.term, l.state.view, params);
  };

  it('returns a result for each shard in its order, and writes only those that may be accepted', async () => {
    l.state.shard('stream:s/2', ['b2', 'b1'], { generation: 6 });
    l.onPropose = (command) => resultsOf(command, (shard) => (shard === S0 ? 'stale' : 'accepted'));
    const old = [5, 7].map((generation) => said(S1, { generation }));
    const { results } = await sends([said('stream:t/0'), said(S1), said('stream:s/2'), ...old, said(S0)]);
    expect(results.map(({ result }) => result).join(' ')).toBe(
      'unknown_shard accepted not_leader stale stale stale',
    );
    const shards = [S1, S0].map((shard) => ({ shard, generation: 6 }));
    expect(l.commands()).toMatchObject([{ type, broker: 'b1', incarnation: 1, shards }]);
  });

  it.each([
    ['a generation', S0],
    ['a shard', 'stream:t/0'],
  ])('is accepted for %s that a follower has applied before the leader', async (_, shard) => {
    l.state.stream('t', 1);
    l.onBarrier = async () => void l.state.shard(shard, ['b1', 'b2'], { generation: 7 });
    expect(await sends([said(shard, { generation: 7 })])).toEqual({
      results: [{ shard, result: 'accepted' }],
    });
  });

  it('of 501 shards takes two entries, and each shard gets its own result', async () => {
    const keys = l.state.shards(501, ['b1', 'b2'], { generation: 6 });
    const resultOf = (shard: string): string => (shard === keys[500] ? 'stale' : 'accepted');
    l.onPropose = (command) => resultsOf(command, resultOf);
    const { results } = await sends(keys.map((shard) => said(shard)));
    expect(results.at(-1)?.detail).toBe('it is stale');
    expect(results).toMatchObject(keys.map((shard) => ({ shard, result: resultOf(shard) })));
    expect(l.commands(type).map(({ shards }) => shards.length)).toEqual([500, 1]);
  });

  it('names a renamed shard by its id, and the log gets its key', async () => {
    l.state.stream('t', 1, { id: 'stream:old' });
    l.state.shard('stream:t/0', ['b1', 'b2'], { generation: 6 });
    const { results } = await sends([said('stream:old/0')]);
    expect(results).toEqual([{ shard: 'stream:old/0', result: 'accepted' }]);
    expect(l.commands()).toMatchObject([{ shards: [{ shard: 'stream:t/0' }] }]);
  });

  it('is a sign of life, and is refused from a replaced process', async () => {
    await sends([]);
    await l.advance(3_000);
    await sends([]);
    expect([l.term.leases.liveness.silentForMs('b1', 1), l.proposed]).toEqual([0, []]);
    l.state.broker('b1', { incarnation: 2 });
    await expect(sends([said(S0)])).rejects.toMatchObject({ code: 'stale_incarnation' });
  });

  it('fails if its entry has a result that brokers do not know', async () => {
    l.onPropose = (command) => resultsOf(command, () => 'refused');
    await expect(sends([said(S0)])).rejects.toThrow('unexpected result for a reported shard: refused');
  });
});

describe('a report', () => {
  it.each([
    [null, 0],
    [['b2', 'b1'], 0],
    [['b1'], 1],
    [['b1', 'b3'], 1],
    [['b1', 'b2', 'b3'], 1],
  ])('that %j are in sync, where the row has b1 and b2, takes %i entries', async (inSync, entries) => {
    await reports([said(S0, { inSync })]);
    expect(l.commands()).toMatchObject(
      Array.from({ length: entries }, () => ({ shards: [{ inSync, drained: false }] })),
    );
  });

  it.each([
    [{}, { disk: 'ok' }, []],
    [{}, { disk: 'slow' }, ['slow']],
    [{ disk: 'slow' }, { disk: 'slow' }, []],
    [{ disk: 'slow' }, {}, []],
    [{ disk: 'slow' }, { disk: 'ok' }, ['ok']],
  ] as const)(
    'of a broker with %j that says %j writes the disk states %j',
    async (known, params, written) => {
      l.state.broker('b1', known);
      await reports([], params);
      expect(l.commands('setCondition').map(({ disk }) => disk)).toEqual(written);
    },
  );

  it('of another generation leaves no offsets', async () => {
    await reports([said(S0, { generation: 5 }), said(S1)]);
    expect([S0, S1].map((shard) => l.term.reports.shards.offsets(shard)?.leaderOffset)).toEqual([
      undefined,
      9,
    ]);
  });

  it('starts a pass if any of its shards has caught up, not only the last', async () => {
    l.state.shard(S0, ['b1', 'b2'], { generation: 6, move: staged() });
    await l.pass();
    await reports([said(S0, { followers: { b2: 9 } }), said(S1)]);
    await l.advance();
    expect(l.planned).toHaveLength(2);
  });

  it('counts as progress of a move if its destination has registered again', async () => {
    l.state.shard(S0, ['b1', 'b2'], { generation: 6, move: staged() });
    await reports([said(S0, { followers: { b2: 5 } })]);
    await l.advance(700);
    l.state.broker('b2', { incarnation: 2 });
    await reports([said(S0, { followers: { b2: 1 } })]);
    await l.pass();
    expect(l.planned[0]?.reports.shards.get(S0)?.progressAtMs).toBe(l.nowMs);
  });
});

describe('a missed deadline of a leader', () => {
  const confirms = (shards: ShardReportParams[]) =>
    confirm(l.term, l.state.view, { ...sessionOf('b1'), shards });

  it.each([
    ['assigning', 'a late confirmation', true, () => confirms([said(S0, { generation: 1 })])],
    ['assigning', 'an empty confirmation', false, () => confirms([])],
    ['assigning', 'a drained shard', false, () => reports([said(S1, { drained: true })])],
    ['draining', 'a drained shard', true, () => reports([said(S0), said(S1, { drained: true })])],
    ['draining', 'offsets alone', false, () => reports([said(S1)])],
    ['draining', 'a confirmation', false, () => confirms([said(S1)])],
  ] as const)('for a shard that was %s is forgiven for %s: %s', async (state, _, isForgiven, respond) => {
    l.state.broker('b1', { disk: 'failed' });
    l.state.shard(S0, ['b1', 'b2'], { state });
    l.state.shard(S0, ['b1', 'b2'], { epoch: 2, failedMoves: 1 });
    await respond();
    expect(l.term.outages.unresponsive.takeDue([], l.nowMs)).toHaveLength(isForgiven ? 0 : 1);
  });
});
