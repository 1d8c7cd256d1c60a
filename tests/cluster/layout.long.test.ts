import { describe, expect, it } from 'vitest';
import type { Plan } from '../../placement/index.ts';
import type { PlacementProgress } from '../../src/node/index.ts';
import { rpc, until } from '../support/processes/cluster.ts';
import { clusterFile, skewed } from '../support/plans/layouts.ts';
import { Stage } from '../support/processes/stage.ts';

const POLICY = { approval: 'rebalance', fenceTimeoutMs: 3_600_000, moveStallMs: 3_600_000 };
const HELD = { copy: true, drain: true, confirm: true };

describe('a layout on real processes', () => {
  const stage = new Stage();
  const four = ['b1', 'b2', 'b3', 'b4'];
  const ask = <T>(method: string): Promise<T> =>
    until(method, () => rpc<T>(stage.cluster.address(0), method));
  const placement = (...words: string[]) => stage.cluster.cli('placement', ...words);

  it('waits for approval, and is walked as shown although the Raft leader changes before each act of a broker', async () => {
    const among = ['b1', 'b2'];
    const stream = skewed({ name: 's', brokers: four, leaders: [3, 1, 0, 0], replicationFactor: 2, among });
    await stage.set(clusterFile(four, [stream], POLICY));
    // The indented lines state the price, once the cluster has risen to its newest version.
    const lines = (await placement('status')).stdout.split('\n');
    expect(lines.filter((line) => !line.startsWith('  '))).toEqual([
      'layout 1 (imported): 2 leader moves (minimum 2), 4 copies (at least 4)',
      'leaderships 0 of 2, copies 0 of 4',
      '0 moves in flight, the time left is not known',
      expect.stringMatching(/^4 waiting, awaits_approval: /),
      '',
    ]);
    expect(JSON.stringify(await ask('cluster.health'))).toContain('wait for evenkeel placement approve 1');
    const metrics = await fetch(`http://${stage.cluster.address(await stage.cluster.leader())}/metrics`);
    expect(await metrics.text()).toMatch(/_copies_left\S* 4\n[^]*_moves_awaiting_approval\S* 4\n/);
    expect(await placement('discard')).toMatchObject({ code: 0 });
    expect(await placement('rebalance')).toMatchObject({ code: 0 });
    const { moves } = await ask<Plan>('placement.plan');
    await until('the aims', async () =>
      [...stage.watcher.rows.values()].some(({ aim }) => aim !== undefined),
    );
    expect(await placement('approve', '1')).toMatchObject({
      code: 4,
      stderr: expect.stringContaining('layout 2 has replaced layout 1'),
    });
    expect(stage.watcher.history.filter(({ move }) => move !== null)).toEqual([]);

    const hold = (): void => stage.brokers.forEach((broker) => Object.assign(broker.hold, HELD));
    hold();
    expect(await placement('approve', '2')).toMatchObject({ code: 0 });
    let terms = 0;
    for (; !(await ask<PlacementProgress>('placement.status')).level; terms++) {
      await ask('raft.transfer');
      await stage.seen((await ask<{ revision: number }>('placement.status')).revision);
      stage.release();
      hold();
    }
    await stage.level();
    expect(terms).toBeGreaterThanOrEqual(6);
    const done = { layout: { id: 2 }, leaderMoves: { done: 2 }, copies: { done: 4 }, timeLeftMs: 0 };
    expect(await ask('placement.status')).toMatchObject(done);
    const starts = new Map(
      stage.watcher.history.flatMap(({ shard, move }) =>
        move === null ? [] : [[`${shard} ${move.startedAtMs}`, `${shard} ${move.to}`]],
      ),
    );
    expect([...starts.values()].sort()).toEqual(moves.map(({ shard, to }) => `${shard} ${to}`).sort());
    expect(stage.watcher.faults).toEqual([]);
    await stage.cluster.sameHash();
  });
});
