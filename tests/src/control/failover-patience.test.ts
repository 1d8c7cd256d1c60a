import { beforeEach, describe, expect, it } from 'vitest';
import { shardKeys } from '../../support/fakes/hand-state.ts';
import { HandLeader, throwing } from './hand-leader.ts';

const S0 = 'stream:s/0';
let l: HandLeader;

beforeEach(() => {
  l = new HandLeader();
  l.state.shards(1, ['b1', 'b2']);
});

const down = (id: string, downSinceMs = 0) => l.state.broker(id, { lifecycle: 'down', downSinceMs });

/** Ticks after this time, and returns the shards for which the tick proposed a step. */
async function tickAfter(ms: number, ...unconfirmed: string[]): Promise<string[]> {
  await l.advance(ms);
  const before = l.proposed.length;
  void l.term.outages.failover.tick(new Map(unconfirmed.map((shard) => [shard, 'before'])));
  await l.advance();
  return l.commands('placement').flatMap(({ rows }, n) => (n < before ? [] : rows.map(({ shard }) => shard)));
}

/** Checks that the step comes two seconds after the next tick, and not earlier. */
async function expectFullPatience(...unconfirmed: string[]): Promise<void> {
  const written = [];
  for (const ms of [0, 1_999, 1]) written.push(await tickAfter(ms, ...unconfirmed));
  expect(written).toEqual([[], [], [S0]]);
}

describe('a shard gets a leader without the planner after two seconds', () => {
  it('if its leader goes down and its row does not change', async () => {
    await tickAfter(0);
    down('b1');
    await expectFullPatience();
    expect(l.commands('placement')[0]?.rows).toMatchObject([{ step: 'promote', from: 'b1', to: 'b2' }]);
    expect([...l.stats.accepted.values()]).toEqual([1]);
    expect(l.logged).toMatchObject([{ level: 'warn', fields: { accepted: 1, refused: 0 } }]);
  });

  it('if its leader is up but no longer in sync', async () => {
    await tickAfter(0);
    l.state.shard(S0, ['b1', 'b2'], { inSync: ['b2'] });
    await expectFullPatience();
  });

  it('if that change came with a snapshot', async () => {
    await tickAfter(0);
    l.state.install(() => l.state.shard(S0, ['b1', 'b2'], { inSync: ['b2'] }));
    await expectFullPatience();
  });

  it('if its leader does not confirm', async () => {
    l.state.shard(S0, ['b1', 'b2'], { state: 'assigning', served: 'before' });
    await l.advance(10_000);
    await expectFullPatience(S0);
  });

  it('counted from the return of a copy, if all were down', async () => {
    ['b1', 'b2'].forEach((id) => down(id));
    expect([await tickAfter(0), await tickAfter(5_000)]).toEqual([[], []]);
    l.state.broker('b2');
    await expectFullPatience();
  });

  it('counted from the end of the lease of the old leader', async () => {
    down('b1', l.nowMs);
    expect([await tickAfter(0), await tickAfter(6_499)]).toEqual([[], []]);
    await l.advance(1);
    await expectFullPatience();
  });

  it('counted again at a new epoch', async () => {
    down('b1');
    await tickAfter(0);
    await l.advance(1_500);
    l.state.shard(S0, ['b1', 'b2'], { epoch: 2 });
    await expectFullPatience();
  });

  it('counted again for its second outage', async () => {
    down('b1');
    await tickAfter(0);
    l.state.broker('b1');
    expect(await tickAfter(5_000)).toEqual([]);
    down('b1');
    await expectFullPatience();
  });

  it('even if its row is written again at the same epoch', async () => {
    down('b1');
    await tickAfter(0);
    await l.advance(1_500);
    l.state.shard(S0, ['b1', 'b2'], { generation: 9 });
    expect(await tickAfter(500)).toEqual([S0]);
  });
});

it('all rows are read again only when the brokers that are missing change', async () => {
  const { assignments } = l.state.view;
  const list = assignments.list.bind(assignments);
  let scans = 0;
  assignments.list = () => (scans++, list());
  for (const change of [() => null, () => down('b2'), () => down('b3'), () => l.state.broker('b2')]) {
    change();
    await tickAfter(250);
    await tickAfter(250);
  }
  expect(scans).toBe(2);
});

describe('a failover that is due', () => {
  beforeEach(async () => {
    down('b1');
    await tickAfter(0);
  });

  it('is proposed once while its entry is on its way', async () => {
    l.isSlow = true;
    expect([await tickAfter(2_000), await tickAfter(250)]).toEqual([[S0], []]);
  });

  it('is logged and tried again at the next tick if its entry fails', async () => {
    l.onPropose = throwing(new Error('no quorum'));
    expect([await tickAfter(2_000), await tickAfter(250)]).toEqual([[S0], [S0]]);
    expect(l.warnings).toEqual(Array(2).fill('a failover failed and will be retried'));
  });

  it('is dropped if its shard was removed', async () => {
    l.state.write((state) => state.deleteAssignment(S0));
    expect([await tickAfter(2_000, S0), l.warnings]).toEqual([[], []]);
  });

  it('writes no further entry, and no warning, after the end of the term', async () => {
    l.isSlow = true;
    await tickAfter(2_000);
    l.term.close();
    l.open[0]!.fail(new Error('no leader'));
    expect([await tickAfter(250), l.warnings]).toEqual([[], []]);
  });

  it('covers every shard, in entries of 100 with other work between them', async () => {
    l.state.shards(201, ['b1', 'b2']);
    await tickAfter(0);
    const { turns } = l.clock;
    expect((await tickAfter(2_000)).sort()).toEqual(shardKeys(201).sort());
    expect(l.commands('placement').map(({ rows }) => rows.length)).toEqual([100, 100, 1]);
    expect(l.clock.turns - turns).toBe(5);
  });
});
