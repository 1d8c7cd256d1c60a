import { beforeEach, describe, expect, it } from 'vitest';
import { startBroker, type BrokerOptions } from '../../../../src/client/index.ts';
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
    const place = { ...w.clientOptions(process), clusterId: 'test', listen: `${id}:1` };
    const broker = await w.settled(startBroker({ ...place, id, storage, log: QUIET, ...options }));
    return { ...broker, storage, process };
  }
  type Started = Awaited<ReturnType<typeof start>>;
  const row = () => w.quorum.machine.view.assignments.get(SHARD);
  const serves = (broker: Started) => w.until(`${broker.id} serves`, () => broker.shards().length === 1);
  const append = (broker: Started, text: string) => w.settled(broker.append(SHARD, [Buffer.from(text)]));
  const texts = async (broker: Started) => {
    await serves(broker);
    await w.run(1_000);
    return (await w.settled(broker.read(SHARD))).records.map(({ payload }) =>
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

  it('hand over at a close, and continue from their storage after a restart', async () => {
    const [leader, follower] = await pair();
    await w.settled(leader.close());
    expect(await leader.stopped).toBeNull();
    await serves(follower);
    await append(follower, 'b');
    const again = await start(leader.id, leader.storage);
    await w.until('it is in sync', () => row()?.inSync.length === 2);
    await w.settled(follower.close());
    expect(await texts(again)).toEqual(['a', 'b']);
  });

  it('copy everything again after a restart with an empty storage, also more than fits one frame', async () => {
    const [leader, follower] = await pair();
    await w.settled(follower.close());
    await w.settled(leader.append(SHARD, Array(9).fill(Buffer.alloc(1024 * 1024))));
    const { storage } = await start(follower.id);
    await w.until('it is in sync', () => row()?.inSync.length === 2);
    expect(storage.logs.get(SHARD)?.synced).toHaveLength(10);
  });

  it('stop when a sync fails, and the other copy takes over', async () => {
    const [leader, follower] = await pair();
    leader.storage.failure = new Error('no space');
    await expect(append(leader, 'b')).rejects.toMatchObject({ code: 'outcome_unknown' });
    expect(await w.settled(leader.stopped)).toBe(leader.storage.failure);
    expect(await texts(follower)).toEqual(['a']);
  });

  it('leave only once another broker has their copies', async () => {
    const [leader] = await pair();
    const { storage } = await start('b3');
    await w.settled(leader.leave());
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
