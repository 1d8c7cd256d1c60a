import { afterEach, describe, expect, test } from 'vitest';
import type { RaftLimits } from '../../raft/index.ts';
import { bytes, NodeCluster } from './support/node-cluster.ts';

/** The snapshots of these tests have about a hundred chunks. */
const CHUNK_BYTES = 20;
const LIMITS: Partial<RaftLimits> = {
  snapshotChunkBytes: CHUNK_BYTES,
  trailingEntries: 0,
  snapshotRetryMs: 1_000,
  snapshotIdleMs: 5_000,
};

let cluster: NodeCluster;

afterEach(() => cluster.stop());

async function write(id: string, count: number): Promise<void> {
  const deadlineMs = cluster.clock.now() + 5_000;
  const writes = Array.from({ length: count }, (_, at) =>
    cluster.node(id).propose(bytes(`x${at}`), deadlineMs),
  );
  await cluster.clock.advance(200);
  await Promise.all(writes);
}

function snapshot(id: string): Promise<number> {
  return finished(cluster.node(id).snapshotNow());
}

/** Lets time pass until the promise has settled. */
async function finished<T>(promise: Promise<T>): Promise<T> {
  const ends: string[] = [];
  promise.then(
    () => ends.push('resolved'),
    () => ends.push('rejected'),
  );
  for (let ms = 0; ends.length === 0; ms += 10) {
    if (ms > 10_000) throw new Error('nothing happened for 10 s');
    await cluster.clock.advance(10);
  }
  return promise;
}

/** A group whose log no longer has what one member needs. `behind` is that member, which does not run, and `disk` its disk. */
async function compacted(limits: Partial<RaftLimits> = {}) {
  cluster = await NodeCluster.start(['a', 'b', 'c'], { ...LIMITS, ...limits });
  const leader = await cluster.leader();
  const [behind, other] = ['a', 'b', 'c'].filter((id) => id !== leader) as [string, string];
  const disk = await cluster.kill(behind);
  // Slowly enough that no snapshot is missed while another is stored.
  for (let round = 0; round < 20; round += 1) await write(leader, 10);
  // With another limit the members take snapshots by themselves.
  if (limits.snapshotEveryEntries === undefined) await snapshot(leader);
  return { leader, behind, other, disk };
}

/** Lets time pass until members have asked for this number of chunks. */
async function asked(chunks: number): Promise<void> {
  for (let ms = 0; cluster.chunksAsked.length < chunks; ms += 1) {
    if (ms > 5_000) throw new Error(`only ${cluster.chunksAsked.length} chunks were asked for`);
    await cluster.clock.advance(1);
  }
}

const sizeOf = (): number => cluster.chunksAsked[0]?.snapshot.bytes ?? 0;

/** A member has the same state as the leader, in the end. */
async function expectSame(behind: string, leader: string): Promise<void> {
  await cluster.clock.advance(3_000);
  expect(cluster.of(behind).machine.items).toEqual(cluster.of(leader).machine.items);
}

