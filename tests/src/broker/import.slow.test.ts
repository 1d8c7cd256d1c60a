import { describe, expect, it } from 'vitest';
import type { ClusterFile } from '../../../placement/index.ts';
import { inspectBrokerDirectory } from '../../../src/broker/index.ts';
import { exportCluster, recoverCluster } from '../../../src/cluster-file/index.ts';
import { drained } from '../../support/drained.ts';
import { LoadedWorld } from '../../support/worlds/loaded-world.ts';
import { importOf } from '../apply/harness.ts';

const BROKERS = ['b1', 'b2', 'b3', 'b4'];

/** A cluster under load, and an export since which b4 has joined and b1 has given all its copies away. */
async function withStaleExport(replicationFactor: number): Promise<[LoadedWorld, ClusterFile]> {
  const w = await LoadedWorld.start(3, { shards: 4, replicationFactor }, { settleMs: 0 });
  w.startLoad(400);
  await w.advance(1_000);
  const file = drained(exportCluster(w.state, 0));
  w.add('b4');
  await w.write({ type: 'setDrain', broker: 'b1', drain: true });
  await w.until('the drain', () => !w.state.copies.has('b1') && w.state.copies.has('b4'));
  await w.advance(1_000);
  return [w, file];
}

async function load(w: LoadedWorld, file: ClusterFile, options = {}): Promise<void> {
  const { brokers, resources, assignments, policy } = file;
  const commands = importOf({ brokers, resources, assignments }, { policy, keepsRecords: true, ...options });
  for (const command of commands) await w.write(command);
}

/** Stops the brokers, and reads their directories. */
async function stores(w: LoadedWorld) {
  await w.outcome(Promise.all(BROKERS.map((id) => w.of(id).broker.stop())));
  const read = async (id: string) => {
    const process = w.process(id);
    const found = await inspectBrokerDirectory(w.disk(id).diskOf(process), 'data', process.random);
    return { id, content: await found!.check() };
  };
  return w.outcome(Promise.all(BROKERS.map(read)));
}

describe('reference brokers keep every acknowledged record', () => {
  it.each([1, 2])('when a stale export overwrites their cluster under load (%i copies)', async (copies) => {
    const [w, file] = await withStaleExport(copies);
    await load(w, file, { overwrite: true });
    await w.advance(10_000);
    await w.verify();
    expect(w.longestGapMs).toBeLessThan(2_000);
  });

  it.each(['is empty', 'has only an export'])('when they meet a new cluster that %s', async (what) => {
    const [w, file] = await withStaleExport(2);
    await w.verify();
    const records = async () => (await stores(w)).map(({ content }) => content.records);
    const before = await records();
    await w.loseQuorum();
    if (what !== 'is empty') await load(w, file);
    for (const id of BROKERS) w.add(id);
    await w.advance(5_000);
    expect(await records()).toEqual(before);
  });

  it.each([1, 2, 3])('through two recoveries from a stale export (%i copies)', async (copies) => {
    const [w, file] = await withStaleExport(copies);
    for (const behind of ['b2', 'b3']) {
      await w.calm();
      await w.outcome(w.of(behind).broker.close());
      await w.advance(2_000);
      const recovered = recoverCluster(file, await stores(w));
      await w.loseQuorum();
      await load(w, recovered, { recovers: recovered.recovers });
      // The broker that lacks records is alone for long enough to be given every shard that it could lead.
      w.add(behind);
      await w.advance(70_000);
      for (const id of BROKERS) if (id !== behind) w.add(id);
      await w.advance(5_000);
    }
    await w.calm();
    await w.verify();
  });

  it('when a recovery was told that their directory is lost', async () => {
    const [w, file] = await withStaleExport(1);
    const before = await stores(w);
    const recovered = recoverCluster(
      file,
      before.filter(({ id }) => id !== 'b2'),
      ['b2'],
    );
    await w.loseQuorum();
    await load(w, recovered, { recovers: recovered.recovers });
    w.add('b2');
    await w.advance(5_000);
    expect(await stores(w)).toEqual(before);
  });

  it('and serve nothing from their old view when a new cluster takes the place of theirs', async () => {
    const w = await LoadedWorld.start(2, { shards: 2 });
    await w.loseQuorum();
    await w.advance(15_000);
    expect([w.state.brokers.size, w.of('b1').broker.serving]).toEqual([0, []]);
  });
});
