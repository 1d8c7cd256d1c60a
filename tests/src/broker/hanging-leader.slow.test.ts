import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { DirectoryStorage } from '../../../src/broker/store/directory-storage.ts';
import { LoadedWorld } from '../../support/worlds/loaded-world.ts';

const SHARD = 'stream:s/0';
const FOR_GOOD_MS = 1e12;

/** One shard with three copies. `blamed` gets every follower that leaves the in-sync set while the first leader leads. */
async function oneShard(brokers = 3, policy = {}) {
  const w = await LoadedWorld.start(brokers, { replicationFactor: 3, minInSync: 1 }, policy);
  const row = () => w.rows[0]!;
  const { leader, replicas } = row();
  const followers = replicas.filter((id) => id !== leader);
  const blamed = new Set<string>();
  const check = w.world.afterStep;
  w.world.afterStep = (...step) => {
    check(...step);
    if (row().leader !== leader) return;
    for (const id of followers) if (!row().inSync.includes(id)) blamed.add(id);
  };
  const append = () => w.request('append', SHARD, { records: ['a'] });
  return { w, row, leader, followers, blamed, append, faults: w.disk(leader).faults };
}

type Scene = Awaited<ReturnType<typeof oneShard>>;

/** The leader has written a record, and then its disk hangs. */
async function hangAfterWrite({ w, leader, faults }: Scene): Promise<void> {
  const end = () => w.of(leader).broker.offsets(SHARD)!.end;
  const before = end();
  faults.readMaxMs = FOR_GOOD_MS;
  await w.until('the write', () => end() > before);
  faults.syncMinMs = faults.syncMaxMs = FOR_GOOD_MS;
}

async function hangUnnoticed({ faults }: Scene): Promise<void> {
  const health = vi.spyOn(DirectoryStorage.prototype, 'health').mockReturnValue('ok');
  onTestFinished(() => health.mockRestore());
  faults.readMaxMs = FOR_GOOD_MS;
}

describe('a leader whose disk hangs', () => {
  it.each([
    ['reads and writes', hangAfterWrite],
    ['reads', async ({ faults }: Scene) => void (faults.readMaxMs = FOR_GOOD_MS)],
    ['reads that its storage does not time', hangUnnoticed],
  ])('in %s keeps its followers in sync, and is evicted', async (_, hang) => {
    const scene = await oneShard();
    const { w, leader, blamed } = scene;
    w.startLoad(500);
    await w.advance(1_000);
    await hang(scene);
    void w.request('read', SHARD, {});
    await w.until('it is evicted', () => w.row(leader).evicted === 'unresponsive' || blamed.size > 0);
    expect([...blamed]).toEqual([]);
    await w.verify();
    expect(w.longestGapMs).toBeLessThan(30_000);
  });

  it('just before a hand-over keeps its followers in sync, and is evicted', async () => {
    const { w, row, leader, blamed, append, faults } = await oneShard(3, { settleMs: 0 });
    faults.readMaxMs = FOR_GOOD_MS;
    void append();
    await w.write({ type: 'setDrain', broker: leader, drain: true });
    await w.until('the fence', () => row().state === 'draining', 1_000);
    await w.until('it is evicted', () => w.row(leader).evicted === 'unresponsive' || blamed.size > 0);
    expect([...blamed]).toEqual([]);
  });

  it('during a copy keeps its followers in sync, and is evicted', async () => {
    const { w, row, leader, followers, blamed, faults } = await oneShard(4, {
      settleMs: 0,
      moveStallMs: 20_000,
    });
    await w.outcome(w.request('append', SHARD, { records: Array.from({ length: 1_000 }, () => 'a') }));
    w.startLoad(500);
    await w.write({ type: 'setDrain', broker: followers[0]!, drain: true });
    await w.until('the copy', () => row().move?.step === 'joining');
    faults.readMaxMs = FOR_GOOD_MS;
    await w.until('it is evicted', () => w.row(leader).evicted === 'unresponsive' || blamed.size > 0);
    expect([...blamed]).toEqual([]);
    await w.verify();
  });

  it('keeps its shard during a pause, until an operator ends the pause', async () => {
    const scene = await oneShard(3, { paused: true });
    const { w, row, leader } = scene;
    w.startLoad(500);
    await hangAfterWrite(scene);
    await w.advance(40_000);
    expect([row().leader, w.row(leader).disk]).toEqual([leader, 'failed']);
    await w.write({ type: 'setPolicy', expectedRevision: null, patch: { paused: false } });
    await w.until('another leader', () => row().leader !== leader);
  });

  it('keeps its followers in sync through hand-overs that fail, if the policy evicts nobody', async () => {
    const { w, row, blamed, append, faults } = await oneShard(3, { evictUnresponsive: false });
    await w.outcome(append());
    faults.readMaxMs = FOR_GOOD_MS;
    void w.request('read', SHARD, {});
    await w.until('three hand-overs have failed', () => row().failedMoves >= 3 || blamed.size > 0, 300_000);
    expect([...blamed]).toEqual([]);
  });
});

it('a leader counts no time against a follower in which its own process was paused', async () => {
  const { w, row, leader, followers, blamed, append } = await oneShard(2);
  const [cutOff = ''] = followers;
  w.network.setCut(leader, cutOff, true);
  void append();
  await w.advance(1_000);
  // The nodes pause too, as on one machine. Otherwise the leader would be declared down.
  const paused = [...w.nodes.values(), ...row().replicas.map((id) => w.of(id))];
  for (const { process } of paused) process.stall();
  await w.advance(30_000);
  for (const { process } of paused) process.resume(true);
  await w.advance(5_000);
  expect([row().leader, ...blamed]).toEqual([leader]);
  await w.until('the follower that is cut off leaves', () => blamed.has(cutOff), 6_000);
});

describe('an append that waits for a follower', () => {
  it('waits 12 s more if the report of its leader gets no answer', async () => {
    const { w, leader, followers, append } = await oneShard();
    const { line } = w.of(leader);
    w.network.setCut(leader, followers[0]!, true);
    line.swallowed = new Set(['report']);
    const beganAtMs = w.world.nowMs;
    const appended = append();
    await w.advance(12_000);
    line.swallowed = new Set();
    expect(await w.outcome(appended)).toMatchObject({ type: 'append.ok' });
    expect(w.world.nowMs - beganAtMs).toBeGreaterThan(21_000);
    expect(w.world.nowMs - beganAtMs).toBeLessThan(25_000);
  });

  it.each(['another follower is cut off', 'the leader restarts'])('waits 10 s more if %s', async (fault) => {
    // With a third copy, a restarted leader would go on without the silent one after a second.
    const { w, leader, followers } = await oneShard(fault === 'the leader restarts' ? 2 : 3);
    w.startLoad(500);
    await w.advance(1_000);
    w.network.setCut(leader, followers[0]!, true);
    await w.advance(9_000);
    if (fault === 'the leader restarts') {
      await w.outcome(w.of(leader).broker.stop());
      w.add(leader);
    } else w.network.setCut(leader, followers[1]!, true);
    await w.verify();
    expect(w.longestGapMs).toBeGreaterThan(18_000);
    expect(w.longestGapMs).toBeLessThan(23_000);
  });
});