describe('hazards of snapshots that travel in chunks', () => {
  test('hazard 23: a transfer cut near its end continues there, though the leader has written and compacted more', async () => {
    const { leader, behind, disk } = await compacted();
    await cluster.boot(behind, disk);
    await asked(1);
    const whole = sizeOf() / CHUNK_BYTES;
    expect(whole).toBeGreaterThan(90);
    await asked(Math.floor(whole * 0.95));
    cluster.cut(leader, behind, true);
    await write(leader, 50);
    expect(await snapshot(leader)).toBeGreaterThan(250);
    const before = cluster.chunksAsked.length;
    cluster.heal();
    cluster.connected(behind);
    await expectSame(behind, leader);
    const after = cluster.chunksAsked.slice(before);
    expect(after.length).toBeGreaterThan(0);
    expect(Math.min(...after.map(({ offset }) => offset))).toBeGreaterThan(0.9 * sizeOf());
    expect(new Set(after.map((each) => each.snapshot.meta.index)), 'the one it had begun').toHaveLength(1);
  });

  test('hazard 23: a transfer continues after the follower has restarted', async () => {
    const { leader, behind, disk } = await compacted();
    await cluster.boot(behind, disk);
    await asked(20);
    await cluster.boot(behind, await cluster.kill(behind));
    await expectSame(behind, leader);
    const offsets = cluster.chunksAsked.slice(20).map(({ offset }) => offset);
    expect(Math.min(...offsets)).toBeGreaterThanOrEqual(15 * CHUNK_BYTES);
  });

  test('hazard 23: a new leader that has the same snapshot continues the transfer', async () => {
    const { leader, behind, other, disk } = await compacted({ snapshotEveryEntries: 50 });
    await cluster.boot(behind, disk);
    await asked(20);
    const before = cluster.chunksAsked.length;
    const { index } = cluster.chunksAsked[0]!.snapshot.meta;
    expect(index % 50, 'members take snapshots at the same indexes').toBe(0);
    await cluster.kill(leader);
    await cluster.clock.advance(6_000);
    expect(await cluster.leader([other, behind])).toBe(other);
    await expectSame(behind, other);
    const after = cluster.chunksAsked.slice(before).filter(({ to }) => to === other);
    expect(after[0]?.snapshot.meta.index).toBe(index);
    expect(after[0]?.offset).toBeGreaterThanOrEqual(15 * CHUNK_BYTES);
  });

  test('hazard 23: a slow transfer holds up neither heartbeats nor writes, and is not begun again', async () => {
    const { leader, behind, disk } = await compacted({ snapshotChunkBytes: 100 });
    const { term } = cluster.node(leader).status();
    // Longer than an offer may remain without a request.
    disk.beforeChunk = () => new Promise((resolve) => cluster.clock.setTimeout(resolve, 1_500));
    await cluster.boot(behind, disk);
    await asked(6);
    await write(leader, 100);
    expect(cluster.node(behind).status()).toMatchObject({ role: 'follower', term, leaderId: leader });
    await cluster.clock.advance(100_000);
    await expectSame(behind, leader);
    const offsets = cluster.chunksAsked.map(({ offset }) => offset);
    expect(offsets, 'each chunk once').toEqual([...new Set(offsets)]);
  });

  test('hazard 23: a silent source is given up, and the next offer continues the transfer', async () => {
    const { leader, behind, disk } = await compacted();
    await cluster.boot(behind, disk);
    await asked(10);
    const silent = new Promise<null>(() => {});
    cluster.changeChunk = () => silent;
    await cluster.clock.advance(4_000);
    const before = cluster.chunksAsked.length;
    cluster.changeChunk = (chunk) => chunk;
    await cluster.clock.advance(3_000);
    expect(cluster.chunksAsked.length).toBeGreaterThan(before);
    await expectSame(behind, leader);
    expect(cluster.chunksAsked[before]?.offset).toBeGreaterThan(0);
  });

  test('hazard 24: one wrong bit in a chunk: the snapshot is never installed, and is fetched again', async () => {
    const { leader, behind, disk } = await compacted();
    let damaged = 0;
    cluster.changeChunk = (chunk) => {
      if (chunk === null || (damaged += 1) !== 15) return chunk;
      return chunk.map((byte, at) => (at === 5 ? byte ^ 1 : byte));
    };
    const { machine } = await cluster.boot(behind, disk);
    const restored: string[][] = [];
    const restore = machine.restore.bind(machine);
    machine.restore = (data) => {
      restore(data);
      restored.push(machine.items.slice());
    };
    await expectSame(behind, leader);
    expect(restored).toEqual([cluster.of(leader).machine.items.slice(0, restored[0]?.length)]);
    expect(cluster.chunksAsked.filter(({ offset }) => offset === 0)).toHaveLength(2);
  });

  test('hazard 24: a chunk of the wrong size, or a source that has dropped the snapshot, makes the transfer start over', async () => {
    const { leader, behind, disk } = await compacted();
    let answers = 0;
    cluster.changeChunk = (chunk) => {
      answers += 1;
      if (answers === 10) return chunk?.subarray(1) ?? null;
      return answers === 30 ? null : chunk;
    };
    await cluster.boot(behind, disk);
    await cluster.clock.advance(3_000);
    await expectSame(behind, leader);
    expect(cluster.chunksAsked.filter(({ offset }) => offset === 0)).toHaveLength(3);
  });

  test('hazard 25: an older snapshot never replaces a newer state, in whatever order they come', async () => {
    const { leader, behind, disk } = await compacted();
    const offers: Parameters<typeof cluster.filter>[0][] = [];
    cluster.filter = (message) => {
      if (message.type === 'snapshot') offers.push(message);
      return true;
    };
    await cluster.boot(behind, disk);
    await cluster.clock.advance(1_000);
    const [first] = offers;
    expect(first).toBeDefined();
    await write(leader, 50);
    await snapshot(behind);
    const before = cluster.chunksAsked.length;
    const items = cluster.of(behind).machine.items.slice();
    if (first !== undefined) cluster.of(behind).transport.handler?.onMessages([first]);
    await cluster.clock.advance(1_000);
    expect(cluster.chunksAsked).toHaveLength(before);
    expect(cluster.of(behind).machine.items.slice(0, items.length)).toEqual(items);
  });

  test('hazard 25: a member gives up its own snapshot when that of the leader is installed', async () => {
    cluster = await NodeCluster.start(['a', 'b', 'c'], { ...LIMITS, trailingBytes: 1 });
    const leader = await cluster.leader();
    const behind = leader === 'a' ? 'b' : 'a';
    await write(leader, 10);
    cluster.isolate(behind);
    await write(leader, 100);
    await snapshot(leader);
    const { storage } = cluster.of(behind);
    let release = (): void => {};
    storage.beforeChunk = () => {
      storage.beforeChunk = () => {};
      return new Promise((resolve) => (release = resolve));
    };
    const own = cluster.node(behind).snapshotNow();
    await cluster.clock.advance(10);
    cluster.heal();
    await expectSame(behind, leader);
    const { snapshotIndex } = cluster.node(behind).status();
    expect(snapshotIndex).toBe(cluster.node(leader).status().snapshotIndex);
    release();
    await cluster.clock.advance(100);
    expect(await own).toBe(snapshotIndex);
    await write(leader, 10);
    await expectSame(behind, leader);
    expect(await snapshot(behind)).toBeGreaterThan(snapshotIndex);
  });

  test('the log is written and committed while a snapshot is stored', async () => {
    cluster = await NodeCluster.start(['a'], LIMITS);
    await cluster.leader();
    await write('a', 100);
    const { storage } = cluster.of('a');
    let release = (): void => {};
    storage.beforeChunk = () => new Promise((resolve) => (release = resolve));
    const taken = cluster.node('a').snapshotNow();
    await cluster.clock.advance(100);
    await write('a', 10);
    expect(cluster.node('a').status().snapshotIndex).toBe(0);
    storage.beforeChunk = () => {};
    release();
    expect(await finished(taken)).toBe(cluster.node('a').status().appliedIndex - 10);
  });

  test('hazard 31: a chunk that cannot be stored stops the member', async () => {
    const { behind, disk } = await compacted();
    disk.beforeChunk = (offset) => {
      if (offset === 500) throw new Error('the disk is gone');
    };
    await cluster.boot(behind, disk);
    const faults: Error[] = [];
    cluster.node(behind).onFatal((error) => faults.push(error));
    await cluster.clock.advance(1_000);
    expect(faults.map(({ message }) => message)).toEqual(['the disk is gone']);
  });

  test('hazard 26: a member killed while it stores its own snapshot restarts from its log', async () => {
    cluster = await NodeCluster.start(['a'], LIMITS);
    await cluster.leader();
    await write('a', 100);
    const items = cluster.of('a').machine.items.slice();
    cluster.of('a').storage.beforeChunk = (offset) => (offset < 500 ? undefined : new Promise(() => {}));
    cluster
      .node('a')
      .snapshotNow()
      .catch(() => undefined);
    await cluster.clock.advance(100);
    const storage = await cluster.kill('a');
    storage.beforeChunk = () => {};
    await cluster.boot('a', storage);
    await cluster.leader();
    expect(cluster.of('a').machine.items.slice(0, items.length)).toEqual(items);
    expect(await snapshot('a')).toBeGreaterThan(items.length);
  });
});
