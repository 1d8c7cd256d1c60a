import { expect, it } from 'vitest';
import { Endpoints } from '../../../../src/client/connecting/endpoints.ts';
import { VirtualClock } from '../../../support/fakes/virtual-clock.ts';

const GROUP = 'ours';

/** @param hosts - what answers at each address: the id of a group, `silent` or `slow`. Any other address refuses. */
function setUp(given: string[], hosts: Record<string, string>, more = {}) {
  const clock = new VirtualClock();
  const reach = (address: string): Promise<string> => {
    if (hosts[address] === undefined) return Promise.reject(new Error('refused'));
    if (hosts[address] === 'slow')
      return new Promise((resolve) => clock.setTimeout(() => resolve(address), 400));
    if (hosts[address] !== 'silent') return Promise.resolve(address);
    return new Promise((_, reject) => clock.setTimeout(() => reject(new Error('timed out')), 2_000));
  };
  const net = {
    async connect(address: string) {
      await reach(address);
      const connection = { onMessage: (text: string): unknown => text, close() {} };
      clock.setTimeout(() => connection.onMessage(hosts[address]!), 1);
      return connection;
    },
  };
  const endpoints = new Endpoints({ endpoints: given, net, clock, ...more } as never);
  const dialed: string[] = [];
  /** Dials as a broker does, and returns where it has got and after how many ms. */
  async function connect(): Promise<[string | null, number]> {
    const beganAtMs = clock.now();
    let result: [string, number] | undefined;
    let isOver = false;
    const attempt = (): void =>
      void endpoints
        .dial(
          (address) => (dialed.push(address), reach(address)),
          () => {},
        )
        .then(
          (address) => (endpoints.accepted(), (result = [address, clock.now() - beganAtMs])),
          () => isOver || clock.setTimeout(attempt, 50),
        );
    attempt();
    for (let ms = 0; ms < 10_000; ms += 10) {
      await clock.advance(10);
      if (result !== undefined) break;
    }
    isOver = true;
    return result ?? [null, Infinity];
  }
  const learn = (addresses: string[], own = addresses[0]!, via = given[0]!) =>
    endpoints.learn({ group: GROUP, own, addresses }, via);
  return { endpoints, clock, dialed, connect, learn };
}

it('a given endpoint that works comes first, also after a learned address has been used', async () => {
  const hosts: Record<string, string> = { 'b:1': GROUP, 'x:1': GROUP };
  const { endpoints, connect, learn } = setUp(['a:1', 'b:1'], hosts);
  learn(['x:1']);
  expect((await connect())[0]).toBe('b:1');
  delete hosts['b:1'];
  endpoints.skip();
  expect((await connect())[0]).toBe('x:1');
  hosts['a:1'] = GROUP;
  endpoints.skip();
  expect((await connect())[0]).toBe('a:1');
});

it('a given endpoint that has always been slow still comes first', async () => {
  const { endpoints, connect, learn } = setUp(['a:1'], { 'a:1': 'slow', 'x:1': GROUP });
  await connect();
  learn(['x:1']);
  endpoints.skip();
  expect((await connect())[0]).toBe('a:1');
});

it('a given endpoint that has become slow comes first again at the next connection', async () => {
  const { endpoints, clock, connect, learn } = setUp(['a:1'], { 'a:1': 'slow', 'x:1': GROUP });
  learn(['x:1']);
  expect((await connect())[0]).toBe('x:1');
  await clock.advance(400);
  endpoints.skip();
  expect((await connect())[0]).toBe('a:1');
});

it('machines that are gone do not cost a lease', async () => {
  const { endpoints, connect, learn } = setUp(['a:1', 'b:1', 'c:1'], {
    'a:1': 'silent',
    'b:1': 'silent',
    'c:1': 'silent',
    'x:1': 'silent',
    'y:1': GROUP,
  });
  learn(['x:1', 'y:1']);
  const [address, afterMs] = await connect();
  expect([address, afterMs < 400]).toEqual(['y:1', true]);
  endpoints.skip();
  expect((await connect())[1]).toBeLessThan(200);
});

it.each([undefined, 'silent'])(
  'addresses that do not answer do not delay a given one that was %s',
  async (before) => {
    const timeWith = async (learned: string[]) => {
      const hosts = { 'a:1': before, 'x:1': 'silent', 'y:1': 'silent' } as Record<string, string>;
      const { clock, connect, learn } = setUp(['a:1'], hosts);
      learn(learned);
      clock.setTimeout(() => (hosts['a:1'] = GROUP), 3_020);
      return connect();
    };
    expect(await timeWith(['x:1', 'y:1'])).toEqual(await timeWith([]));
  },
);

it('an address of another cluster gets no request, and hides no other address', async () => {
  const { connect, learn, dialed } = setUp(['a:1'], { 'x:1': 'theirs', 'y:1': GROUP });
  learn(['x:1', 'y:1']);
  expect((await connect())[0]).toBe('y:1');
  expect(dialed).not.toContain('x:1');
});

it('a new list replaces the old one', async () => {
  const { connect, learn } = setUp(['a:1'], { 'x:1': GROUP });
  learn(['x:1']);
  learn(['y:1']);
  expect((await connect())[0]).toBeNull();
});

it.each([
  ['a loopback address, from a node at its own', '127.0.0.1:1', '127.0.0.1:1', '127.0.0.1:2', {}, true],
  ['the same through localhost', 'localhost:1', '127.0.0.1:1', '127.0.0.1:2', {}, true],
  ['a loopback address, through a tunnel', '127.0.0.1:9', '127.0.0.1:1', '127.0.0.1:2', {}, false],
  ['a loopback address, from another machine', 'a:1', '127.0.0.1:1', '127.0.0.1:2', {}, false],
  ['a wildcard address', 'a:1', 'a:1', '0.0.0.0:2', {}, false],
  [
    'another machine, for a token that may not leave this one',
    '127.0.0.1:1',
    'a:1',
    'x:1',
    { token: 't' },
    false,
  ],
  ['another machine, for a token under TLS', '127.0.0.1:1', 'a:1', 'x:1', { token: 't', tlsKeys() {} }, true],
])('%s', async (_, given, own, other, more, isUsed) => {
  const { connect, learn } = setUp([given], { [other]: GROUP }, more);
  learn([other], own);
  expect((await connect())[0]).toBe(isUsed ? other : null);
});
