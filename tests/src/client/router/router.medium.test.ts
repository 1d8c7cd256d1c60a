import { describe, expect, it } from 'vitest';
import { EvenkeelError, shardOf, type Target } from '../../../../src/client/index.ts';
import { ServiceWorld } from '../../../support/worlds/service-world.ts';

const KEYS = Array.from({ length: 40 }, (_, i) => `key-${i}`);

async function service() {
  const world = await ServiceWorld.start();
  const [w1, w2] = await world.workers(['w1', 'w2']);
  const router = await world.router();
  const key = KEYS.find((each) => w1.owns('jobs', each)) ?? '';
  /** What a worker's HTTP server would answer. */
  const ask = ({ leader }: Target) =>
    new Response(leader, { status: (leader === 'w1' ? w1 : w2).owns('jobs', key) ? 200 : 421 });
  return { world, w1, w2, router, key, ask };
}

describe('route', () => {
  it('agrees with the workers and with resolve from its first call', async () => {
    const { world, w1, w2, router } = await service();
    for (const key of KEYS) {
      const owner = w1.owns('jobs', key) ? w1 : w2;
      const { shard, epoch } = owner.owns('jobs', key) ?? {};
      const address = `http://${owner.id}`;
      expect(router.route('jobs', key)).toMatchObject({ shard, epoch, leader: owner.id, address });
      expect(await world.call('resolve', { name: 'jobs', key })).toMatchObject({
        shard: `stream:jobs/${shard}`,
        leader: owner.id,
        addresses: { service: address },
        epoch,
      });
    }
    expect(router.route('nothing', 'a')).toBeNull();
    await expect(world.call('resolve', { name: 'jobs' })).rejects.toThrow('either a shard or a key');
  });

  it('keeps answering without the nodes, says so once, and follows moves afterwards', async () => {
    const { world, w1, router, key } = await service();
    router.route('jobs', key);
    await world.advance(100);
    for (const node of world.nodes) world.kill(node);
    await world.advance(30_000);
    expect(router.route('jobs', key)?.leader).toBe('w1');
    expect(router.errors).toMatchObject([{ code: 'unreachable' }]);
    w1.process.kill();
    await world.quorum();
    await world.until('the new leader', () => router.route('jobs', key)?.leader === 'w2');
  });

  it.each(['follower', 'leader'])('follows moves although its node, a %s, is cut off', async (role) => {
    const { world, w1, key } = await service();
    const leader = world.leader(world.nodes);
    const lone = world.nodes.find((node) => (node === leader) === (role === 'leader'))?.process.host ?? '';
    const others = ['n1', 'n2', 'n3'].filter((id) => id !== lone);
    const endpoints = [lone, ...others].map((id) => `${id}:7401`);
    const router = await world.router({ resources: ['jobs'], endpoints, random: { nextUint32: () => 0 } });
    for (const id of others) world.network.setCut(id, lone, true);
    await world.advance(10_000);
    await world.outcome(w1.close());
    await world.advance(30_000);
    expect(router.route('jobs', key)?.leader).toBe('w2');
  });

  it('follows a stream of brokers as it grows, is renamed and is deleted', async () => {
    const world = await ServiceWorld.start();
    await world.broker('b1');
    const router = await world.router({ resources: ['orders', 'sales'] });
    const shards = (resource: string) => KEYS.map((key) => router.route(resource, key)?.shard);
    const become = (resource: string, expected: unknown[]) =>
      world.until(resource, () => shards(resource).join() === expected.join());
    const of = (count: number) => KEYS.map((key) => shardOf(key, count));
    const none = KEYS.map(() => undefined);
    await world.call('resource.create', { name: 'orders', shards: 2 });
    await become('orders', of(2));
    expect(router.route('stream:orders', 'a')?.address).toBe('b1:1');
    await world.call('resource.alter', { name: 'orders', shards: 5 });
    await become('orders', of(5));
    await world.call('resource.rename', { name: 'orders', to: 'sales' });
    await become('sales', of(5));
    expect(shards('orders')).toEqual(none);
    await world.advance(1_000);
    // One router has learned of the rename from changes, and the other reads it in a snapshot.
    for (const each of [router, await world.router({ resources: ['sales'] })])
      expect(each.route('sales', 'a')?.shardId).toBe(`stream:orders/${shardOf('a', 5)}`);
    await world.call('resource.delete', { name: 'sales' });
    await become('sales', none);
  });

  it('watches a resource only from its first use', async () => {
    const { world, w1, router, key } = await service();
    router.route('other', key);
    await world.outcome(w1.close());
    await world.advance(1_000);
    expect(router.route('jobs', key)?.leader).toBe('w1');
    await world.advance(100);
    expect(router.route('jobs', key)?.leader).toBe('w2');
  });
});

