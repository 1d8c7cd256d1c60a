import { describe, expect, it } from 'vitest';
import type { Command } from '../../../src/command/index.ts';
import type { ServerLife } from '../../support/worlds/server-life.ts';
import { ServerWorld } from '../../support/worlds/server-world.ts';

const session = (): Command => ({ type: 'openSession' });
const others = (lives: readonly ServerLife[], one: ServerLife | undefined): ServerLife[] =>
  lives.filter((life) => life !== one);

describe('cluster time', () => {
  it('rises with the leader’s clock, stands still elsewhere, and never falls over changes of leader', async () => {
    const w = new ServerWorld();
    let lives: ServerLife[] = await w.quorum();
    let last = 0;
    for (let round = 0; round < 4; round++) {
      const leader = w.leader(lives);
      if (leader === undefined) throw new Error('no leader');
      const began = leader.running.node.clusterTimeMs();
      expect(began).toBeGreaterThanOrEqual(last);
      const still = others(lives, leader).map(
        ({ running: { node } }) => [node, node.clusterTimeMs()] as const,
      );
      const applied = still.map(([node]) => node.state.timeMs);
      await w.advance(5_000);
      expect(leader.running.node.clusterTimeMs() - began).toBe(5_000);
      still.forEach(([node, before], i) => {
        if (node.state.timeMs === applied[i]) expect(node.clusterTimeMs()).toBe(before);
      });
      await w.outcome(leader.running.node.propose(session(), { deadlineMs: 5_000 }));
      last = leader.running.node.state.timeMs;
      expect(last).toBeGreaterThanOrEqual(began + 5_000);
      w.kill(leader);
      const rest = others(lives, leader);
      await w.until('another leader', () => w.leader(rest) !== undefined);
      lives = [...rest, w.begin(leader.process.host)];
      await w.until('its return', () => lives.every(({ node }) => node !== null));
    }
  });
});

describe('without a leader', () => {
  it('asks, proposals and reads end with no_leader, by their deadlines', async () => {
    const w = new ServerWorld();
    const lives = await w.quorum();
    const leader = w.leader(lives);
    if (leader === undefined) throw new Error('no leader');
    for (const other of others(lives, leader)) w.kill(other);
    const { node } = leader.running;
    await w.until('the end of leadership', () => node.leadership().leaderId === null);
    // Deposed, its clock counts no more.
    const stoodMs = node.clusterTimeMs();
    await w.advance(1_000);
    expect(node.clusterTimeMs()).toBe(stoodMs);
    const beganMs = w.world.nowMs;
    await expect(w.outcome(node.askLeader('cluster.time', {}, 1_000))).rejects.toMatchObject({
      code: 'no_leader',
    });
    await expect(w.outcome(node.propose(session(), { deadlineMs: 1_000 }))).rejects.toMatchObject({
      code: 'no_leader',
    });
    await expect(w.outcome(node.readBarrier(1_000))).rejects.toMatchObject({ code: 'no_leader' });
    expect(w.world.nowMs - beganMs).toBeLessThan(4_000);
  });
});

describe('calls between members', () => {
  it('run on the leader, whichever member asks', async () => {
    const w = new ServerWorld();
    const lives = await w.quorum();
    // Cluster time begins at 0.
    await w.advance(1_000);
    const leader = w.leader(lives)?.running.node;
    for (const { running } of lives) {
      const timeMs = await w.outcome(running.node.askLeader('cluster.time', {}, 1_000));
      expect(timeMs).toBeGreaterThan(0);
      expect(timeMs).toBeLessThanOrEqual(leader?.clusterTimeMs() ?? 0);
    }
  });

  it('end soon after another member has replaced a suspended leader, long before their deadline', async () => {
    const w = new ServerWorld();
    const lives = await w.quorum();
    await w.advance(1_000);
    const leader = w.leader(lives);
    const [follower] = others(lives, leader);
    leader?.process.stall();
    await expect(
      w.outcome(follower!.running.node.askLeader('cluster.time', {}, 30_000)),
    ).rejects.toMatchObject({
      retriable: true,
      message: expect.stringContaining('is no longer the leader'),
    });
  });

  it('are refused by name where the other member has no such service, and no service is registered twice', async () => {
    const w = new ServerWorld();
    const lives = await w.quorum();
    // As a member of a newer version would ask.
    const newer = 'cluster.newer' as 'cluster.time';
    for (const { running } of lives) {
      const asked = w.outcome(running.node.askLeader(newer, {}, 1_000));
      await expect(asked).rejects.toMatchObject({ code: 'unknown_method' });
    }
    const { node } = lives[0].running;
    expect(() => node.serve('cluster.time', async () => 0)).toThrow('cluster.time is served already');
  });

  it('a follower’s proposal is applied by the leader and read behind its own barrier', async () => {
    const w = new ServerWorld();
    const lives = await w.quorum();
    const [follower] = others(lives, w.leader(lives));
    if (follower === undefined) throw new Error('no follower');
    const { node } = follower.running;
    const proposed = await w.outcome(node.propose(session(), { deadlineMs: 5_000 }));
    await w.outcome(node.readBarrier(5_000));
    expect(node.state.appliedIndex).toBeGreaterThanOrEqual(proposed.revision);
  });
});
