import { describe, expect, it } from 'vitest';
import { serviceChecks } from '../../../src/health/service.ts';
import { Conditions } from '../../../src/views/conditions.ts';
import { LoadedWorld } from '../../support/worlds/loaded-world.ts';

const shard = 'stream:s/0';
const LONG_MS = 60_000;

const append = (w: LoadedWorld, ...records: string[]) => w.outcome(w.request('append', shard, { records }));
const rowOf = (w: LoadedWorld) => w.rows[0]!;
const adopt = (w: LoadedWorld, from: string) =>
  w.ask('shard.adopt', { shard, from, expectedGeneration: null, request: null, dryRun: false });

async function values(w: LoadedWorld): Promise<string[]> {
  await w.until('a leader', () => rowOf(w).state === 'active');
  await w.advance(1_000);
  // The first request may find the connection to an earlier process closed.
  await w.outcome(w.request('read', shard, {}));
  const { records } = await w.outcome(w.request('read', shard, {}));
  return records.map(({ value }) => value);
}

async function withRecord(copies = 3) {
  const w = await LoadedWorld.start(copies, { replicationFactor: copies, minInSync: 1 });
  w.quorum.wallNow = () => Math.floor(w.world.nowMs);
  await append(w, 'a');
  const { leader, replicas } = rowOf(w);
  return { w, leader, followers: replicas.filter((id) => id !== leader), all: replicas };
}

/** All three copies acknowledge a, b and c, and crash. One disk goes back to a snapshot that has only a. */
async function afterOutage(role: 'leader' | 'follower', downMs: number) {
  const { w, leader, followers, all } = await withRecord();
  const old = role === 'leader' ? leader : followers[0]!;
  const snapshot = w.disk(old).copy();
  await append(w, 'b', 'c');
  for (const id of all) w.of(id).process.kill();
  w.disk(old).restore(snapshot);
  await w.advance(downMs);
  w.add(old);
  await w.advance(LONG_MS);
  return { w, old, sound: all.filter((id) => id !== old) };
}

describe.each([
  ['leader', 10],
  ['leader', 20_000],
  ['follower', 10],
  ['follower', 20_000],
] as const)('a %s that returns first on a snapshot, after %i ms', (role, downMs) => {
  it.each([0, 1])('waits, and one sound copy is enough to serve every record (%i)', async (n) => {
    const { w, old, sound } = await afterOutage(role, downMs);
    expect(rowOf(w)).toMatchObject({ leader: old, state: 'assigning' });
    expect(w.row(old).evicted).toBeUndefined();
    w.add(sound[n]!);
    expect(await values(w)).toEqual(['a', 'b', 'c']);
    w.add(sound[1 - n]!);
    await w.calm();
    expect(await append(w, 'd')).toMatchObject({ offset: 3 });
  });

  it('leads once it is adopted, and the others set their records aside', async () => {
    const { w, old, sound } = await afterOutage(role, downMs);
    expect(await adopt(w, old)).toMatchObject({ records: 1 });
    expect(await values(w)).toEqual(['a']);
    for (const id of sound) w.add(id);
    await w.calm();
    await w.advance(3_000);
    expect(sound.map((id) => w.row(id).kept?.records)).toEqual([3, 3]);
  });
});

it('says what the shard waits for, and how to end the wait', async () => {
  const { w, old, sound } = await afterOutage('leader', 10);
  const observed = { nowMs: w.state.timeMs, absent: [], reports: [], waits: [[shard, 3_000] as const] };
  const condition = new Conditions(w.state, observed).of(shard);
  const count = { ...condition, resource: 'stream:s', shards: 1, shard, broker: old };
  const [{ ok, detail }] = serviceChecks({ state: w.state, observed }, [count]);
  expect(ok).toBe(false);
  expect(detail).toContain(`compare its copy with the one on ${sound.join(' or ')}`);
  expect(detail).toContain(`evenkeel shard adopt ${shard} --from ${old}`);
  await expect(w.of(old).broker.read(shard)).rejects.toThrow('once it has met another copy in sync');
});

it('stays uncompared through a clean restart', async () => {
  const { w, old, sound } = await afterOutage('leader', 10);
  await w.outcome(w.of(old).broker.close());
  w.of(old).process.kill();
  w.add(old);
  await w.advance(LONG_MS);
  expect(rowOf(w).state).toBe('assigning');
  w.add(sound[0]!);
  expect(await values(w)).toEqual(['a', 'b', 'c']);
});

it('takes no empty disk for a witness', async () => {
  const { w, sound } = await afterOutage('leader', 10);
  w.disk(sound[0]!).wipe();
  w.add(sound[0]!);
  await w.advance(LONG_MS);
  expect(rowOf(w).state).toBe('assigning');
  w.add(sound[1]!);
  expect(await values(w)).toEqual(['a', 'b', 'c']);
});

it('a follower sets aside what the only copy in sync lacks after an unclean stop', async () => {
  const { w, leader, followers } = await withRecord(2);
  const [follower = ''] = followers;
  const snapshot = w.disk(leader).copy();
  await append(w, 'b');
  w.of(follower).process.kill();
  await w.until('the leader is alone', () => rowOf(w).inSync.length === 1);
  w.of(leader).process.kill();
  w.disk(leader).restore(snapshot);
  w.add(leader);
  await w.advance(10_000);
  expect(await values(w)).toEqual(['a']);
  w.add(follower);
  await w.calm();
  await w.advance(3_000);
  expect(w.row(follower).kept).toMatchObject({ records: 2 });
});

describe('a sound copy needs nobody else', () => {
  it('after a clean stop', async () => {
    const { w, leader, followers } = await withRecord();
    for (const id of followers) w.of(id).process.kill();
    await w.outcome(w.of(leader).broker.stop());
    w.of(leader).process.kill();
    await w.advance(20_000);
    w.add(leader);
    await w.advance(10_000);
    expect(await values(w)).toEqual(['a']);
  });

  it('once it has followed its leader after a crash', async () => {
    const { w, leader, followers } = await withRecord(2);
    const [follower = ''] = followers;
    w.of(follower).process.kill();
    w.add(follower);
    await w.advance(10_000);
    w.of(leader).process.kill();
    await w.until('the failover', () => rowOf(w).leader === follower);
    expect(await values(w)).toEqual(['a']);
  });
});
