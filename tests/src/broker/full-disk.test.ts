import { expect, it } from 'vitest';
import { resource } from '../../support/rows.ts';
import { LoadedWorld } from '../../support/worlds/loaded-world.ts';

const SHARD = 'stream:s/0';
const MIB = 2 ** 20;

/** One shard with two copies. Their stores are tiny, so each broker has a reserve of 12 MiB. */
async function oneShard(stream: { minInSync?: number } = {}) {
  const w = await LoadedWorld.start(2, { replicationFactor: 2, ...stream });
  const { leader, replicas } = w.rows[0]!;
  const append = () => w.outcome(w.request('append', SHARD, { records: ['a'] }));
  const leaveFree = async (id: string, mib: number) => {
    w.disk(id).faults.freeBytes = mib * MIB;
    await w.advance(3_000);
  };
  await append();
  return { w, leader, follower: replicas.find((id) => id !== leader)!, append, leaveFree };
}

it('a leader whose disk is full refuses appends, serves reads, and goes on once it has room', async () => {
  const { w, leader, append, leaveFree } = await oneShard({ minInSync: 2 });
  await leaveFree(leader, 10);
  expect(await append()).toMatchObject({ error: { code: 'no_space', retriable: true } });
  expect(await w.outcome(w.request('read', SHARD, {}))).toMatchObject({ end: 1 });
  await leaveFree(leader, 100);
  expect(await append()).toMatchObject({ offset: 1 });
});

it('a follower uses a third of its reserve, then falls out of sync, and returns once it has room', async () => {
  const { w, leader, follower, append, leaveFree } = await oneShard();
  const seen = () => ({ inSync: w.rows[0]!.inSync.length, end: w.of(follower).broker.copies()[0]?.end });
  await leaveFree(follower, 10);
  await append();
  expect(seen()).toEqual({ inSync: 2, end: 2 });
  await leaveFree(follower, 5);
  expect(await append()).toMatchObject({ offset: 2 });
  await w.advance(20_000);
  expect({ ...seen(), leader: w.rows[0]!.leader }).toEqual({ inSync: 1, end: 2, leader });
  await leaveFree(follower, 100);
  await w.calm();
  expect(seen()).toEqual({ inSync: 2, end: 3 });
});

it('a follower without room can trim after a restart, although it is out of sync', async () => {
  const { w, follower, append, leaveFree } = await oneShard();
  await w.outcome(w.request('append', SHARD, { records: Array(99).fill('a') }));
  await leaveFree(follower, 5);
  await append();
  w.of(follower).process.kill();
  w.add(follower);
  await w.advance(15_000);
  expect(w.rows[0]!.inSync).not.toContain(follower);
  expect(await w.outcome(w.of(follower).broker.trim(SHARD, 50))).toBe(50);
});

it('a leader without room can trim after a restart, although too few copies are in sync', async () => {
  const { w, leader, follower, append, leaveFree } = await oneShard({ minInSync: 2 });
  await w.outcome(w.request('append', SHARD, { records: Array(99).fill('a') }));
  await leaveFree(follower, 5);
  await append();
  await leaveFree(leader, 10);
  w.of(leader).process.kill();
  w.add(leader);
  await w.advance(40_000);
  expect(w.rows[0]).toMatchObject({ leader, inSync: [leader] });
  // The record at offset 100 was never acknowledged, and the kit keeps the 16 before it.
  expect(await w.outcome(w.of(leader).broker.trim(SHARD, 101))).toBe(84);
});

it.each([
  { minInSync: 1, keepsLead: false },
  { minInSync: 2, keepsLead: true },
])('a full leader hands over only if the shard can spare its copy: %j', async ({ minInSync, keepsLead }) => {
  const { w, leader, append, leaveFree } = await oneShard({ minInSync });
  await leaveFree(leader, 5);
  await w.advance(20_000);
  expect(w.rows[0]!.leader === leader).toBe(keepsLead);
  expect(await append()).toMatchObject(keepsLead ? { error: { code: 'no_space' } } : { offset: 1 });
  await w.advance(20_000);
  expect(w.rows[0]!.inSync).toHaveLength(minInSync);
});

it('a full leader does not count on another full copy', async () => {
  const w = await LoadedWorld.start(3, { replicationFactor: 3, minInSync: 2 });
  const { leader, replicas } = w.rows[0]!;
  w.disk(replicas.find((each) => each !== leader)!).faults.freeBytes = 5 * MIB;
  await w.advance(5_000);
  w.disk(leader).faults.freeBytes = 5 * MIB;
  await w.advance(25_000);
  expect(w.rows[0]!.leader).toBe(leader);
});

it('a broker gets no copy of a new stream from the moment that the cluster calls it full', async () => {
  const w = await LoadedWorld.start(4, { replicationFactor: 3 });
  w.disk('b1').faults.freeBytes = 5 * MIB;
  const isNamed = async () =>
    (await w.outcome(w.ask('cluster.concerns', {}))).vitals?.some(({ diskSpace }) => diskSpace === 'full');
  while ((await isNamed()) !== true) await w.advance(5);
  await w.write({ type: 'createResource', resource: resource('new', 12, { replicationFactor: 3 }) });
  await w.advance(500);
  const copies = w.rows.filter(({ shard }) => shard.includes('new')).flatMap(({ replicas }) => replicas);
  expect(copies).toHaveLength(36);
  expect(copies).not.toContain('b1');
});
