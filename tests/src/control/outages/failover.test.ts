import { beforeEach, describe, expect, it } from 'vitest';
import { shardKeys } from '../../../support/fakes/hand-state.ts';
import { HandLeader, throwing } from '../hand-leader.ts';

const S0 = 'stream:s/0';
let l: HandLeader;

beforeEach(async () => {
  l = new HandLeader();
  l.state.shards(1, ['b1', 'b2']);
  l.term.outages.failover.start();
  await l.advance();
});

const down = (id: string, downSinceMs = 0) => l.state.broker(id, { lifecycle: 'down', downSinceMs });

/** Returns the shards for which a step is proposed within this time. No tick wakes the failover. */
async function within(ms: number): Promise<string[]> {
  const before = l.proposed.length;
  await l.advance(ms);
  return l.commands('placement').flatMap(({ rows }, n) => (n < before ? [] : rows.map(({ shard }) => shard)));
}

describe('a shard gets a leader at once', () => {
  it('if its leader goes down and its row does not change', async () => {
    down('b1');
    expect(await within(0)).toEqual([S0]);
    expect(l.commands('placement')[0]?.rows).toMatchObject([{ step: 'promote', from: 'b1', to: 'b2' }]);
    expect([...l.stats.accepted.values()]).toEqual([1]);
    expect(l.logged).toMatchObject([{ level: 'info', fields: { accepted: 1, refused: 0 } }]);
  });

  it('if its leader is up but no longer in sync', async () => {
    l.state.shard(S0, ['b1', 'b2'], { inSync: ['b2'] });
    expect(await within(0)).toEqual([S0]);
  });

  it('if that change came with a snapshot', async () => {
    l.state.install(() => l.state.shard(S0, ['b1', 'b2'], { inSync: ['b2'] }));
    expect(await within(0)).toEqual([S0]);
  });

  it('if its leader has not confirmed in time', async () => {
    l.state.shard(S0, ['b1', 'b2'], { state: 'assigning', served: 'before' });
    expect(await within(10_000)).toEqual([]);
    l.term.passes.wake();
    expect(await within(0)).toEqual([S0]);
  });

  it('when a copy returns, if all were down', async () => {
    ['b1', 'b2'].forEach((id) => down(id));
    expect(await within(5_000)).toEqual([]);
    l.state.broker('b2');
    expect(await within(0)).toEqual([S0]);
  });

  it('when the lease of the old leader ends', async () => {
    down('b1', l.nowMs);
    expect([await within(6_499), await within(1)]).toEqual([[], [S0]]);
  });
});

it('all rows are read again only when the brokers that are missing change', async () => {
  const { assignments } = l.state.view;
  const list = assignments.list.bind(assignments);
  let scans = 0;
  assignments.list = () => (scans++, list());
  for (const change of [() => null, () => down('b2'), () => down('b3'), () => l.state.broker('b2')]) {
    change();
    await within(250);
    l.term.passes.wake();
    await within(250);
  }
  expect(scans).toBe(2);
});

describe('a failover', () => {
  beforeEach(() => down('b1'));

  it('is proposed once while its entry is on its way', async () => {
    l.isSlow = true;
    expect(await within(0)).toEqual([S0]);
    l.term.passes.wake();
    expect(await within(250)).toEqual([]);
  });

  it('is logged and tried again after a pause if its entry fails', async () => {
    l.onPropose = throwing(new Error('no quorum'));
    expect(await within(0)).toEqual([S0]);
    l.term.passes.wake();
    expect([await within(l.state.view.policy.passIntervalMs - 1), await within(1)]).toEqual([[], [S0]]);
    expect(l.warnings).toEqual(Array(2).fill('a failover failed and will be retried'));
  });

  it('is dropped if its shard was removed', async () => {
    l.state.write((state) => state.deleteAssignment(S0));
    expect([await within(2_000), l.warnings]).toEqual([[], []]);
  });

  it('writes no further entry, and no warning, after the end of the term', async () => {
    l.isSlow = true;
    await within(0);
    l.term.close();
    l.open[0]!.fail(new Error('no leader'));
    expect([await within(5_000), l.warnings]).toEqual([[], []]);
  });

  it('covers every shard in order, in entries of 500', async () => {
    l.state.shards(1_001, ['b1', 'b2']);
    expect(await within(0)).toEqual(shardKeys(1_001));
    expect(l.commands('placement').map(({ rows }) => rows.length)).toEqual([500, 500, 1]);
  });
});
