import { describe, expect, it } from 'vitest';
import { withSentences } from '../../../src/views/index.ts';
import { LoadedWorld } from '../../support/worlds/loaded-world.ts';

const shard = 'stream:s/0';

const adopt = (w: LoadedWorld, from: string, more = {}) =>
  w.ask('shard.adopt', { shard, from, expectedGeneration: null, request: null, dryRun: false, ...more });
const append = (w: LoadedWorld, ...records: string[]) => w.outcome(w.request('append', shard, { records }));

async function values(w: LoadedWorld): Promise<string[]> {
  await w.until('a leader', () => w.rows[0]?.state === 'active');
  await w.advance(1_000);
  // The first request may find the connection to an earlier process closed.
  await w.outcome(w.request('read', shard, {}));
  const { records } = await w.outcome(w.request('read', shard, {}));
  return records.map(({ value }) => value);
}

/** The follower has two of three records, and the leader is gone. */
async function withLostLeader() {
  const w = await LoadedWorld.start(2, { replicationFactor: 2 });
  w.quorum.wallNow = () => Math.floor(w.world.nowMs);
  const { leader, replicas } = w.rows[0]!;
  const follower = replicas.find((id) => id !== leader)!;
  await append(w, 'a', 'b');
  await w.outcome(w.of(follower).broker.close());
  await append(w, 'c');
  await w.advance(2_000);
  w.of(leader).process.kill();
  w.add(follower);
  await w.advance(15_000);
  return { w, leader, follower };
}

describe('the adoption of a copy', () => {
  it('says what is lost, keeps the rest, and lets the old leader follow', async () => {
    const { w, leader, follower } = await withLostLeader();
    const loss = `${follower} keeps 2 records, and all later ones are lost (at least 1 of 3)`;
    expect(await w.ask('shard.explain', { shard })).toMatchObject({ copies: { [follower]: 2 } });
    expect(await adopt(w, follower, { dryRun: true })).toMatchObject({ written: false, records: 2, loss });
    expect(w.rows[0]?.leader).toBe(leader);
    await adopt(w, follower);
    expect(await values(w)).toEqual(['a', 'b']);
    expect(w.state.history.list().map((row) => withSentences(row))).toContainEqual(
      expect.objectContaining({ event: 'shard_adopted', brokers: [follower], detail: loss }),
    );
    await append(w, 'd', 'e');
    w.add(leader);
    await w.until('both are in sync', () => w.rows[0]?.inSync.length === 2);
    await w.outcome(w.of(follower).broker.close());
    expect(await values(w)).toEqual(['a', 'b', 'd', 'e']);
  });

  it('tells a new Raft leader what the copy has, and calls the number of lost records unknown', async () => {
    const { w, follower } = await withLostLeader();
    w.quorum.elect('n2');
    await w.advance(3_000);
    const { records, leaderRecords, loss } = await adopt(w, follower, { dryRun: true });
    expect([records, leaderRecords, loss]).toEqual([2, null, expect.stringContaining('unknown')]);
  });

  it('takes back the copy that a move has dropped', async () => {
    const w = await LoadedWorld.start(2, { replicationFactor: 1 }, { settleMs: 0 });
    const from = w.rows[0]!.leader;
    await append(w, 'a', 'b');
    await w.write({ type: 'setDrain', broker: from, drain: true });
    await w.until('the move', () => !w.state.copies.has(from) && w.rows[0]?.state === 'active');
    w.of(w.rows[0]!.leader).process.kill();
    await w.write({ type: 'setDrain', broker: from, drain: false });
    await w.advance(15_000);
    expect(await adopt(w, from)).toMatchObject({ records: null, loss: expect.stringContaining('set aside') });
    expect(await values(w)).toEqual(['a', 'b']);
  });

  it('is refused for a broker that is down, at another generation, and once a copy in sync serves', async () => {
    const { w, leader, follower } = await withLostLeader();
    await expect(adopt(w, leader)).rejects.toThrow('is not running');
    await expect(adopt(w, follower, { expectedGeneration: 1 })).rejects.toMatchObject({ code: 'stale' });
    w.add(leader);
    await w.advance(1_000);
    await expect(adopt(w, follower)).rejects.toThrow(`${leader} has all records`);
  });
});
