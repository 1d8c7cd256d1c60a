import { describe, expect, it } from 'vitest';
import { resource } from '../../support/rows.ts';
import { LoadedWorld } from '../../support/worlds/loaded-world.ts';

const shard = 'stream:s/0';

const rowOf = (w: LoadedWorld) => w.rows[0]!;
const append = (w: LoadedWorld) => w.outcome(w.request('append', shard, { records: ['x'] }));
const readAt = (w: LoadedWorld, id: string) =>
  w.outcome(
    w
      .of(id)
      .broker.read(shard)
      .catch(({ code }) => ({ code })),
  );

/** Every step of this world checks that no two brokers list one shard. */
async function start(copies = 3, minInSync = Math.min(2, copies - 1), shards = 1) {
  const w = await LoadedWorld.start(Math.max(copies, 2), { replicationFactor: copies, minInSync, shards });
  await append(w);
  const { leader, replicas } = rowOf(w);
  return { w, leader, followers: replicas.filter((id) => id !== leader) };
}

async function timeOf(w: LoadedWorld, holds: () => boolean): Promise<number> {
  const beganMs = w.world.nowMs;
  await w.until('the change', holds);
  return w.world.nowMs - beganMs;
}

async function timeOfAppend(w: LoadedWorld): Promise<number> {
  const beganMs = w.world.nowMs;
  expect(await append(w)).toMatchObject({ type: 'append.ok' });
  return w.world.nowMs - beganMs;
}

const failoverTime = (w: LoadedWorld, leader: string) =>
  timeOf(w, () => rowOf(w).leader !== leader && rowOf(w).state === 'active');

function cut(w: LoadedWorld, id: string, others: readonly string[]): void {
  for (const other of others) {
    w.network.breakConnections(id, other);
    w.network.setCut(id, other, true);
    w.network.setCut(other, id, true);
  }
}

describe('a follower', () => {
  it('that is killed holds an append up for less than half a second', async () => {
    const { w, followers } = await start();
    w.of(followers[0]!).process.kill();
    expect(await timeOfAppend(w)).toBeLessThan(400);
    expect(rowOf(w).inSync).not.toContain(followers[0]);
  });

  it('that is frozen holds it up for a second, and returns to the set when it wakes', async () => {
    const { w, leader, followers } = await start();
    const { process } = w.of(followers[0]!);
    process.stall();
    const waitedMs = await timeOfAppend(w);
    expect(waitedMs).toBeGreaterThanOrEqual(1_000);
    expect(waitedMs).toBeLessThan(1_150);
    process.resume(true);
    expect(await timeOf(w, () => rowOf(w).inSync.length === 3)).toBeLessThan(1_000);
    expect(rowOf(w).leader).toBe(leader);
  });

  it('that returns at once keeps its place', async () => {
    const { w, leader, followers } = await start();
    const { generation } = rowOf(w);
    w.network.breakConnections(leader, followers[0]!);
    await append(w);
    expect(rowOf(w).generation).toBe(generation);
  });

  it('with a slow disk keeps its place, because it still answers', async () => {
    const { w, followers } = await start();
    const { generation } = rowOf(w);
    Object.assign(w.disk(followers[0]!).faults, { syncMinMs: 3_000, syncMaxMs: 3_000 });
    expect(await timeOfAppend(w)).toBeGreaterThan(2_900);
    expect(rowOf(w).generation).toBe(generation);
  });

  it.each([
    ['one copy would remain', 2, 1, 1],
    ['minInSync needs it', 3, 3, 1],
    ['the other follower is gone too', 3, 1, 2],
  ])('stays if %s', async (_, copies, minInSync, gone) => {
    const { w, followers } = await start(copies, minInSync);
    for (const id of followers.slice(0, gone)) w.of(id).process.stall();
    void w.request('append', shard, { records: ['x'] });
    await w.advance(3_000);
    expect(rowOf(w).inSync).toHaveLength(copies);
  });

  it('is not blamed for a stall of its leader', async () => {
    const { w, leader, followers } = await start();
    const { generation } = rowOf(w);
    Object.assign(w.disk(followers[0]!).faults, { syncMinMs: 400, syncMaxMs: 400 });
    const appended = w.request('append', shard, { records: ['x'] });
    await w.advance(200);
    w.of(leader).process.stall();
    await w.advance(1_500);
    w.of(leader).process.resume(true);
    await w.outcome(appended);
    await w.advance(2_000);
    expect(rowOf(w).generation).toBe(generation);
  });

  it('that is gone does not stop reads, which the nodes then confirm', async () => {
    const { w, leader, followers } = await start(2);
    w.of(followers[0]!).process.stall();
    const beganMs = w.world.nowMs;
    expect(await readAt(w, leader)).toMatchObject({ end: 1 });
    expect(w.world.nowMs - beganMs).toBeLessThan(200);
  });
});

