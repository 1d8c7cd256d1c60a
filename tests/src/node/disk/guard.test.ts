import { describe, expect, it } from 'vitest';
import { DiskGuard } from '../../../../src/node/disk/guard.ts';
import { peerOf, ScriptedLeader } from '../../../support/fakes/scripted-raft.ts';
import type { ServerLife } from '../../../support/worlds/server-life.ts';
import { ServerWorld } from '../../../support/worlds/server-world.ts';

const LITTLE_BYTES = 2 ** 20;
const ENOUGH_BYTES = 2 ** 40;
const RESOURCE = {
  ...({ kind: 'stream', name: 's', shards: 1, replicationFactor: 1 } as const),
  ...{ durable: true, zonePolicy: null, labels: {} },
};

/** A quorum with its leader and its followers. */
async function quorum() {
  const w = new ServerWorld();
  const lives = await w.quorum();
  const leader = w.leader(lives);
  const [a, b] = lives.filter((life) => life !== leader);
  if (leader === undefined || a === undefined || b === undefined) throw new Error('no quorum');
  const setFree = (life: ServerLife, freeBytes: number): void =>
    void Object.assign(w.disk(life.process.host).faults, { freeBytes });
  const create = (through: ServerLife, name: string) =>
    w.outcome(
      through.running.node.propose(
        { type: 'createResource', resource: { ...RESOURCE, name } },
        { deadlineMs: 2_000 },
      ),
    );
  return { w, lives, leader, a, b, setFree, create };
}

describe('if disks are nearly full', () => {
  it('the leader refuses new resources while no quorum has free space, and takes them again after that', async () => {
    const { w, leader, a, b, setFree, create } = await quorum();
    setFree(a, LITTLE_BYTES);
    await w.advance(3_000);
    await create(b, 'one');
    setFree(b, LITTLE_BYTES);
    await w.advance(3_000);
    const refusal = {
      code: 'no_space',
      message: expect.stringContaining(`${b.process.host} has 1 MiB free, and its reserve is 512 MiB`),
    };
    await expect(create(leader, 'two')).rejects.toMatchObject(refusal);
    await expect(create(a, 'two')).rejects.toMatchObject(refusal);
    // What the cluster itself writes, and what an operator does to help, still passes.
    const registerBroker = { id: 'b1', zone: null, addresses: {}, maxShards: null, weight: 1, labels: {} };
    const broker = { ...registerBroker, storeId: null, starts: null };
    const { node } = leader.running;
    await w.outcome(node.propose({ type: 'registerBroker', broker }, { deadlineMs: 2_000 }));
    await w.outcome(
      node.propose(
        { type: 'deleteResource', kind: 'stream', name: 'one', expectedRevision: null },
        { deadlineMs: 2_000 },
      ),
    );
    setFree(a, ENOUGH_BYTES);
    await w.advance(5_000);
    await create(a, 'two');
  });

  it('a member that cannot be reached does not count as one with free space', async () => {
    const { w, leader, a, b, setFree, create } = await quorum();
    setFree(a, LITTLE_BYTES);
    w.kill(b);
    await w.advance(5_000);
    await expect(create(leader, 'one')).rejects.toMatchObject({ code: 'no_space' });
  });

  it('a leader with the only full disk hands over once', async () => {
    const { w, lives, leader, setFree, create } = await quorum();
    const { term } = leader.running.node.leadership();
    setFree(leader, LITTLE_BYTES);
    await w.until('another leader', () => ![undefined, leader].includes(w.leader(lives)), 5_000);
    expect(leader.logged).toContainEqual(expect.stringMatching(/^less than 512 MiB are free for data/));
    await w.advance(60_000);
    expect(leader.running.node.leadership().term).toBe(term + 1);
    await create(leader, 'one');
  });

  it('the leader stays if no other disk has more space', async () => {
    const { w, lives, leader, setFree } = await quorum();
    for (const life of lives) setFree(life, LITTLE_BYTES);
    await w.advance(60_000);
    expect(w.leader(lives)).toBe(leader);
    expect(leader.logged.filter((line) => line.startsWith('less than'))).toHaveLength(1);
  });
});

