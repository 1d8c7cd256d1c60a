import { beforeEach, describe, expect, it } from 'vitest';
import { DEFAULT_BROKER_TIMINGS } from '../../../src/control/index.ts';
import type { Assignment, Resource } from '../../../placement/index.ts';
import { DEFAULT_POLICY } from '../../../placement/model/index.ts';
import { BrokerWorld, type WorldBroker } from '../../support/worlds/broker-world.ts';
import { DataClient } from '../../support/worlds/data-client.ts';
import { assignment, broker, resource } from '../../support/rows.ts';

const stream = (name: string, shards: number, replicationFactor: number): Resource =>
  resource(name, shards, { replicationFactor });

describe('reference brokers under a planner', () => {
  let w: BrokerWorld;
  let brokers: Map<string, WorldBroker>;
  const state = () => w.quorum.machine.view;
  const rows = () => state().assignments.list();
  const serving = (shard: string) =>
    [...brokers]
      .filter(([, { broker, process }]) => process.alive && broker.serving.includes(shard))
      .map(([id]) => id);

  beforeEach(async () => {
    w = new BrokerWorld({ plans: true });
    for (const id of ['n1', 'n2', 'n3']) await w.node(id);
    w.quorum.elect('n1');
    brokers = new Map();
    // Leases and epochs together promise that two brokers never serve one shard at once. Checked after every step.
    w.world.afterStep = () => {
      for (const { shard } of rows()) {
        const by = serving(shard);
        if (by.length > 1) throw new Error(`${shard} is served by ${by.join(' and ')} at ${w.world.nowMs}`);
      }
    };
  });

  function add(id: string, options: Parameters<BrokerWorld['broker']>[1] = {}): void {
    brokers.set(id, w.broker(id, options));
  }

  async function allServed(): Promise<void> {
    await w.until(
      'every shard is served',
      () => rows().length > 0 && rows().every(({ shard, leader }) => serving(shard)[0] === leader),
    );
  }

  it('brokers serve their shards and acknowledge records that every in-sync copy has', async () => {
    for (const id of ['b1', 'b2', 'b3']) add(id);
    await w.write({ type: 'createResource', resource: stream('orders', 3, 3) });
    await allServed();
    const leader = state().assignments.get('stream:orders/0')?.leader ?? '';
    const client = new DataClient(w, `${leader}:1`);
    const answer = await w.outcome(
      client.request('append', { shard: 'stream:orders/0', records: ['a', 'b'] }),
    );
    expect(answer).toMatchObject({ type: 'append.ok', offset: 0 });
    for (const { broker } of brokers.values()) expect(broker.offsets('stream:orders/0')?.end).toBe(2);
    const read = await w.outcome(client.request('read', { shard: 'stream:orders/0', from: 1 }));
    expect(read).toMatchObject({ type: 'read.ok', end: 2, records: [{ offset: 1, value: 'b' }] });
  });

  /** Imports rows whose named brokers have never registered. */
  async function importRows(
    ids: readonly string[],
    resources: readonly Resource[],
    assignments: readonly Assignment[],
  ): Promise<void> {
    const all = ids.map((id) => broker(id, { incarnation: 0 }));
    await w.write({ type: 'importPart', importId: 'i', part: 0, brokers: all, resources, assignments });
    await w.write({
      type: 'importCommit',
      importId: 'i',
      parts: 1,
      timeMs: null,
      policy: DEFAULT_POLICY,
      overwrite: false,
    });
  }

  const led = (name: string, number: number, leader: string, replicas: readonly string[]): Assignment =>
    assignment(`stream:${name}/${number}`, replicas, { leader });

  const moves = () =>
    w.quorum.log.flatMap(({ command }) =>
      command.type === 'placement' ? command.rows.map(({ step, shard, to }) => ({ step, shard, to })) : [],
    );

  it('the planner balances a lopsided cluster by stage, fence and cut-over, in the fewest moves, without copying', async () => {
    const ids = ['b1', 'b2', 'b3'];
    const rowsOf = Array.from({ length: 12 }, (_, i) =>
      led('perf', i, i === 0 ? 'b1' : i === 1 ? 'b2' : 'b3', ids),
    );
    await importRows(ids, [stream('perf', 12, 3)], rowsOf);
    for (const id of ids) add(id, { seedRecords: 20 });
    await w.until('the cluster is balanced', () => counts('perf').join() === '4,4,4' && idle());
    await allServed();
    expect(moves().filter(({ step }) => step === 'cutOver')).toHaveLength(6);
    // If the destination registers again after the fence, the move is undone and repeated.
    expect(moves().filter(({ step }) => step === 'fence').length).toBeGreaterThanOrEqual(6);
    for (const { shard, inSync } of rows()) {
      expect([...inSync].sort()).toEqual(ids);
      for (const { broker } of brokers.values()) expect(broker.offsets(shard)?.end, shard).toBe(20);
    }
  });

  it('the planner moves leaderships to brokers without copies: they copy at the set rate, then take over', async () => {
    const ids = ['b1', 'b2', 'b3', 'b4'];
    const rowsOf = Array.from({ length: 4 }, (_, i) => led('data', i, 'b1', ['b1', 'b2']));
    await importRows(ids, [stream('data', 4, 2)], rowsOf);
    for (const id of ids) add(id, { seedRecords: 500, copyRate: 100 });
    const beganMs = w.world.nowMs;
    await w.until(
      'the cluster is balanced',
      () => counts('data', ids).join() === '1,1,1,1' && idle(),
      120_000,
    );
    // Two leaderships move to brokers that must copy first, at 100 records a second.
    expect(w.world.nowMs - beganMs).toBeGreaterThan(5_000);
    await allServed();
    // After the leaderships, a follower may still move to balance the copies.
    await w.until('every copy is complete and no extra copy remains', () =>
      rows().every(({ shard, leader, replicas }) => {
        if (replicas.length !== 2) return false;
        const whole = brokers.get(leader)?.broker.offsets(shard)?.acknowledged ?? 0;
        return [...brokers].every(
          ([id, { broker }]) =>
            (broker.offsets(shard)?.end ?? null) === (replicas.includes(id) ? whole : null),
        );
      }),
    );
  });

  it('moves continue from their last step when the Raft leader changes at every step', async () => {
    const ids = ['b1', 'b2', 'b3'];
    const rowsOf = Array.from({ length: 9 }, (_, i) => led('perf', i, 'b1', ids));
    await importRows(ids, [stream('perf', 9, 3)], rowsOf);
    for (const id of ids) add(id, { seedRecords: 10 });
    let written = 0;
    let next = 0;
    for (let i = 0; i < 200 && !(counts('perf').join() === '3,3,3' && idle()); i++) {
      await w.until(
        'a move takes its next step or ends',
        () => moves().length > written || counts('perf').join() === '3,3,3',
      );
      written = moves().length;
      w.quorum.elect(['n1', 'n2', 'n3'][next++ % 3] ?? null);
      await w.advance(50);
    }
    await w.until('the cluster is balanced', () => counts('perf').join() === '3,3,3' && idle());
    expect(moves().filter(({ step }) => step === 'cutOver')).toHaveLength(6);
    await allServed();
  });

  it('other brokers take over the shards of a killed leader, list them after its lease, and it loses nothing when it is back', async () => {
    for (const id of ['b1', 'b2', 'b3']) add(id);
    await w.write({ type: 'createResource', resource: stream('orders', 3, 3) });
    await allServed();
    const shard = 'stream:orders/0';
    const leader = state().assignments.get(shard)?.leader ?? '';
    const client = new DataClient(w, `${leader}:1`);
    await w.outcome(client.request('append', { shard, records: ['kept'] }));
    const killedMs = w.world.nowMs;
    brokers.get(leader)?.process.kill();
    w.disk(leader).settle(false);
    await w.until('another broker leads', () => state().assignments.get(shard)?.leader !== leader);
    await w.until('one broker serves the shard', () => serving(shard).length === 1);
    expect(w.world.nowMs - killedMs).toBeGreaterThan(DEFAULT_BROKER_TIMINGS.leaseMs);
    const heir = state().assignments.get(shard)?.leader ?? '';
    await w.until(
      'its follower has the records',
      () => brokers.get(heir)?.broker.offsets(shard)?.acknowledged === 1,
    );
    const read = await w.outcome(new DataClient(w, `${heir}:1`).request('read', { shard, from: 0 }));
    expect(read).toMatchObject({ records: [{ value: 'kept' }] });
    add(leader);
    await w.until('all copies are in sync again', () => rows().every(({ inSync }) => inSync.length === 3));
    expect(state().brokers.get(leader)).toMatchObject({ incarnation: 2, lifecycle: 'live' });
    await allServed();
  });

  it('a broker that is back with an empty disk does not lead shards that other brokers have copies of', async () => {
    for (const id of ['b1', 'b2']) add(id);
    await w.write({ type: 'createResource', resource: stream('orders', 2, 2) });
    await allServed();
    const shard = rows().find(({ leader }) => leader === 'b1')?.shard ?? '';
    await w.outcome(new DataClient(w, 'b1:1').request('append', { shard, records: ['kept'] }));
    brokers.get('b1')?.process.kill();
    w.disk('b1').wipe();
    add('b1');
    await w.until('b2 leads', () => state().assignments.get(shard)?.leader === 'b2');
    await w.until('b1 has a copy in sync again', () => state().assignments.get(shard)?.inSync.length === 2);
    expect(brokers.get('b1')?.broker.offsets(shard)?.end).toBe(1);
  });

  it('a leader that was paused while another took over serves nothing and removes its unacknowledged record', async () => {
    for (const id of ['b1', 'b2', 'b3']) add(id);
    await w.write({ type: 'createResource', resource: stream('orders', 3, 3) });
    await allServed();
    const shard = 'stream:orders/0';
    const leader = state().assignments.get(shard)?.leader ?? '';
    const others = ['b1', 'b2', 'b3'].filter((id) => id !== leader);
    // Cut off, so that one record stays on the leader alone.
    for (const id of others) w.network.setCut(leader, id, true);
    const lonely = new DataClient(w, `${leader}:1`).request('append', { shard, records: ['lonely'] });
    lonely.catch(() => {});
    await w.until(
      'the leader has written the record',
      () => brokers.get(leader)?.broker.offsets(shard)?.end === 1,
    );
    brokers.get(leader)?.process.stall();
    for (const id of others) w.network.setCut(leader, id, false);
    await w.until('another broker serves the shard', () => serving(shard).some((id) => id !== leader));
    const heir = state().assignments.get(shard)?.leader ?? '';
    await w.outcome(new DataClient(w, `${heir}:1`).request('append', { shard, records: ['x', 'y'] }));
    brokers.get(leader)?.process.resume(true);
    await w.until(
      'the old leader is in sync again',
      () => state().assignments.get(shard)?.inSync.length === 3,
    );
    expect(brokers.get(leader)?.broker.offsets(shard)?.end).toBe(2);
    // As the only broker left it must lead, and then shows its log.
    for (const id of others) brokers.get(id)?.process.kill();
    await w.until('the old leader leads again', () => serving(shard).join() === leader);
    const read = await w.outcome(new DataClient(w, `${leader}:1`).request('read', { shard, from: 0 }));
    expect(read).toMatchObject({ records: [{ value: 'x' }, { value: 'y' }] });
  });

  it('a resource that is deleted and created again starts empty', async () => {
    for (const id of ['b1', 'b2']) add(id);
    await w.write({ type: 'createResource', resource: stream('orders', 1, 2) });
    await allServed();
    const shard = 'stream:orders/0';
    const leader = state().assignments.get(shard)?.leader ?? '';
    await w.outcome(new DataClient(w, `${leader}:1`).request('append', { shard, records: ['old'] }));
    await w.write({ type: 'deleteResource', kind: 'stream', name: 'orders', expectedRevision: null });
    await w.write({ type: 'createResource', resource: stream('orders', 1, 2) });
    await allServed();
    await w.until('the old records are gone', () =>
      [...brokers.values()].every(({ broker }) => broker.offsets(shard)?.end === 0),
    );
  });

  it('a resource that is deleted and created again while a broker is disconnected starts empty there too', async () => {
    for (const id of ['b1', 'b2']) add(id);
    await w.write({ type: 'createResource', resource: stream('orders', 1, 2) });
    await allServed();
    const shard = 'stream:orders/0';
    const leader = state().assignments.get(shard)?.leader ?? '';
    await w.outcome(new DataClient(w, `${leader}:1`).request('append', { shard, records: ['old'] }));
    // The broker must be a follower: a leaderless shard is not assigned to a broker whose connection is closed.
    const blind = leader === 'b1' ? 'b2' : 'b1';
    // The connection is closed too: behind a mere cut, TCP would send the lost messages again.
    for (const node of ['n1', 'n2', 'n3']) {
      w.network.setCut(node, blind, true);
      w.network.breakConnections(node, blind);
    }
    await w.write({ type: 'deleteResource', kind: 'stream', name: 'orders', expectedRevision: null });
    await w.write({ type: 'createResource', resource: stream('orders', 1, 2) });
    await w.until('the shard is placed again', () => state().assignments.has(shard), 5_000);
    expect(state().assignments.get(shard)?.leader).toBe(leader);
    w.quorum.ring.reset(state().revision);
    for (const node of ['n1', 'n2', 'n3']) w.network.setCut(node, blind, false);
    await allServed();
    await w.until('both copies are in sync', () => state().assignments.get(shard)?.inSync.length === 2);
    await w.advance(2_000);
    for (const { broker } of brokers.values()) expect(broker.offsets(shard)?.end).toBe(0);
  });

  it('a broker that wakes up with an old view serves nothing from it, even with a new lease', async () => {
    for (const id of ['b1', 'b2', 'b3']) add(id);
    await w.write({ type: 'createResource', resource: stream('orders', 12, 3) });
    await allServed();
    brokers.get('b1')?.process.stall();
    for (const node of ['n1', 'n2', 'n3']) w.network.breakConnections(node, 'b1');
    await w.until('other brokers lead every shard', () => rows().every(({ leader }) => leader !== 'b1'));
    await allServed();
    // Updates reach it slowly, revision by revision, long after the response to its first heartbeat.
    for (const node of ['n1', 'n2', 'n3']) w.network.link(node, 'b1').bytesPerMs = 1;
    brokers.get('b1')?.process.resume(true);
    await w.until('b1 has registered again', () => state().brokers.get('b1')?.incarnation === 2);
    await w.advance(30_000);
    await allServed();
  });

  it('a broker that leaves with a drain is empty first', async () => {
    for (const id of ['b1', 'b2', 'b3']) add(id, { seedRecords: 50 });
    await w.write({ type: 'createResource', resource: stream('orders', 6, 2) });
    await allServed();
    await w.outcome(brokers.get('b2')?.broker.leave({ drain: true }) ?? Promise.resolve(), 120_000);
    expect(state().brokers.get('b2')).toMatchObject({ lifecycle: 'left' });
    expect(rows().every(({ replicas }) => !replicas.includes('b2') && replicas.length === 2)).toBe(true);
  });

  const counts = (name: string, ids = ['b1', 'b2', 'b3']) =>
    ids.map(
      (id) =>
        rows().filter(({ shard, leader }) => shard.startsWith(`stream:${name}/`) && leader === id).length,
    );
  const idle = () => rows().every(({ move }) => move === null);
});
