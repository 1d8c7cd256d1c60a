import { describe, expect, it } from 'vitest';
import { rpc, until } from '../support/processes/cluster.ts';
import { clusterFile, skewed } from '../support/plans/layouts.ts';
import { Stage } from '../support/processes/stage.ts';

interface Shown {
  readonly broker: { readonly lifecycle: string; readonly leaders: number; readonly copies: number };
}
interface Planned {
  readonly waiting: readonly { readonly shard: string; readonly reason: string; readonly detail: string }[];
}

/** Longer than a busy machine needs, so that no time limit interferes with what the test holds back. */
const PATIENT = { fenceTimeoutMs: 3_600_000, moveStallMs: 3_600_000, moveTimeoutMs: 7_200_000 };

describe('a drain on a real quorum', () => {
  const stage = new Stage();
  const four = ['b1', 'b2', 'b3', 'b4'];
  const address = async (): Promise<string> => stage.cluster.address(await stage.cluster.leader());
  const show = async (id: string): Promise<Shown['broker']> =>
    (await rpc<Shown>(await address(), 'broker.show', { id })).broker;
  const emptied = (id: string): Promise<boolean> =>
    until(`nothing on ${id}`, async () => (await show(id)).copies === 0, 100_000);
  const held = (id: string): number =>
    [...stage.watcher.rows.values()].filter(({ replicas }) => replicas.includes(id)).length;
  const shardsOf = (starts: readonly { shard: string }[]): string[] =>
    starts.map(({ shard }) => shard).sort();

  it('moves 200 shards, copies each once, and the CLI follows it to the end', async () => {
    const big = skewed({ name: 's', brokers: four, leaders: [67, 67, 67, 67], replicationFactor: 3 });
    const policy = { maxConcurrentMoves: 50, maxConcurrentHandovers: 50 };
    await stage.set(clusterFile(four, [big], policy));
    await until('the watcher', async () => stage.watcher.rows.size === 268);
    const before = [...stage.watcher.rows.values()].filter(({ replicas }) => replicas.includes('b2'));
    expect(before.length).toBeGreaterThanOrEqual(200);
    const { code, stderr } = await stage.cluster.cli('broker', 'drain', 'b2', '--wait');
    expect(code, stderr).toBe(0);
    expect(stderr).toMatch(/^draining b2$/m);
    expect(stderr).toMatch(/^b2: 0 leaders, 0 copies left$/m);
    await stage.level();
    expect(held('b2')).toBe(0);
    // Each set had three of four brokers, so each of b2's shards needs exactly one new copy, and others need none.
    expect(shardsOf(stage.watcher.copyStarts)).toEqual(shardsOf(before));
    for (const row of stage.watcher.rows.values()) expect(row.inSync).toHaveLength(3);
    expect(stage.watcher.faults).toEqual([]);
    const { code: removed } = await stage.cluster.cli('broker', 'remove', 'b2', '--yes', '--force');
    expect(removed).toBe(0);
    // Its process still runs, registers as a new broker, and gets its share again.
    await until('b2 to register again', async () => (await show('b2')).lifecycle === 'live');
    await until('its share', async () => (await show('b2')).leaders === 67);
  });

  it('that cannot finish reports what blocks it and the missing capacity, and continues when a broker joins', async () => {
    const three = ['b1', 'b2', 'b3'];
    const small = skewed({ name: 's', brokers: three, leaders: [2, 2, 2], replicationFactor: 2 });
    await stage.set(clusterFile(three, [small]), { caps: { b1: 5, b3: 5 } });
    const drain = stage.cluster.run(['broker', 'drain', 'b2', '--wait']);
    // b1 and b3 have 4 copies each and may have 5, so two of b2's four copies can move.
    await until('the reasons', async () => /lack capacity/.test(drain.stderr));
    await until('two left', async () => held('b2') === 2);
    const { waiting } = await rpc<Planned>(await address(), 'placement.plan');
    expect(waiting).toHaveLength(2);
    for (const { detail } of waiting) {
      expect(detail).toMatch(/maxShards/);
      expect(detail).toMatch(/b[13]/);
      expect(detail).toMatch(/missing/);
    }
    expect(drain.running).toBe(true);
    const health = await stage.cluster.cli('cluster', 'health');
    expect(health.code).toBe(10);
    expect(health.stdout).toMatch(/^\[-\] placement: .*: 2 without room; stream:s\/\d: .*missing/m);
    await stage.join({ id: 'b4' });
    expect((await drain.exited).code).toBe(0);
    expect(drain.stderr).toMatch(/waiting, no_room: .*maxShards.*missing/);
    expect(drain.stderr).toMatch(/^ {2}other brokers lack capacity for 2 copies: /m);
    expect(held('b2')).toBe(0);
    await stage.level();
    expect(stage.watcher.copyStarts.filter(({ to }) => to === 'b2')).toEqual([]);
    expect(stage.watcher.faults).toEqual([]);
  });

  it('continues after a restart and a new registration of the broker, and a new Raft leader at every step', async () => {
    const stream = skewed({ name: 's', brokers: four, leaders: [2, 2, 2, 2], replicationFactor: 3 });
    await stage.set(clusterFile(four, [stream], PATIENT), {
      before: (broker) => Object.assign(broker.hold, { copy: true, drain: true }),
    });
    const before = [...stage.watcher.rows.values()].filter(({ replicas }) => replicas.includes('b2'));
    await rpc(await address(), 'broker.drain', { id: 'b2' });
    const deposeAt = async (step: string): Promise<void> => {
      const row = await until(`a move at ${step}`, async () =>
        [...stage.watcher.rows.values()].find(({ move }) => move?.step === step),
      );
      const leader = await stage.cluster.leader();
      await stage.cluster.killNode(leader);
      await until('another leader', async () => (await stage.cluster.leader()) !== leader);
      await stage.cluster.startNode(leader);
      expect(stage.watcher.rows.get(row.shard)?.move?.step).toBe(step);
      expect((await show('b2')).lifecycle).toBe('draining');
    };
    const letGo = (what: 'copy' | 'drain'): void => {
      for (const broker of stage.brokers.values()) {
        broker.hold[what] = false;
        broker.act();
      }
    };
    await deposeAt('fenced');
    letGo('drain');
    await deposeAt('joining');
    // Another process registers its id with the same store, and then once more.
    stage.kill('b2');
    const again = await stage.join({ id: 'b2' });
    expect(again.lifecycle).toBe('draining');
    letGo('copy');
    await emptied('b2');
    await stage.level();
    expect(stage.brokers.get('b2')?.lifecycle).toBe('draining');
    expect(shardsOf(stage.watcher.copyStarts)).toEqual(shardsOf(before));
    expect(stage.watcher.copyStarts.every(({ to }) => to !== 'b2')).toBe(true);
    expect(stage.watcher.faults).toEqual([]);
    await stage.cluster.sameHash();
  });

  it('of two brokers at once never copies from one to the other', async () => {
    const five = [...four, 'b5'];
    const stream = skewed({ name: 's', brokers: five, leaders: [4, 4, 4, 4, 4], replicationFactor: 2 });
    await stage.set(clusterFile(five, [stream], { maxConcurrentMoves: 3, paused: true }));
    // A pass between the two drains would be right to copy to b2.
    for (const id of ['b1', 'b2']) await rpc(await address(), 'broker.drain', { id });
    await rpc(await address(), 'placement.resume');
    await emptied('b1');
    await emptied('b2');
    await stage.level();
    expect(stage.watcher.copyStarts.filter(({ to }) => to === 'b1' || to === 'b2')).toEqual([]);
    const started = stage.watcher.leaderChanges.filter(({ to }) => to === 'b1' || to === 'b2');
    expect(started).toEqual([]);
    expect(stage.watcher.faults).toEqual([]);
    // A shard on both is copied twice and one on neither not at all, except to balance the remaining brokers.
    for (const { replicas } of stage.watcher.rows.values()) expect(replicas).toHaveLength(2);
  });
});