describe('if syncs take longer than an election timeout', () => {
  it('a leader with the only slow disk hands over', async () => {
    const { w, lives, leader, create } = await quorum();
    Object.assign(w.disk(leader.process.host).faults, { syncMinMs: 4_000, syncMaxMs: 4_000 });
    await create(leader, 'one');
    await w.until('another leader', () => ![undefined, leader].includes(w.leader(lives)), 10_000);
    expect(leader.logged).toContainEqual(expect.stringMatching(/^the disk is slow/));
  });

  it('the leader stays if every disk is slow, or if one sync was slow once', async () => {
    const { w, lives, leader, create } = await quorum();
    const setSync = (syncMs: number): void => {
      for (const { process } of lives)
        Object.assign(w.disk(process.host).faults, { syncMinMs: syncMs, syncMaxMs: syncMs });
    };
    setSync(4_000);
    create(leader, 'one').catch(() => {});
    await w.advance(20_000);
    expect(w.leader(lives)).toBe(leader);
    setSync(1);
    await w.advance(20_000);
    Object.assign(w.disk(leader.process.host).faults, { syncMinMs: 1_900, syncMaxMs: 1_900 });
    create(leader, 'two').catch(() => {});
    await w.advance(10);
    setSync(1);
    await w.advance(20_000);
    expect(w.leader(lives)).toBe(leader);
  });
});

describe("the leader's view of the disks", () => {
  function guarding() {
    const a = new ScriptedLeader();
    a.onTransfer = () => {};
    const guard = new DiskGuard(a.node, a, a.logger);
    const report = async (afterMs: number, members: string, nearlyFull = true): Promise<void> => {
      await a.clock.advance(afterMs);
      const disk = { freeBytes: 1, reserveBytes: 2, nearlyFull, syncMs: 0, slow: !nearlyFull };
      for (const member of members) await a.call('disk.report', { member, disk });
      await a.clock.settle();
    };
    return { a, guard, report, tried: () => a.asked.splice(0).map(([to]) => to) };
  }

  it('counts a report for exactly three seconds after its last repetition', async () => {
    const { guard, report } = guarding();
    await report(0, 'bc');
    await report(1_000, 'bc');
    await report(2_999, '');
    expect(guard.errorIfQuorumLacksSpace()).toMatchObject({ code: 'no_space' });
    await report(1, '');
    expect(guard.errorIfQuorumLacksSpace()).toBeNull();
  });

  it('refuses nothing because of slow disks or silent members alone, and counts its own free space', async () => {
    const { a, guard, report } = guarding();
    await report(0, 'b');
    expect(guard.errorIfQuorumLacksSpace()).toBeNull();
    await report(0, 'bc', false);
    a.status.progress = { b: peerOf({ active: false }), c: peerOf({ active: false }) };
    expect(guard.errorIfQuorumLacksSpace()).toBeNull();
  });

  it('hands over after exactly two seconds of its own trouble, to a member without any, and again after thirty', async () => {
    const { report, tried } = guarding();
    for (const ms of [0, 1_999]) await report(ms, 'ba');
    await report(1, 'b');
    expect(tried()).toEqual([]);
    await report(0, 'a');
    expect(tried()).toEqual(['c']);
    for (let second = 1; second <= 30; second++) await report(second < 30 ? 1_000 : 999, 'ba');
    expect(tried()).toEqual([]);
    await report(1, 'a');
    expect(tried()).toEqual(['c']);
  });

  it('starts its patience again after its trouble has ended', async () => {
    const { report, tried } = guarding();
    for (const ms of [0, 3_000, 1_999]) await report(ms, 'a');
    expect(tried()).toEqual([]);
  });

  it('hands over as soon as another disk is well again', async () => {
    const { report, tried } = guarding();
    await report(0, 'abc');
    await report(2_000, 'a');
    expect(tried()).toEqual([]);
    await report(1_000, 'a');
    expect(tried()).toEqual(['b', 'c']);
  });
});