describe('send', () => {
  it('fails no request while the owner leaves', async () => {
    const { world, w1, router, key, ask } = await service();
    const closed = w1.close();
    const leaders = new Set<string>();
    while (!leaders.has('w2')) {
      const answer = await world.outcome(router.send('jobs', key, ask));
      expect(answer.status).toBe(200);
      leaders.add(await answer.text());
      await world.advance(1);
    }
    await world.outcome(closed);
    expect([...leaders]).toEqual(['w1', 'w2']);
  });

  it('waits for the failover of an owner that refuses connections', async () => {
    const { world, w1, router, key } = await service();
    w1.process.kill();
    const sent = router.send('jobs', key, ({ leader }) => {
      if (leader === 'w1') throw new TypeError('fetch failed', { cause: { code: 'ECONNREFUSED' } });
      return leader;
    });
    expect(await world.outcome(sent)).toBe('w2');
  });

  it('repeats a request that may have taken effect only if it is idempotent', async () => {
    const { world, w1, router, key } = await service();
    const reset = Object.assign(new Error('reset'), { code: 'ECONNRESET' });
    let tries = 0;
    const flaky = () => (++tries < 3 ? Promise.reject(reset) : 'done');
    await expect(world.outcome(router.send('jobs', key, flaky))).rejects.toBe(reset);
    expect(await world.outcome(router.send('jobs', key, flaky, { idempotent: true }))).toBe('done');

    w1.process.stall();
    const signals: AbortSignal[] = [];
    const hanging = ({ leader }: Target, signal: AbortSignal) =>
      leader === 'w1' ? new Promise(() => signals.push(signal)) : leader;
    const once = router.send('jobs', key, hanging).catch((error: unknown) => error);
    expect(await world.outcome(router.send('jobs', key, hanging, { idempotent: true }))).toBe('w2');
    expect(await world.outcome(once)).toMatchObject({
      code: 'deadline_exceeded',
      data: { outcome: 'unknown' },
    });
    expect(signals.map(({ aborted }) => aborted)).toEqual([true, true]);
  });

  it('names a worker that has no address', async () => {
    const world = await ServiceWorld.start();
    await world.workers(['w1'], { address: undefined });
    const router = await world.router();
    const sent = router.send('jobs', 'a', ({ address }) => new Request(`${address}/a`));
    await expect(world.outcome(sent)).rejects.toThrow('w1 owns the key, but has registered no address');
  });

  it('says why it ends', async () => {
    const { world, router, key } = await service();
    const refuse = () => Promise.reject(new EvenkeelError('unavailable', 'not mine'));
    await expect(world.outcome(router.send('job', key, refuse))).rejects.toThrow('no stream named job');
    await expect(world.outcome(router.send('jobs', key, refuse, { timeoutMs: 500 }))).rejects.toThrow(
      /within 500 ms: w1: .*not mine/,
    );
    const signal = AbortSignal.abort(new Error('enough'));
    await expect(router.send('jobs', key, refuse, { signal })).rejects.toThrow('enough');
    router.close();
    await expect(router.send('jobs', key, refuse)).rejects.toThrow('the router is closed');
  });

  it('leaves a node that is cut off from the others', async () => {
    const { world, w1, key, ask } = await service();
    const lone = world.nodes.find((node) => node !== world.leader(world.nodes))?.process.host ?? '';
    const others = ['n1', 'n2', 'n3'].filter((id) => id !== lone);
    const endpoints = [lone, ...others].map((id) => `${id}:7401`);
    const router = await world.router({ resources: ['jobs'], endpoints, random: { nextUint32: () => 0 } });
    for (const id of others) world.network.setCut(id, lone, true);
    await world.advance(10_000);
    await world.outcome(w1.close());
    expect(router.route('jobs', key)?.leader).toBe('w1');
    expect(await (await world.outcome(router.send('jobs', key, ask))).text()).toBe('w2');
  });
});

it('connecting names the endpoint that does not answer', async () => {
  const world = await ServiceWorld.start();
  await expect(world.router({ endpoints: ['nowhere:1'], timeoutMs: 1_000 })).rejects.toThrow(
    /could not connect within 1000 ms: .*nowhere:1/,
  );
});
