import { describe, expect, it } from 'vitest';
import { BrokerClient } from '../../../src/client/index.ts';
import { resource } from '../../support/rows.ts';
import { RestoredWorld } from '../backup/restored-world.ts';

const [LOOSE, STRICT] = ['stream:loose/0', 'stream:strict/0'];
/** A lease and its margin, less the time since the last heartbeat. */
const LEASE_LEFT_MS = 3_500;
const named = { kind: 'stream', name: 'loose', expectedRevision: null } as const;

/** A non-exclusive stream, which became so while it ran, and an exclusive one. Both have a copy on every broker. */
async function running(brokers = ['b1', 'b2', 'b3']) {
  const w = await RestoredWorld.start(brokers);
  for (const name of ['loose', 'strict']) await w.create(name, brokers.length, brokers.length);
  await w.write({ type: 'alterResource', ...named, exclusive: false });
  await w.advance(10_000);
  await w.append([LOOSE]);
  const { leader, replicas } = w.state.assignments.get(LOOSE)!;
  return { w, leader, follower: replicas.find((id) => id !== leader)! };
}

function cut({ network }: RestoredWorld, broker: string, isCut: boolean): void {
  network.setCut(broker, 'n1', isCut);
  network.setCut('n1', broker, isCut);
}

const appendAt = (w: RestoredWorld, id: string, shard = LOOSE) =>
  w.outcome(w.brokers.get(id)!.append(shard, [Buffer.from('x')]));
const owners = (w: RestoredWorld, shard: string) =>
  [...w.brokers].flatMap(([id, broker]) => (broker.serving.includes(shard) ? [id] : []));
const lifecycles = (w: RestoredWorld) =>
  [...w.state.brokers.values()].map((row) => `${row.lifecycle} ${row.incarnation}`);

describe('while the nodes are away', () => {
  it('a non-exclusive stream takes appends, an exclusive one does not, and nothing changes when they return', async () => {
    const { w, leader } = await running();
    const rows = w.state.assignments.list();
    w.kill(w.life);
    for (let second = 1; second <= 60; second++) {
      await w.advance(1_000);
      expect(await appendAt(w, leader)).toMatchObject({ offset: second });
    }
    expect(owners(w, STRICT)).toEqual([]);
    await w.startNode();
    await w.advance(20_000);
    expect(w.state.assignments.list()).toEqual(rows);
    expect(owners(w, STRICT)).toHaveLength(1);
  });

  it('appends fail and name the follower that has died, and reads go on', async () => {
    const { w, leader, follower } = await running();
    w.kill(w.life);
    await w.advance(10_000);
    await w.stopBrokers(follower);
    const message = expect.stringContaining(`waits for the copy on ${follower}`);
    await expect(appendAt(w, leader)).rejects.toMatchObject({ code: 'outcome_unknown', message });
    await expect(appendAt(w, leader)).rejects.toMatchObject({ code: 'unavailable', message });
    expect(await w.outcome(w.brokers.get(leader)!.read(LOOSE))).toMatchObject({ end: 1 });
  });

  it('an owner stops once it meets a cluster that has replaced its own', async () => {
    const w = await RestoredWorld.start([]);
    w.startBroker('b1', { onStopped() {} });
    await w.write({ type: 'createResource', resource: resource('loose', 1, { exclusive: false }) });
    await w.calm();
    await w.formEmpty();
    await w.advance(3_000);
    expect(owners(w, LOOSE)).toEqual([]);
  });
});

