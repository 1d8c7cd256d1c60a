import { beforeEach, describe, expect, it } from 'vitest';
import { startBroker, type AppendOptions, type BrokerOptions } from '../../../../src/client/index.ts';
import { MemoryStorage } from '../../../support/fakes/memory-storage.ts';
import { resource } from '../../../support/rows.ts';
import { BrokerWorld, QUIET } from '../../../support/worlds/broker-world.ts';

const SHARD = 'stream:orders/0';

describe("brokers on the kit, with an author's storage", () => {
  let w: BrokerWorld;
  beforeEach(async () => {
    w = new BrokerWorld({ plans: true });
    await w.node('n1');
    w.quorum.elect('n1');
  });

  async function start(id: string, storage = new MemoryStorage(), options: Partial<BrokerOptions> = {}) {
    const process = w.process(id);
    const place = { ...w.clientOptions(process), clusterId: 'test', listen: `${id}:1`, insecure: true };
    const broker = await w.outcome(startBroker({ ...place, id, storage, log: QUIET, ...options }));
    return { ...broker, storage, process };
  }
  type Started = Awaited<ReturnType<typeof start>>;
  const row = () => w.quorum.machine.view.assignments.get(SHARD);
  const serves = (broker: Started) => w.until(`${broker.id} serves`, () => broker.shards().length === 1);
  const append = (broker: Started, text: string) => w.outcome(broker.append(SHARD, [Buffer.from(text)]));
  const texts = async (broker: Started) => {
    await serves(broker);
    await w.advance(1_000);
    return (await w.outcome(broker.read(SHARD))).records.map(({ payload }) =>
      Buffer.from(payload).toString(),
    );
  };

  /** Returns the leader and the follower of one shard with one record. */
  async function pair() {
    const both = [await start('b1'), await start('b2')];
    await w.write({ type: 'createResource', resource: resource('orders', 1, { replicationFactor: 2 }) });
    await w.until('two copies', () => row()?.state === 'active' && row()?.inSync.length === 2);
    const [leader, follower] = row()?.leader === 'b1' ? both : both.reverse();
    await serves(leader!);
    expect(await append(leader!, 'a')).toEqual({ offset: 0, epoch: row()?.epoch });
    return [leader!, follower!] as const;
  }

  it('acknowledge a record once every copy has synced it, after the revision seen', async () => {
    const [leader, follower] = await pair();
    for (const { storage } of [leader, follower]) {
      expect(storage.logs.get(SHARD)?.synced).toHaveLength(1);
      expect(storage.calls.slice(0, storage.calls.indexOf('append'))).toContain('save seen');
    }
    await expect(append(follower, 'b')).rejects.toMatchObject({
      code: 'unavailable',
      data: { leader: leader.id },
    });
  });

  /** Each sync takes a tenth of a second. */
  function slowStorage(): MemoryStorage {
    const storage = new MemoryStorage();
    const create = storage.create.bind(storage);
    storage.create = async (id) => ({ ...(await create(id)), sync: () => w.world.pause(100) });
    return storage;
  }

  describe('that start 2,000 appends of 16 KiB at once', () => {
    const burst = (broker: Started, options?: AppendOptions) => {
      const payload = new Uint8Array(16 * 1024);
      return Promise.allSettled(
        Array.from({ length: 2_000 }, () => broker.append(SHARD, [payload], options)),
      );
    };
    const resultsOf = (outcomes: Awaited<ReturnType<typeof burst>>) =>
      outcomes.map((each) => (each.status === 'fulfilled' ? each.value.offset : each.reason.code));
    const offsets = (length: number) => Array.from({ length }, (_, i) => 1 + i);

    it('store them all, in order', async () => {
      const [leader] = await pair();
      expect(resultsOf(await w.outcome(burst(leader)))).toEqual(offsets(2_000));
    });

    it('store them all before a close, if no other broker can take the shard', async () => {
      const broker = await start('b1', slowStorage());
      await w.write({ type: 'createResource', resource: resource('orders', 1, { replicationFactor: 1 }) });
      await serves(broker);
      await append(broker, 'a');
      const outcomes = burst(broker);
      await w.outcome(broker.close());
      expect(resultsOf(await outcomes)).toEqual(offsets(2_000));
    });

    it('get `overloaded` beyond 16 MiB if they ask for that', async () => {
      const [leader] = await pair();
      expect(resultsOf(await w.outcome(burst(leader, { whenFull: 'refuse' })))).toEqual([
        ...offsets(992),
        ...Array(1_008).fill('overloaded'),
      ]);
    });

    it('write only 16 MiB while a copy is silent, and the rest once that copy is out of sync', async () => {
      const [leader, follower] = await pair();
      follower.process.kill();
      const outcomes = burst(leader);
      await w.advance(1_000);
      expect(leader.copies()).toMatchObject([{ end: 1 + 992 }]);
      const refused = leader.append(SHARD, [Buffer.from('late')], { whenFull: 'refuse' });
      await expect(refused).rejects.toMatchObject({ code: 'overloaded' });
      expect(resultsOf(await w.outcome(outcomes))).toEqual(offsets(2_000));
    });

    it('refuse those that still wait when the broker loses the shard, and store none of them', async () => {
      const [leader, follower] = await pair();
      follower.process.kill();
      const outcomes = burst(leader);
      await w.advance(1_000);
      await w.outcome(leader.close({ timeoutMs: 0 }));
      expect(resultsOf(await w.outcome(outcomes))).toEqual([
        ...Array(992).fill('outcome_unknown'),
        ...Array(1_008).fill('unavailable'),
      ]);
      expect(leader.storage.logs.get(SHARD)?.synced).toHaveLength(1 + 992);
    });
  });

  /** Cuts the leader of three copies off, and returns whether it still lists its shard when its successor acknowledges. */
  async function overlapsWithSuccessor(options: Partial<BrokerOptions>) {
    const all: Started[] = [];
    for (const id of ['b1', 'b2', 'b3']) all.push(await start(id, new MemoryStorage(), options));
    await w.write({ type: 'createResource', resource: resource('orders', 1, { replicationFactor: 3 }) });
    await w.until('three copies', () => row()?.state === 'active' && row()?.inSync.length === 3);
    await w.advance(10_000);
    const leader = () => all.find(({ id }) => id === row()?.leader)!;
    const old = leader();
    for (const other of ['n1', 'b1', 'b2', 'b3'].filter((id) => id !== old.id)) {
      w.network.breakConnections(old.id, other);
      w.network.setCut(old.id, other, true);
      w.network.setCut(other, old.id, true);
    }
    await w.until('a successor', () => leader() !== old && row()?.state === 'active');
    await w.advance(100);
    const lists = old.shards().length > 0;
    await append(leader(), 'a');
    return lists;
  }

  it('list no shard that a successor serves, by default', async () => {
    expect(await overlapsWithSuccessor({})).toBe(false);
  });

  it('fail over before the lease ends with `confirmsReads`', async () => {
    expect(await overlapsWithSuccessor({ confirmsReads: true })).toBe(true);
  });

  it('name a wrong option of an append', async () => {
    const [leader] = await pair();
    await expect(
      w.outcome(leader.append(SHARD, [Buffer.from('b')], { whenFull: 'drop' } as never)),
    ).rejects.toThrow('append: whenFull must be wait or refuse');
  });

  it('hand over at a close, and continue from their storage after a restart', async () => {
    const [leader, follower] = await pair();
    await w.outcome(leader.close());
    expect(await leader.stopped).toBeNull();
    await serves(follower);
    await append(follower, 'b');
    const again = await start(leader.id, leader.storage);
    await w.until('it is in sync', () => row()?.inSync.length === 2);
    await w.outcome(follower.close());
    expect(await texts(again)).toEqual(['a', 'b']);
  });

  it('are ready once they have a lease and their copies are in sync', async () => {
    const [leader, follower] = await pair();
    expect([leader.whyNotReady(), follower.whyNotReady()]).toEqual([null, null]);
    await w.outcome(follower.close());
    expect(follower.whyNotReady()).toBe('the broker has no lease');
    await append(leader, 'b');
    w.network.setCut(follower.id, leader.id, true);
    const again = await start(follower.id, follower.storage);
    await w.advance(3_000);
    expect(again.whyNotReady()).toBe('copies not in sync: 1 of 1');
    w.network.setCut(follower.id, leader.id, false);
    await w.until('it is ready', () => again.whyNotReady() === null);
    expect(again.storage.logs.get(SHARD)?.synced).toHaveLength(2);
  });

  it.each([
    ['b1.brokers', 'b1.brokers:1'],
    ['[fd00::7]', '[fd00::7]:1'],
    ['b1.brokers:9000', 'b1.brokers:9000'],
  ])('register the advertised address %s', async (advertise, copy) => {
    await start('b1', new MemoryStorage(), { advertise });
    expect(w.quorum.machine.view.brokers.get('b1')?.addresses).toEqual({ copy });
  });

  it.each(['', '0.0.0.0', '[::]:1', 'b1:0', 'http://b1:1'])('refuse to advertise "%s"', async (advertise) => {
    await expect(start('b1', new MemoryStorage(), { advertise })).rejects.toThrow(/advertise.*can dial/);
  });

  it('copy everything again after a restart with an empty storage, also more than fits one frame', async () => {
    const [leader, follower] = await pair();
    await w.outcome(follower.close());
    await w.outcome(leader.append(SHARD, Array(9).fill(Buffer.alloc(1024 * 1024))));
    const { storage } = await start(follower.id);
    await w.until('it is in sync', () => row()?.inSync.length === 2);
    expect(storage.logs.get(SHARD)?.synced).toHaveLength(10);
  });

  it('stop when a sync fails, and the other copy takes over', async () => {
    const [leader, follower] = await pair();
    leader.storage.failure = new Error('no space');
    await expect(append(leader, 'b')).rejects.toMatchObject({ code: 'outcome_unknown' });
    expect(await w.outcome(leader.stopped)).toBe(leader.storage.failure);
    expect(await texts(follower)).toEqual(['a']);
  });

  it('leave only once another broker has their copies', async () => {
    const [leader] = await pair();
    const { storage } = await start('b3');
    await w.outcome(leader.leave());
    expect(storage.logs.get(SHARD)?.synced).toHaveLength(1);
  });

  it('refuse wrong records before they store any', async () => {
    const [leader] = await pair();
    await expect(leader.append(SHARD, ['a'] as never)).rejects.toMatchObject({ code: 'invalid_argument' });
    await expect(leader.append(SHARD, [Buffer.alloc(2 ** 20 + 1)])).rejects.toMatchObject({
      code: 'limit_exceeded',
    });
    expect(await texts(leader)).toEqual(['a']);
  });

  it('say why they cannot start', async () => {
    const { storage } = await start('b1');
    await expect(start('b2', storage)).rejects.toMatchObject({ code: 'wrong_directory' });
    await expect(start('b3', {} as never)).rejects.toThrow('storage must be an object with the methods open');
    await expect(start('b4', undefined, { clusterId: 'other' })).rejects.toMatchObject({
      code: 'wrong_cluster',
    });
    await expect(start('b5', undefined, { endpoints: ['n9:1'] })).rejects.toMatchObject({
      code: 'unreachable',
    });
  });
});
