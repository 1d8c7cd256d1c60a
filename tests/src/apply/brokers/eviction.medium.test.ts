import { describe, expect, it } from 'vitest';
import { brokersToForget } from '../../../../src/control/upkeep/forget.ts';
import { DEFAULT_BROKER_TIMINGS } from '../../../../src/control/index.ts';
import { LoadedWorld } from '../../../support/worlds/loaded-world.ts';
import { decided } from '../../../support/rows.ts';
import { serving } from '../harness.ts';

const evict = (w: LoadedWorld, broker: string, force = false) =>
  w.ask('broker.evict', { broker, force, request: null }, 5_000);

describe('an eviction', () => {
  it('replaces a running broker once its lease is over, and keeps it out until it is readmitted', async () => {
    const w = await LoadedWorld.start(3, { shards: 6, replicationFactor: 2 });
    w.startLoad(200);
    expect(await evict(w, 'b1')).toMatchObject({ loss: null });
    await w.advance(6_400);
    expect(w.of('b1').broker.hasLease).toBe(false);
    // It goes on copying, and no leader takes it back into the in-sync set.
    expect(w.rows.filter(({ inSync }) => inSync.includes('b1')).map(({ leader }) => leader)).toEqual([
      'b1',
      'b1',
    ]);
    await w.until('its copies are replaced', () => !w.state.copies.has('b1'), 5_000);
    await w.verify();
    w.quorum.elect('n2');
    await w.advance(30_000);
    const { appliedIndex } = w.state;
    await w.advance(30_000);
    expect(w.state.appliedIndex).toBe(appliedIndex);
    expect(brokersToForget(w.state, 2 ** 40, DEFAULT_BROKER_TIMINGS)).toEqual([]);
    await w.write({ type: 'readmitBroker', broker: 'b1' });
    await w.until('it leads again', () => w.ledBy('b1').length === 2);
    expect(w.row('b1').starts).toBe(2);
  });

  it('refuses a registration that was proposed before it', async () => {
    const w = await LoadedWorld.start(2, { replicationFactor: 2 });
    await evict(w, 'b1');
    const broker = {
      id: 'b1',
      zone: null,
      addresses: {},
      maxShards: null,
      weight: 1,
      labels: {},
      storeId: null,
      starts: null,
    };
    await expect(w.write({ type: 'registerBroker', broker })).rejects.toMatchObject({ code: 'evicted' });
  });

  it('of a last copy in sync needs force, names the shards, and is undone without loss', async () => {
    const w = await LoadedWorld.start(1, { shards: 12 });
    w.add('b2');
    w.startLoad(1_000);
    const loss = /^b1 has the last copy in sync of stream:s\/0, .*s\/9 and 2 more: no broker serves/;
    await expect(evict(w, 'b1')).rejects.toThrow(loss);
    await w.advance(5_000);
    expect(w.of('b1').broker.hasLease).toBe(true);
    expect((await evict(w, 'b1', true)).loss).toMatch(loss);
    await w.advance(30_000);
    expect(w.ledBy('b1')).toHaveLength(12);
    await w.write({ type: 'readmitBroker', broker: 'b1' });
    await w.verify();
  });

  it.each([
    ['evicted', (w: LoadedWorld) => evict(w, 'b2')],
    ['not heard', (w: LoadedWorld) => w.outcome(w.of('b2').broker.stop()).then(() => w.advance(100))],
    [
      'without a disk',
      (w: LoadedWorld) =>
        w.write({ type: 'setCondition', broker: 'b2', incarnation: w.row('b2').incarnation, disk: 'failed' }),
    ],
  ])('does not rely on a copy whose broker is %s', async (_, harm) => {
    const w = await LoadedWorld.start(2, { shards: 2, replicationFactor: 2 });
    await harm(w);
    await expect(evict(w, 'b1')).rejects.toThrow('last copy in sync of stream:s/0, stream:s/1');
  });

  it('is refused if it takes a shard below minInSync, and for an unknown broker', async () => {
    const w = await LoadedWorld.start(3, { replicationFactor: 3, minInSync: 2 });
    await evict(w, 'b1');
    await expect(evict(w, 'b2')).rejects.toThrow('b2 is needed for the minInSync of stream:s/0');
    await expect(evict(w, 'b9')).rejects.toMatchObject({ code: 'not_found' });
  });

  it('makes a report stale that would bring the broker back in sync', async () => {
    const w = await LoadedWorld.start(2, { replicationFactor: 2 });
    const { shard, leader, replicas, generation } = w.rows[0]!;
    w.of(leader).line.swallowed = new Set(['report']);
    const report = (at: number, inSync: readonly string[]) =>
      w.write({
        type: 'report',
        broker: leader,
        incarnation: w.row(leader).incarnation,
        shards: [{ shard, generation: at, inSync, drained: false }],
      });
    await report(generation, [leader]);
    await evict(w, replicas[1]!);
    expect(await report(generation + 1, replicas)).toMatchObject({ value: [{ result: 'stale' }] });
  });
});

describe('the entry of an eviction', () => {
  const entry = (broker: string, unresponsive: number | null = null, unheard: string[] = []) =>
    ({ type: 'evictBroker', broker, unresponsive, force: false, unheard }) as const;

  it('spares an unresponsive broker that has registered again or is down', () => {
    const h = serving();
    h.register('b2');
    h.ok({ type: 'setLifecycle', broker: 'b3', incarnation: 1, lifecycle: 'down', silentSinceMs: 0 });
    for (const id of ['b2', 'b3']) expect(h.refused(entry(id, 1)).message).toContain('has ended');
  });

  it('takes no unresponsive broker while another evicted one still has copies', () => {
    const h = serving();
    h.ok(entry('b2'));
    expect(h.refused(entry('b3', 1)).message).toContain('b2 is evicted already');
    h.place({ step: 'drop', next: decided(['b1']) });
    h.ok(entry('b3', 1));
  });

  it('keeps an unresponsive broker out for ten minutes, and says how long', () => {
    const h = serving();
    h.ok(entry('b3', 1));
    h.timeMs = 599_999;
    expect(() => h.register('b3')).toThrow('as unresponsive: wait 1 s');
    h.timeMs = 600_000;
    h.register('b3');
    expect(h.broker('b3')).not.toHaveProperty('evicted');
  });

  it('by an operator makes that of an unresponsive broker last, and changes nothing the second time', () => {
    const h = serving();
    h.ok(entry('b2', 1));
    h.ok(entry('b2'));
    const { revision } = h.state;
    h.ok(entry('b2'));
    h.ok({ type: 'readmitBroker', broker: 'b3' });
    expect([h.broker('b2').evicted, h.state.revision]).toEqual(['operator', revision]);
  });

  it('takes a follower out of sync at once, and does not rely on a silent one', () => {
    const h = serving();
    expect(h.refused(entry('b2', null, ['b1'])).message).toContain('last copy');
    h.ok(entry('b2'));
    expect(h.assignment().inSync).toEqual(['b1']);
  });

  it('costs nothing for a shard that was never served', () => {
    const h = serving();
    h.create('t');
    h.place({ shard: 'stream:t/0', next: decided(['b3']) });
    expect(h.ok(entry('b3'))).toEqual({ loss: null });
  });
});