describe('a leader that is cut off from the nodes', () => {
  it('acknowledges nothing once its successor leads, and loses nothing before', async () => {
    const { w, leader } = await running();
    cut(w, leader, true);
    await w.advance(5_000);
    expect(await appendAt(w, leader)).toMatchObject({ offset: 1 });
    await w.until('a successor', () => owners(w, LOOSE).length === 2);
    await expect(appendAt(w, leader)).rejects.toMatchObject({ code: 'outcome_unknown' });
    const successor = owners(w, LOOSE).find((id) => id !== leader)!;
    expect(await appendAt(w, successor)).toMatchObject({ offset: 2 });
  });

  it('returns stale reads, but no record that the failover undoes', async () => {
    const { w, leader } = await running();
    cut(w, leader, true);
    await w.until('a successor', () => owners(w, LOOSE).length === 2);
    await appendAt(
      w,
      owners(w, LOOSE).find((id) => id !== leader)!,
    );
    await expect(appendAt(w, leader)).rejects.toMatchObject({ code: 'outcome_unknown' });
    const read = await w.outcome(w.brokers.get(leader)!.read(LOOSE));
    expect(read).toMatchObject({ end: 1, records: [{ offset: 0 }] });
  });

  it('keeps what it has acknowledged alone aside, after an operator has abandoned its shard', async () => {
    const { w } = await running(['b1']);
    w.startBroker('b2');
    await w.write({ type: 'setPolicy', expectedRevision: null, patch: { paused: true } });
    cut(w, 'b1', true);
    await w.advance(15_000);
    await w.write({ type: 'abandonShard', shard: LOOSE, expectedGeneration: null });
    expect(await appendAt(w, 'b1')).toMatchObject({ offset: 1 });
    cut(w, 'b1', false);
    await w.until('a kept copy', () => w.state.brokers.get('b1')!.kept !== undefined);
    expect(w.state.brokers.get('b1')!.kept).toMatchObject({ records: 2, shards: [LOOSE] });
  });
});

describe('a closed connection', () => {
  it('moves non-exclusive shards within half a second, and exclusive ones after the lease', async () => {
    const { w, leader } = await running();
    const strict = w.state.assignments
      .list()
      .find((row) => row.leader === leader && row.shard.includes('strict'))!;
    const diedAtMs = w.world.nowMs;
    await w.stopBrokers(leader);
    await w.until('a successor', () => owners(w, LOOSE).length === 1);
    await appendAt(w, owners(w, LOOSE)[0]!);
    expect(w.world.nowMs - diedAtMs).toBeLessThan(500);
    await w.until('a successor', () => owners(w, strict.shard).length === 1);
    expect(w.world.nowMs - diedAtMs).toBeGreaterThan(LEASE_LEFT_MS);
  });

  it('of a follower blocks non-exclusive appends for under a second', async () => {
    const { w, leader, follower } = await running();
    const diedAtMs = w.world.nowMs;
    await w.stopBrokers(follower);
    await appendAt(w, leader);
    expect(w.world.nowMs - diedAtMs).toBeLessThan(1_000);
  });

  it('moves nothing if the broker returns at once', async () => {
    const { w, leader } = await running();
    const before = lifecycles(w);
    w.network.breakConnections(leader, 'n1');
    await w.advance(10_000);
    expect(lifecycles(w)).toEqual(before);
  });

  it('moves nothing early if many close together', async () => {
    const { w } = await running();
    const before = lifecycles(w);
    for (const id of ['b1', 'b2']) {
      w.network.breakConnections(id, 'n1');
      w.network.setCut(id, 'n1', true);
    }
    await w.advance(4_000);
    expect(lifecycles(w)).toEqual(before);
  });

  it('moves nothing early from a broker that has not said that it understands the setting', async () => {
    const w = await RestoredWorld.start([]);
    const [old] = ['old', 'other'].map((id) => {
      const process = w.process(id);
      const machine = { net: w.network.netOf(process), clock: process.clock, random: process.random };
      const client = new BrokerClient({
        ...machine,
        endpoints: ['n1:7401'],
        registration: { id, addresses: {} },
        handlers: {},
      });
      client.start();
      return client;
    });
    await w.advance(1_000);
    await w.write({
      type: 'createResource',
      resource: resource('loose', 2, { durable: false, exclusive: false }),
    });
    await w.advance(3_000);
    expect([old!.view.assignments.size, old!.mayServeWithoutLease]).toEqual([1, false]);
    old!.stop();
    await w.advance(LEASE_LEFT_MS);
    expect(w.state.brokers.get('old')!.lifecycle).toBe('live');
  });
});

it('a resource cannot become exclusive again, and a file that omits the setting keeps it', async () => {
  const { w } = await running(['b1']);
  await expect(w.write({ type: 'alterResource', ...named, exclusive: true })).rejects.toThrow(
    'cannot become exclusive again',
  );
  await w.write({
    type: 'applyResources',
    resources: [resource('loose', 2)],
    prune: null,
    unchangedSince: null,
  });
  expect(w.state.resources.get('stream:loose')).toMatchObject({ shards: 2, exclusive: false });
});