describe('a leader', () => {
  it.each([2, 3])('that is killed is replaced within half a second, with %i copies', async (copies) => {
    const { w, leader } = await start(copies);
    w.of(leader).process.kill();
    expect(await failoverTime(w, leader)).toBeLessThan(400);
    expect(await append(w)).toMatchObject({ offset: 1 });
  });

  it('that is frozen is replaced within three seconds', async () => {
    const { w, leader } = await start();
    w.of(leader).process.stall();
    expect(await failoverTime(w, leader)).toBeLessThan(2_700);
  });

  it('that is cut off answers no read, and its successor lists the shard only after the lease', async () => {
    const { w, leader, followers } = await start();
    cut(w, leader, ['n1', 'n2', ...followers]);
    await failoverTime(w, leader);
    await append(w);
    const successor = w.of(rowOf(w).leader).broker;
    expect([w.of(leader).broker.hasLease, successor.shards()]).toEqual([true, []]);
    expect(await readAt(w, rowOf(w).leader)).toMatchObject({ end: 2 });
    expect(await readAt(w, leader)).toEqual({ code: 'unavailable' });
    await w.until('the listing', () => successor.shards().length === 1);
  });

  it('that is cut off and loses its copy to a move is still the only broker that lists the shard', async () => {
    const w = await LoadedWorld.start(4, { replicationFactor: 3 });
    const { leader, replicas } = rowOf(w);
    const all = ['b1', 'b2', 'b3', 'b4'];
    const to = all.find((id) => !replicas.includes(id))!;
    cut(w, leader, ['n1', 'n2', ...all.filter((id) => id !== leader)]);
    await failoverTime(w, leader);
    await w.ask('move.start', {
      shard,
      to,
      role: 'leader',
      from: null,
      expectedGeneration: null,
      request: null,
      dryRun: false,
    });
    await w.until('the move', () => rowOf(w).leader === to && rowOf(w).state === 'active');
    expect(w.of(leader).broker.shards()).toHaveLength(1);
    await w.until('the listing', () => w.of(to).broker.shards().length === 1);
  });

  it('that has lost only the nodes keeps its shard and its reads until its lease ends', async () => {
    const { w, leader } = await start();
    cut(w, leader, ['n1', 'n2']);
    await w.advance(2_800);
    expect(await readAt(w, leader)).toMatchObject({ end: 1 });
    expect(rowOf(w).leader).toBe(leader);
  });

  it('that one follower still hears keeps its shard until its lease ends', async () => {
    const { w, leader, followers } = await start();
    cut(w, leader, ['n1', 'n2', followers[0]!]);
    expect(await failoverTime(w, leader)).toBeGreaterThan(3_500);
  });

  it('that has lost only its followers is not declared down', async () => {
    const { w, leader, followers } = await start();
    cut(w, leader, followers);
    await w.advance(7_000);
    expect(w.row(leader)).toMatchObject({ lifecycle: 'live', incarnation: 1 });
  });

  it.each([0, 250, 500, 750])('keeps its shard through a pause of 1.5 s (%i)', async (phaseMs) => {
    const { w, leader } = await start();
    const { epoch } = rowOf(w);
    await w.advance(phaseMs);
    w.of(leader).process.stall();
    await w.advance(1_500);
    w.of(leader).process.resume(true);
    await w.advance(5_000);
    expect(rowOf(w).epoch).toBe(epoch);
  });

  it('that was wrongly taken for dead serves its single copies again at once', async () => {
    const { w, leader } = await start();
    await w.write({
      type: 'createResource',
      resource: resource('single', 3, { replicationFactor: 1 }),
    });
    await w.advance(3_000);
    const single = w.rows.find((row) => row.shard.includes('single') && row.leader === leader)!.shard;
    w.of(leader).process.stall();
    await w.until('the guess', () => w.row(leader).lifecycle === 'down');
    w.of(leader).process.resume(true);
    const serves = (): boolean =>
      w.row(leader).incarnation === 2 && w.of(leader).broker.serving.includes(single);
    expect(await timeOf(w, serves)).toBeLessThan(500);
  });
});
