import { describe, expect, it } from 'vitest';
import type { Plan } from '../../placement/index.ts';
import { rpc, until } from '../support/processes/cluster.ts';
import { clusterFile, skewed } from '../support/plans/layouts.ts';
import { Stage } from '../support/processes/stage.ts';
import { leaderCounts } from '../support/clients/watcher.ts';

/** The test waits for silence: a dead leader is replaced even while placement is paused. */
const FLAGS = ['--expiry-ms', '5000', '--lease-ms', '4000', '--margin-ms', '500'];
const PATIENT = { fenceTimeoutMs: 3_600_000, moveStallMs: 3_600_000, moveTimeoutMs: 7_200_000 };

describe('a pause', () => {
  const stage = new Stage();
  const four = ['b1', 'b2', 'b3', 'b4'];
  const address = async (): Promise<string> => stage.cluster.address(await stage.cluster.leader());
  let created = 0;

  /** Waits for a complete pass: it has placed a stream that is created now. */
  async function placedAnew(): Promise<void> {
    const name = `n${created++}`;
    await rpc(await address(), 'resource.create', { kind: 'stream', name, shards: 2, replicationFactor: 2 });
    const led = (): number[] => leaderCounts(stage.watcher.rows.values(), `stream:${name}`, four);
    await until(`the place of ${name}`, async () => led().reduce((a, b) => a + b) === 2);
    expect(Math.max(...led())).toBe(1);
  }

  async function deposeTheLeader(): Promise<void> {
    const leader = await stage.cluster.leader();
    await stage.cluster.killNode(leader);
    await until('another leader', async () => (await stage.cluster.leader()) !== leader);
    await stage.cluster.startNode(leader);
    expect((await stage.cluster.status('linearizable')).placement.paused).toBe(true);
  }

  it('stops all but first placements and failovers, also after a change of leader, and lets a move finish', async () => {
    const stream = skewed({ name: 's', brokers: four, leaders: [6, 3, 0, 0], replicationFactor: 3 });
    const policy = { ...PATIENT, restoreAfterMs: 1 };
    await stage.set(clusterFile(four, [stream], policy), {
      flags: FLAGS,
      before: (broker) => (broker.hold.drain = true),
    });
    const moving = await until('a move at its fence', async () =>
      [...stage.watcher.rows.values()].find(({ move }) => move?.step === 'fenced'),
    );
    const { code } = await stage.cluster.cli('placement', 'pause');
    expect(code).toBe(0);
    // The move in flight finishes, and no other follows.
    stage.release();
    await until('the end of the move', async () => stage.watcher.rows.get(moving.shard)?.state === 'active');
    await placedAnew();
    const led = (): number[] => leaderCounts(stage.watcher.rows.values(), 'stream:s', four);
    const paused = led();
    // Copies run beside hand-overs, so some have started before the pause.
    const copyStarts = [...stage.watcher.copyStarts];
    expect(paused.slice(0, 2)).toEqual([5, 3]);
    expect(paused.reduce((a, b) => a + b)).toBe(9);
    expect(stage.watcher.leaderChanges).toHaveLength(1);
    await deposeTheLeader();

    // A drain waits.
    await rpc(await address(), 'broker.drain', { id: 'b2' });
    await placedAnew();
    expect(led()).toEqual(paused);
    expect([...stage.watcher.rows.values()].every(({ move }) => move === null)).toBe(true);

    // A dead leader is replaced, but its copies are not.
    const onB1 = (): number =>
      [...stage.watcher.rows.values()].filter(({ replicas }) => replicas.includes('b1')).length;
    const copies = onB1();
    stage.kill('b1');
    await until('b1 to lead nothing', async () => led()[0] === 0);
    await placedAnew();
    expect(onB1()).toBe(copies);
    await deposeTheLeader();
    const { steps } = await rpc<Plan>(await address(), 'placement.plan');
    expect(steps).toEqual([]);
    expect(stage.watcher.copyStarts).toEqual(copyStarts);

    // An operator can still move it.
    const own = [...stage.watcher.rows.values()].find(
      ({ shard, leader, inSync }) =>
        shard.startsWith('stream:s/') && leader !== 'b3' && inSync.includes('b3'),
    );
    await rpc(await address(), 'move.start', { shard: own?.shard, to: 'b3' });
    await until('the move by hand', async () => stage.watcher.rows.get(own?.shard ?? '')?.leader === 'b3');

    await rpc(await address(), 'placement.resume');
    await until('b2 to lead nothing', async () => led()[1] === 0);
    // With b1 dead, sets of three have only two brokers, so the copies wait for another one.
    await stage.join({ id: 'b5' });
    const gone = (id: string): boolean =>
      [...stage.watcher.rows.values()].every(({ replicas }) => !replicas.includes(id));
    await until('the drain and the restore', async () => gone('b1') && gone('b2'), 90_000);
    await stage.level();
    expect(stage.watcher.faults).toEqual([]);
  });
});
