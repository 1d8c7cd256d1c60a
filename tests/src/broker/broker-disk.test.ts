import { beforeEach, describe, expect, it } from 'vitest';
import { BrokerWorld, type WorldBroker } from '../../support/worlds/broker-world.ts';
import { DataClient } from '../../support/worlds/data-client.ts';

const SHARD = 'stream:orders/0';

describe("a broker's disk", () => {
  let w: BrokerWorld;
  let brokers: Map<string, WorldBroker>;
  let stopped: { id: string; reason: Error }[];
  const row = () => w.quorum.machine.view.assignments.get(SHARD);
  const leader = () => row()?.leader ?? '';
  const follower = () => row()?.replicas.find((id) => id !== leader()) ?? '';

  beforeEach(async () => {
    w = new BrokerWorld({ plans: true });
    for (const id of ['n1', 'n2', 'n3']) await w.node(id);
    w.quorum.elect('n1');
    brokers = new Map();
    stopped = [];
  });

  /** Starts a broker whose process ends when the broker stops itself, as the real process does. */
  function add(id: string): void {
    const started = w.broker(id, {
      onStopped: (reason) => {
        stopped.push({ id, reason });
        started.process.kill();
      },
    });
    brokers.set(id, started);
  }

  async function serveOrders(ids: readonly string[] = ['b1', 'b2']): Promise<void> {
    for (const id of ids) add(id);
    await w.write({
      type: 'createResource',
      resource: {
        kind: 'stream',
        name: 'orders',
        shards: 1,
        replicationFactor: ids.length,
        durable: true,
        zonePolicy: null,
        labels: {},
      },
    });
    await allInSync();
  }

  /** Waits until every copy is in sync. */
  const allInSync = () =>
    w.until(
      'every copy is in sync',
      () => row()?.state === 'active' && row()?.inSync.length === row()?.replicas.length,
    );

  const clientOf = (id: string) => new DataClient(w, `${id}:1`);
  const serving = () => [...brokers].find(([, { broker }]) => broker.serving.includes(SHARD))?.[0] ?? '';

  /** Appends through the broker that serves the shard, and expects an acknowledgement. */
  async function append(...records: string[]): Promise<void> {
    await w.until('a broker serves the shard', () => serving() !== '');
    const answer = await w.outcome(clientOf(serving()).request('append', { shard: SHARD, records }));
    expect(answer).toMatchObject({ type: 'append.ok' });
  }

  it('a leader whose write fails acknowledges nothing more and stops, and an in-sync copy takes over', async () => {
    await serveOrders();
    const failing = leader();
    const heir = follower();
    const client = clientOf(failing);
    await append('a');
    w.disk(failing).failNextWrite();
    const answers = ['b', 'c'].map((record) => {
      const answer: { value: unknown } = { value: null };
      void client.request('append', { shard: SHARD, records: [record] }).then((one) => (answer.value = one));
      return answer;
    });
    await w.until('the leader stops', () => stopped.length > 0, 1_000);
    expect(stopped.map(({ id }) => id)).toEqual([failing]);
    await w.until('the other copy leads', () => leader() === heir && row()?.state === 'active');
    for (const { value } of answers) {
      if (value !== null) expect(value).toMatchObject({ error: { code: 'outcome_unknown' } });
    }
    const read = await w.outcome(clientOf(heir).request('read', { shard: SHARD, from: 0 }));
    expect(read).toMatchObject({ records: [{ value: 'a' }] });
  });

  it('a follower whose write fails stops, even if its epoch changes during the write', async () => {
    await serveOrders();
    // The next write must be the record's, so let a heartbeat write the catalog first.
    await w.advance(2_000);
    const failing = follower();
    w.disk(failing).faults.syncMinMs = w.disk(failing).faults.syncMaxMs = 200;
    w.disk(failing).failNextWrite();
    void clientOf(leader()).request('append', { shard: SHARD, records: ['a'] });
    await w.until('the leader has the record', () => brokers.get(leader())?.broker.offsets(SHARD)?.end === 1);
    await w.advance(50);
    // The leader registers again. The follower sees the new epoch before its disk reports the failed write.
    const led = leader();
    brokers.get(led)?.process.kill();
    w.disk(led).settle(false);
    add(led);
    await w.until(
      'the follower with the failed disk stops',
      () => stopped.some(({ id }) => id === failing),
      5_000,
    );
  });

  function halt(id: string): void {
    brokers.get(id)?.process.kill();
    w.disk(id).settle(false);
  }

  const valuesAt = async (id: string) => {
    const read = await w.outcome(clientOf(id).request('read', { shard: SHARD, from: 0 }));
    return (read['records'] as { value: string }[] | undefined)?.map(({ value }) => value);
  };

  it('a leader whose data directory went back in time makes its copies again, and no record is lost', async () => {
    await serveOrders();
    const back = leader();
    const other = follower();
    await append('a');
    halt(back);
    const old = w.disk(back).copy();
    add(back);
    await allInSync();
    expect(leader()).toBe(back);
    await append('b', 'c');
    halt(back);
    w.disk(back).restore(old);
    add(back);
    await w.until('the other copy leads', () => leader() === other && row()?.state === 'active');
    await allInSync();
    expect(await valuesAt(other)).toEqual(['a', 'b', 'c']);
    expect(brokers.get(back)?.broker.offsets(SHARD)?.end).toBe(3);
    expect(w.quorum.machine.view.brokers.get(back)?.incarnation).toBe(3);
    // It took a new store id, so after a restart the copies made since still count as in sync.
    halt(back);
    add(back);
    await w.until(
      'the broker has registered again',
      () => w.quorum.machine.view.brokers.get(back)?.starts === 2,
    );
    expect(row()?.inSync).toHaveLength(2);
  });

  it('an older copy of the only data directory does not pass for the newest after many failed registrations', async () => {
    await serveOrders();
    const back = leader();
    halt(follower());
    await w.until('it is alone', () => row()?.inSync.length === 1);
    halt(back);
    const old = w.disk(back).copy();
    add(back);
    await w.until('it has registered again', () => w.quorum.machine.view.brokers.get(back)?.starts === 2);
    await w.until('it serves alone', () => row()?.inSync.length === 1 && row()?.state === 'active');
    await append('a');
    halt(back);
    w.disk(back).restore(old);
    w.quorum.elect(null);
    add(back);
    await w.advance(10_000);
    w.quorum.elect('n1');
    await w.until('it has registered', () => brokers.get(back)?.broker.incarnation !== null);
    expect(row()?.inSync).toEqual([]);
  });

  it('two copies of one data directory take turns as the broker, and no record is lost', async () => {
    await serveOrders();
    const twin = leader();
    const other = follower();
    await append('a');
    halt(twin);
    const disks = [w.disk(twin).copy(), w.disk(twin).copy()];
    const expected = ['a'];
    for (let turn = 0; turn < 6; turn++) {
      const disk = disks[turn % 2];
      if (disk !== undefined) w.disk(twin).restore(disk);
      add(twin);
      await allInSync();
      const value = `turn ${turn}`;
      await append(value);
      expected.push(value);
      halt(twin);
      disks[turn % 2] = w.disk(twin).copy();
    }
    await w.until('the other broker leads', () => leader() === other && row()?.state === 'active');
    expect(await valuesAt(other)).toEqual(expected);
  });

  describe('with records older than the identity file and the mark say', () => {
    /** Restores older records beside a current `broker.json`, as a disk does that went back in time only in part. */
    async function restoreRecords(id: string, take: () => Promise<void>): Promise<void> {
      halt(id);
      const old = w.disk(id).copy();
      add(id);
      await allInSync();
      await take();
      halt(id);
      const disk = () => w.disk(id).diskOf(w.process(id));
      const identity = await w.outcome(disk().readFile('data/broker.json'));
      w.disk(id).restore(old);
      await w.outcome(disk().replaceFile('data/broker.json', identity ?? new Uint8Array()));
    }

    it('a leader behind an in-sync copy truncates no copy, and the ahead one takes over', async () => {
      await serveOrders();
      const back = leader();
      const other = follower();
      await append('a');
      await restoreRecords(back, () => append('b', 'c'));
      add(back);
      await w.until('the other copy leads', () => leader() === other && row()?.state === 'active', 20_000);
      await allInSync();
      expect(await valuesAt(other)).toEqual(['a', 'b', 'c']);
      expect(brokers.get(back)?.broker.offsets(SHARD)?.end).toBe(3);
      await append('d');
    });

    it('after a failover with unacknowledged records on one follower, exactly one leader serves', async () => {
      await serveOrders(['b1', 'b2', 'b3']);
      const dies = leader();
      const [ahead = '', other = ''] = row()?.replicas.filter((id) => id !== dies) ?? [];
      await append('a');
      w.network.setCut(dies, other, true);
      void clientOf(dies).request('append', { shard: SHARD, records: ['on two only'] });
      await w.until(
        'one follower has the record',
        () => brokers.get(ahead)?.broker.offsets(SHARD)?.end === 2,
      );
      halt(dies);
      w.network.setCut(dies, other, false);
      // If `other` is promoted first, it serves for a moment, and steps down when it sees the longer copy.
      const agree = () =>
        brokers.get(ahead)?.broker.offsets(SHARD)?.end === brokers.get(leader())?.broker.offsets(SHARD)?.end;
      await w.until(
        'another broker leads',
        () => leader() !== dies && serving() === leader() && agree(),
        30_000,
      );
      await append('b');
      await w.until('both live copies are in sync', () => row()?.inSync.length === 2);
      expect(['a,on two only,b', 'a,b']).toContain((await valuesAt(leader()))?.join());
      add(dies);
      await allInSync();
      const { epoch } = row() ?? {};
      await w.advance(20_000);
      expect(row()?.epoch).toBe(epoch);
      for (const { broker } of brokers.values())
        expect(broker.offsets(SHARD)?.end).toBe(brokers.get(leader())?.broker.offsets(SHARD)?.end);
    });
  });
});
