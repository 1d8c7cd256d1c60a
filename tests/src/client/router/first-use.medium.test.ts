import { describe, expect, it } from 'vitest';
import type { RouterOptions } from '../../../../src/client/index.ts';
import type { Connection, Net } from '../../../../src/platform/net/net.ts';
import { brokerCodec, MSGPACK_SUBPROTOCOL } from '../../../../src/protocol/index.ts';
import { ServiceWorld } from '../../../support/worlds/service-world.ts';

const codec = brokerCodec(MSGPACK_SUBPROTOCOL);
const NAMES = Array.from({ length: 20 }, (_, n) => `s${n}`);

interface Request {
  readonly type: string;
  readonly filter?: object;
}

type Tamper = (request: Request, connection: Connection) => Request;

/** Starts a cluster with streams, and a router whose requests are recorded and pass through `tamper`. */
async function streams(
  options: RouterOptions,
  tamper: Tamper = (request) => request,
  prepare?: (world: ServiceWorld) => Promise<void>,
) {
  const world = await ServiceWorld.start();
  const b1 = await world.broker('b1');
  for (const name of NAMES) await world.call('resource.create', { name, shards: 2 });
  const probe = await world.router({ resources: NAMES });
  await world.until('all shards', () => NAMES.every((name) => probe.route(name, 'a') !== null));
  probe.close();
  await prepare?.(world);
  const real = world.network.netOf(world.process('tap'));
  const requests: Request[] = [];
  const connect: Net['connect'] = async (...args) => {
    const connection = await real.connect(...args);
    const send = connection.send.bind(connection);
    connection.send = (frame) => {
      const request = codec.decode(frame) as Request;
      requests.push(request);
      send(codec.encode(tamper(request, connection)));
    };
    return connection;
  };
  const router = await world.router({ ...options, net: { listen: real.listen.bind(real), connect } });
  const leaderOf = (name: string) => world.outcome(router.send(name, 'a', ({ leader }) => leader));
  return { world, b1, router, requests, leaderOf };
}

describe('the first use of a resource', () => {
  it.each([false, true])('extends the one watch by that resource, with copies: %s', async (copies) => {
    const { router, requests, leaderOf } = await streams({ resources: ['s0'], copies });
    for (const name of NAMES) expect(await leaderOf(name)).toBe('b1');
    expect(requests).toMatchObject([
      { type: 'watch' },
      ...NAMES.slice(1).map((name) => ({ type: 'extendWatch', resources: [`stream:${name}`] })),
    ]);
    expect(router.route('s19', 'a')?.followers).toEqual(copies ? [] : undefined);
  });

  it('shares a request with the other first uses of its turn', async () => {
    const { world, router, requests } = await streams({ resources: ['s0'] });
    await world.until('all routes', () => NAMES.map((name) => router.route(name, 'a')).every(Boolean));
    expect(requests.map(({ type }) => type)).toEqual(['watch', 'extendWatch']);
  });

  it('follows the resource through a rename and a deletion', async () => {
    const { world, router, leaderOf } = await streams({ resources: ['s0'] });
    await leaderOf('s1');
    await expect(leaderOf('sales')).rejects.toThrow('no stream named sales');
    await world.call('resource.rename', { name: 's1', to: 'sales' });
    await world.until('the new name', () => router.route('sales', 'a') !== null);
    expect(router.route('s1', 'a')).toBeNull();
    await world.call('resource.delete', { name: 'sales' });
    await world.until('the deletion', () => router.route('sales', 'a') === null);
  });

  it('forgets a resource that was deleted after the router had loaded all', async () => {
    const { world, router } = await streams({});
    await world.call('resource.delete', { name: 's1' });
    await world.advance(1_000);
    expect(router.route('s1', 'a')).not.toBeNull();
    await world.until('the deletion', () => router.route('s1', 'a') === null);
  });

  it('resumes the other resources if the connection breaks meanwhile', async () => {
    let breaks = 1;
    const { requests, leaderOf } = await streams({ resources: ['s0'] }, (request, connection) => {
      if (request.type === 'extendWatch' && breaks-- > 0) connection.terminate();
      return request;
    });
    expect(await leaderOf('s1')).toBe('b1');
    expect(requests.slice(2)).toMatchObject([
      { type: 'watch', filter: { resources: ['stream:s0'] }, fromRevision: expect.any(Number) as number },
      { type: 'extendWatch', resources: ['stream:s1'] },
    ]);
  });

  it('leaves a node that accepts the request, and then sends only progress', async () => {
    let ignored = 1;
    const { world, router } = await streams({ resources: ['s0'] }, (request) =>
      request.type === 'extendWatch' && ignored-- > 0
        ? { id: request.id, type: 'resolve', resource: 's0', key: 'a' }
        : request,
    );
    expect(router.route('s1', 'a')).toBeNull();
    await world.advance(20_000);
    expect(router.route('s1', 'a')).toBeNull();
    await world.advance(10_000);
    expect(router.route('s1', 'a')).not.toBeNull();
  });

  it('starts a new watch if the node cannot extend one', async () => {
    const { router, requests, leaderOf } = await streams({ resources: ['s0'] }, (request) =>
      request.type === 'extendWatch' ? { ...request, type: 'unknown' } : request,
    );
    expect(await leaderOf('s1')).toBe('b1');
    expect(requests.at(-1)).toMatchObject({ filter: { resources: ['stream:s0', 'stream:s1'] } });
    expect(router.errors).toEqual([]);
  });
});

describe('a broker that has no shard of the router at its start', () => {
  it('is learnt with its first shard, after the watch resumes', async () => {
    let open: Connection | undefined;
    const { world, b1, router, requests } = await streams(
      { resources: ['e'] },
      (request, connection) => {
        open = connection;
        return request;
      },
      async (started) => {
        await started.call('resource.create', { name: 'e', shards: 1, durable: false });
        await started.advance(5_000);
        await started.broker('b2');
      },
    );
    expect(router.route('e', 'a')?.leader).toBe('b1');
    open?.terminate();
    await world.advance(5_000);
    b1.stop();
    await world.until('the new leader', () => router.route('e', 'a')?.leader === 'b2');
    expect(requests.map((request) => 'fromRevision' in request)).toEqual([false, true]);
  });
});
