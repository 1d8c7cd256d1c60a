import { beforeEach, describe, expect, it } from 'vitest';
import { BrokerWorld, type WorldBroker } from '../../../support/worlds/broker-world.ts';
import { DataClient } from '../../../support/worlds/data-client.ts';
import { resource } from '../../../support/rows.ts';

const SHARD = 'stream:orders/0';

describe('a leader whose reports are lost', () => {
  let w: BrokerWorld;
  let brokers: Map<string, WorldBroker>;
  const row = (shard = SHARD) => {
    const found = w.quorum.machine.view.assignments.get(shard);
    if (found === undefined) throw new Error(`${shard} has no row`);
    return found;
  };
  const broker = (id: string): WorldBroker => {
    const found = brokers.get(id);
    if (found === undefined) throw new Error(`there is no ${id}`);
    return found;
  };
  const incarnation = (id: string) => w.quorum.machine.view.brokers.get(id)?.incarnation ?? 0;

  beforeEach(async () => {
    w = new BrokerWorld({ plans: true });
    for (const id of ['n1', 'n2', 'n3']) await w.node(id);
    w.quorum.elect('n1');
    brokers = new Map();
  });

  function add(id: string, endpoint?: string): void {
    brokers.set(id, w.broker(id, endpoint === undefined ? {} : { endpoints: [endpoint] }));
  }

  async function restart(id: string, endpoint?: string): Promise<void> {
    const before = incarnation(id);
    broker(id).process.kill();
    add(id, endpoint);
    await w.until(`${id} has registered again`, () => incarnation(id) > before);
  }

  function cut(a: string, b: string, isCut = true): void {
    w.network.setCut(a, b, isCut);
    w.network.setCut(b, a, isCut);
  }

  async function create(shards: number, copies: number): Promise<void> {
    await w.write({
      type: 'createResource',
      resource: resource('orders', shards, { replicationFactor: copies }),
    });
    await w.until('every copy is in sync', () => {
      const rows = w.quorum.machine.view.assignments.list();
      return (
        rows.length === shards &&
        rows.every(({ inSync, state }) => state === 'active' && inSync.length === copies)
      );
    });
  }

  /** Appends a record and returns how long that took, in ms of virtual time. */
  async function append(leader: string, shard = SHARD, withinMs = 60_000): Promise<number> {
    const client = new DataClient(w, `${leader}:1`);
    const beganMs = w.world.nowMs;
    const answer = await w.outcome(client.request('append', { shard, records: ['a'] }), withinMs);
    expect(answer).toMatchObject({ type: 'append.ok' });
    return w.world.nowMs - beganMs;
  }

  it('acknowledges nothing that an in-sync copy lacks, with two reports of one generation under way', async () => {
    for (const id of ['b1', 'b2', 'b3']) add(id, 'n2:1');
    await create(1, 3);
    const { leader, replicas } = row();
    const [x, y] = replicas.filter((id) => id !== leader) as [string, string];
    for (const id of [x, y]) broker(id).process.kill();
    await w.until('the leader is the only copy in sync', () => row().inSync.length === 1);
    // One copy comes back, and its report waits for the Raft log. Then its broker and the leader's node are gone.
    w.world.afterStep = () => {
      if (incarnation(x) > 1) w.quorum.writesHeld = true;
    };
    cut(y, leader);
    add(y, 'n3:1');
    await w.until('the other broker has registered', () => incarnation(y) > 1);
    add(x, 'n3:1');
    await w.advance(3_000);
    w.world.afterStep = () => {};
    expect(row().inSync).toEqual([leader]);
    broker(x).process.kill();
    await w.advance(100);
    w.nodes.get('n2')?.process.kill();
    cut(y, leader, false);
    await w.node('n2');
    await w.advance(3_000);
    const client = new DataClient(w, `${leader}:1`);
    let answer: unknown = null;
    void client.request('append', { shard: SHARD, records: ['a'] }).then((got) => (answer = got));
    await w.advance(2_000);
    const whileLost = answer;
    w.quorum.release();
    await w.advance(200);
    const acknowledged = broker(leader).broker.offsets(SHARD)?.acknowledged ?? 0;
    if (row().inSync.includes(x)) expect(acknowledged).toBe(0);
    expect(whileLost).toBeNull();
    // The leader no longer waits for the lost copy after the lag limit.
    await w.advance(15_000);
    expect(answer).toMatchObject({ type: 'append.ok' });
  });

  it('takes records again after the death of a copy that an unanswered report may have added', async () => {
    for (const id of ['b1', 'b2']) add(id);
    await create(1, 2);
    const { leader, replicas } = row();
    const other = replicas.find((id) => id !== leader) ?? '';
    broker(other).process.kill();
    await w.until('the leader is the only copy in sync', () => row().inSync.length === 1);
    w.world.afterStep = () => {
      if (incarnation(other) > 1) w.quorum.writesHeld = true;
    };
    add(other);
    await w.advance(1_500);
    w.world.afterStep = () => {};
    broker(other).process.kill();
    await w.advance(300);
    // The report under way never gets a result.
    w.quorum.elect('n2');
    await w.advance(5_000);
    expect(await append(leader)).toBeLessThan(25_000);
    expect(row().inSync).toEqual([leader]);
  });

  it('takes records again if an in-sync copy cannot reach it after a restart', async () => {
    for (const id of ['b1', 'b2']) add(id);
    await create(1, 2);
    const { leader, replicas } = row();
    const other = replicas.find((id) => id !== leader) ?? '';
    await append(leader);
    cut(leader, other);
    await restart(other);
    expect(row().inSync).toContain(other);
    expect(await append(leader)).toBeLessThan(13_000);
    expect(row().inSync).toEqual([leader]);
  });

  it('takes records while it is cut off from its only other copy, and adds that copy again after the cut', async () => {
    for (const id of ['b1', 'b2']) add(id);
    await create(1, 2);
    const { leader, replicas } = row();
    const other = replicas.find((id) => id !== leader) ?? '';
    await append(leader);
    cut(leader, other);
    expect(await append(leader)).toBeLessThan(13_000);
    expect(row().inSync).toEqual([leader]);
    cut(leader, other, false);
    await w.until('the other copy is in sync again', () => row().inSync.length === 2, 20_000);
  });

  it.each([
    ['an append waits', 3_500],
    ['the shard is idle', 13_500],
    ['the shard is empty', 13_500],
  ])('counts a lag on through hand-overs to a copy that is cut off, if %s', async (scene, boundMs) => {
    for (const id of ['b1', 'b2']) add(id);
    await create(1, 2);
    const { leader } = row();
    if (scene !== 'the shard is empty') await append(leader);
    cut('b1', 'b2');
    if (scene === 'an append waits')
      new DataClient(w, `${leader}:1`).request('append', { shard: SHARD, records: ['b'] }).catch(() => null);
    await w.write({ type: 'setDrain', broker: leader, drain: true });
    await w.until('the leader is fenced', () => row().state === 'draining');
    // The fence comes after `settleMs`, so a waiting append has used up the copy's lag by now.
    const fencedAtMs = w.world.nowMs;
    await w.until('it serves alone', () => row().state === 'active' && row().inSync.length === 1, 60_000);
    await append(leader);
    expect(w.world.nowMs - fencedAtMs).toBeLessThan(boundMs);
  });

  it('writes nothing to the Raft log for an idle shard or its first append', async () => {
    for (const id of ['b1', 'b2', 'b3']) add(id);
    await create(1, 3);
    const { leader } = row();
    await append(leader);
    const before = w.quorum.log.length;
    // One copy is always faster than the other, and the leader checks both at that moment.
    for (let i = 0; i < 5; i++) {
      await w.advance(15_000);
      await append(leader);
    }
    await w.advance(15_000);
    const reports = w.quorum.log.slice(before).filter(({ command }) => command.type === 'report');
    expect(reports).toEqual([]);
  });
});
