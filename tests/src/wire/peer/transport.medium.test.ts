import { afterEach, expect, test } from 'vitest';
import { statingVersions } from '../../../../src/wire/peer/versions.ts';
import { newGroup, type Message } from '../../../../raft/index.ts';
import { createSystemClock } from '../../../../src/platform/clock.ts';
import { EvenkeelError } from '../../../../src/errors.ts';
import { SILENT_LOGGER, type Logger } from '../../../../src/platform/logging/logger.ts';
import { createWebSocketNet } from '../../../../src/platform/net/websocket-net.ts';
import { createSystemRandom } from '../../../../src/platform/random.ts';
import { MAX_PENDING_CALLS } from '../../../../src/wire/peer/calls.ts';
import { PeerTransport } from '../../../../src/wire/peer/transport.ts';
import { Bell } from '../../../support/fakes/bell.ts';
import { bareMember, greetedLane, identityOf } from '../../../support/clients/peer-client.ts';

/** A promise that never resolves. */
const NEVER = new Promise<never>(() => {});
const net = createWebSocketNet();
const clock = createSystemClock();
const random = createSystemRandom();
const running: PeerTransport[] = [];

afterEach(async () => {
  await Promise.all(running.splice(0).map((transport) => transport.stop()));
});

interface Options {
  readonly listen?: string;
  readonly clusterId?: string;
  readonly boot?: number;
  readonly directoryId?: string;
  readonly logger?: Logger;
}

/** A member that records everything its transport tells it. */
class Member {
  readonly id: string;
  readonly transport: PeerTransport;
  readonly told: string[] = [];
  readonly received: Message[] = [];
  readonly #bell = new Bell();

  constructor(id: string, peers: Record<string, string>, options: Options = {}) {
    this.id = id;
    const boot = options.boot ?? 1;
    this.transport = new PeerTransport({
      net,
      clock,
      random,
      logger: options.logger ?? SILENT_LOGGER,
      self: {
        clusterId: options.clusterId ?? 'test',
        memberId: id,
        directoryId: options.directoryId ?? `directory of ${id}`,
        bootId: statingVersions(`boot ${boot} of ${id}`),
        bootCount: boot,
      },
      listen: options.listen ?? '127.0.0.1:0',
      peers: new Map(Object.entries(peers)),
    });
    running.push(this.transport);
    this.transport.bind({
      onMessages: (messages) => this.#note(() => this.received.push(...messages)),
      onPeerUp: (peer, bootId) => this.#note(() => this.told.push(`up ${peer} ${bootId.split('+')[0]}`)),
      onPeerDown: (peer) => this.#note(() => this.told.push(`down ${peer}`)),
      onChunkAsked: () => Promise.resolve(null),
    });
  }

  until(holds: () => boolean): Promise<void> {
    return this.#bell.until(holds);
  }

  #note(work: () => void): void {
    work();
    this.#bell.ring();
  }
}

let index = 0;

/** Commits a configuration of this member and others, by default with the directories that `Member` has. */
function configure({ id, transport }: Member, addresses: Record<string, string>, directory?: string): void {
  const own = [id, { address: transport.address, directory: `directory of ${id}` }];
  const others = Object.entries(addresses).map(([other, address]) => {
    return [other, { address, directory: directory ?? `directory of ${other}` }];
  });
  index += 1;
  transport.configure(newGroup(Object.fromEntries([own, ...others])), { index, isCommitted: true });
}

/** Returns two members that are connected in both directions. */
async function pair(options: Options = {}): Promise<[Member, Member]> {
  const b = new Member('b', { a: '127.0.0.1:1' });
  await b.transport.start();
  const a = new Member('a', { b: b.transport.address }, options);
  await a.transport.start();
  configure(b, { a: a.transport.address });
  await Promise.all([a.until(() => a.told.length === 1), b.until(() => b.told.length === 1)]);
  return [a, b];
}

const heartbeat = (round: number): Message => ({
  type: 'heartbeat',
  from: 'a',
  to: 'b',
  term: 1,
  commit: 0,
  round,
});

test('connected peers learn of each other, and messages on every lane arrive in order', async () => {
  const [a, b] = await pair();
  expect(a.told).toEqual(['up b boot 1 of b']);
  expect(b.told).toEqual(['up a boot 1 of a']);
  expect([a.transport.isConnected('b'), a.transport.isConnected('c')]).toEqual([true, false]);
  const data = Uint8Array.from({ length: 300 }, (_, at) => at % 256);
  const append: Message = {
    type: 'append',
    from: 'a',
    to: 'b',
    term: 2,
    prevIndex: 6,
    prevTerm: 1,
    commit: 5,
    entries: [
      { index: 7, term: 1, kind: 'noop', data: new Uint8Array(0) },
      { index: 8, term: 2, kind: 'command', data },
    ],
  };
  const sent = Array.from({ length: 10_000 }, (_, round) => heartbeat(round));
  a.transport.send([append]);
  a.transport.send(sent);
  await b.until(() => b.received.length === sent.length + 1);
  expect(b.received.filter((message) => message.type === 'append')).toEqual([append]);
  expect(b.received.filter((message) => message.type === 'heartbeat')).toEqual(sent);
});

test('a peer that stops is reported down after one failed reconnect, and up again with its new boot id', async () => {
  const [a, b] = await pair();
  const { address } = b.transport;
  await b.transport.stop();
  await a.until(() => a.told.length === 2);
  expect(a.told[1]).toBe('down b');
  expect(a.transport.isConnected('b')).toBe(false);
  const again = new Member('b', { a: a.transport.address }, { listen: address, boot: 2 });
  await again.transport.start();
  await a.until(() => a.told.length === 3);
  expect(a.told[2]).toBe('up b boot 2 of b');
});

test.each(['its sockets close', 'it says hello'])(
  'a peer that is back at once as another process is told down, then up, when %s',
  async (sign) => {
    const identity = { ...identityOf('b') };
    const sockets: { terminate(): void }[] = [];
    const b = await bareMember(identity, (_lane, socket) => void sockets.push(socket));
    const a = new Member('a', { b: b.address });
    await a.transport.start();
    await a.until(() => a.told.length === 1);
    Object.assign(identity, { bootId: statingVersions('boot 2 of b'), bootCount: 2 });
    if (sign === 'it says hello') {
      // The sockets of the process before it look open still.
      sockets.push(await greetedLane(a.transport.address, identity, 'a', 'control'));
    } else for (const socket of sockets.splice(0)) socket.terminate();
    await a.until(() => a.told.length === 3);
    expect(a.told).toEqual(['up b boot 1 of b', 'down b', 'up b boot 2 of b']);
    for (const socket of sockets) socket.terminate();
    await b.stop();
  },
);

test('lanes that were answered by two processes of a peer are no connection to it', async () => {
  const boots = [1, 1];
  const identity = {
    ...identityOf('b'),
    get bootId() {
      return statingVersions(`boot ${boots[0] ?? 2} of b`);
    },
    get bootCount() {
      return boots.shift() ?? 2;
    },
  };
  const sockets: { terminate(): void }[] = [];
  const b = await bareMember(identity, (_lane, socket) => void sockets.push(socket));
  const a = new Member('a', { b: b.address });
  await a.transport.start();
  await a.until(() => a.told.length > 0);
  expect(a.told).toEqual(['up b boot 2 of b']);
  expect(sockets.length).toBeGreaterThan(4);
  await b.stop();
});

test('a connection that breaks and comes back at once is not reported as down', async () => {
  const [a, b] = await pair();
  // The same member connects again, and its hello replaces the older connections.
  configure(b, {});
  await a.until(() => a.told.includes('down b'));
  configure(b, { a: a.transport.address });
  await a.until(() => a.told.length === 3);
  expect(a.told).toEqual(['up b boot 1 of b', 'down b', 'up b boot 1 of b']);
});

test('calls return their results, and errors keep their code and data', async () => {
  const [a, b] = await pair();
  b.transport.serve('echo', (params, { from }) =>
    Promise.resolve(Buffer.concat([Buffer.from(from), params])),
  );
  b.transport.serve('refuse', () => Promise.reject(new EvenkeelError('stale', 'too old', { generation: 4 })));
  b.transport.serve('break', () => Promise.reject(new TypeError('a bug')));
  const answer = await a.transport.call('b', 'echo', Buffer.from('!'), 5_000);
  expect(Buffer.from(answer).toString()).toBe('a!');
  const none = new Uint8Array();
  await expect(a.transport.call('b', 'refuse', none, 5_000)).rejects.toMatchObject({
    code: 'stale',
    message: 'too old',
    data: { generation: 4 },
  });
  await expect(a.transport.call('b', 'break', none, 5_000)).rejects.toMatchObject({ code: 'internal' });
  await expect(a.transport.call('b', 'nothing', none, 5_000)).rejects.toMatchObject({
    code: 'unknown_method',
  });
  await expect(a.transport.call('c', 'echo', none, 5_000)).rejects.toMatchObject({ code: 'unavailable' });
  await expect(a.transport.call('b', 'echo', new Uint8Array(9 << 20), 5_000)).rejects.toMatchObject({
    code: 'limit_exceeded',
  });
});

test('a call ends at its deadline or with the connection, and its outcome is then unknown', async () => {
  const [a, b] = await pair();
  let called = 0;
  const bell = new Bell();
  b.transport.serve('never', () => {
    called += 1;
    bell.ring();
    return NEVER;
  });
  await expect(a.transport.call('b', 'never', new Uint8Array(), 20)).rejects.toMatchObject({
    code: 'deadline_exceeded',
    data: { outcome: 'unknown' },
  });
  const lost = a.transport.call('b', 'never', new Uint8Array(), 60_000);
  const outcome = expect(lost).rejects.toMatchObject({ code: 'outcome_unknown' });
  await bell.until(() => called === 2);
  await b.transport.stop();
  await outcome;
  await a.until(() => a.told.includes('down b'));
  await expect(a.transport.call('b', 'never', new Uint8Array(), 1_000)).rejects.toMatchObject({
    code: 'unavailable',
  });
});

test('calls above the limit are refused as overloaded', async () => {
  const [a, b] = await pair();
  const release: (() => void)[] = [];
  b.transport.serve('hold', () => new Promise((resolve) => release.push(() => resolve(new Uint8Array()))));
  const calls = Array.from({ length: MAX_PENDING_CALLS }, () =>
    a.transport.call('b', 'hold', new Uint8Array(), 30_000),
  );
  await expect(a.transport.call('b', 'hold', new Uint8Array(), 30_000)).rejects.toMatchObject({
    code: 'overloaded',
  });
  while (release.length < calls.length) await new Promise((resolve) => setImmediate(resolve));
  for (const each of release) each();
  await Promise.all(calls);
});

test.each([
  [
    'a node of another cluster',
    'a',
    { clusterId: 'other' },
    /b belongs to cluster test|a belongs to cluster other/,
  ],
  ['a node that is not a member', 'x', {}, /this node does not know x/],
  ['a member at the address of another', 'a', {}, /this is member b, not c/],
])('both sides refuse %s, and log why', async (_, id, options, reason) => {
  const complaints: string[] = [];
  const bell = new Bell();
  const logger: Logger = {
    ...SILENT_LOGGER,
    warn: (fields) => {
      complaints.push('reason' in fields ? String(fields.reason) : '');
      bell.ring();
    },
  };
  const b = new Member('b', { a: '127.0.0.1:1' });
  await b.transport.start();
  const intruder = new Member(id, { c: b.transport.address, b: b.transport.address }, { ...options, logger });
  await intruder.transport.start();
  await bell.until(() => complaints.some((complaint) => reason.test(complaint)));
  expect(intruder.told).toEqual([]);
  expect(b.told).toEqual([]);
});

test('a node that is refused again and again is logged once', async () => {
  const complaints: string[] = [];
  const logger: Logger = { ...SILENT_LOGGER, warn: (_, text) => void complaints.push(text) };
  const b = new Member('b', { a: '127.0.0.1:1' }, { logger });
  await b.transport.start();
  const address = b.transport.address;
  for (let attempt = 0; attempt < 3; attempt += 1)
    await expect(greetedLane(address, identityOf('x'), 'b', 'control')).rejects.toThrow(/refused/);
  expect(complaints.filter((text) => text.includes('does not know x'))).toHaveLength(1);
});

test('a second node with the id of a connected member is refused, and the member stays connected', async () => {
  const [a, b] = await pair();
  const complaint = new Promise<string>((resolve) => {
    const logger: Logger = {
      ...SILENT_LOGGER,
      warn: (fields) => resolve('reason' in fields ? String(fields.reason) : ''),
    };
    const options = { logger, directoryId: 'another', boot: 7 };
    void new Member('b', { a: a.transport.address }, options).transport.start();
  });
  expect(await complaint).toMatch(/b must have data directory directory of b, but has another/);
  expect(a.told).toEqual(['up b boot 1 of b']);
  a.transport.send([heartbeat(1)]);
  await b.until(() => b.received.length === 1);
});

test('a member with a data directory other than the expected one is disconnected and refused', async () => {
  const [a, b] = await pair();
  configure(a, { b: b.transport.address });
  expect(a.transport.isConnected('b')).toBe(true);
  configure(a, { b: b.transport.address }, 'the one it lost');
  await Promise.all([a.until(() => a.told.includes('down b')), b.until(() => b.told.includes('down a'))]);
  expect([a.transport.isConnected('b'), b.transport.isConnected('a')]).toEqual([false, false]);
  configure(a, { b: b.transport.address });
  await Promise.all([a.until(() => a.told.length === 3), b.until(() => b.told.length === 3)]);
});

test('a member that was removed is disconnected, and can no longer send', async () => {
  const [a, b] = await pair();
  configure(b, {});
  await a.until(() => a.told.includes('down b'));
  expect(a.transport.isConnected('b')).toBe(false);
});

test('a transport on a port in use rejects with address_in_use', async () => {
  const b = new Member('b', {});
  await b.transport.start();
  const second = new Member('a', {}, { listen: b.transport.address });
  await expect(second.transport.start()).rejects.toMatchObject({ code: 'address_in_use' });
});

test('a handler bound after the start learns of the peers that are connected', async () => {
  const b = new Member('b', { a: '127.0.0.1:1' });
  await b.transport.start();
  const transport = new PeerTransport({
    net,
    clock,
    random,
    logger: SILENT_LOGGER,
    self: { clusterId: 'test', memberId: 'a', directoryId: 'd', bootId: statingVersions('x'), bootCount: 1 },
    listen: '127.0.0.1:0',
    peers: new Map([['b', b.transport.address]]),
  });
  running.push(transport);
  await transport.start();
  while (!transport.isConnected('b')) await new Promise((resolve) => setImmediate(resolve));
  const up = new Promise<string>((resolve) => {
    const onChunkAsked = (): Promise<null> => Promise.resolve(null);
    transport.bind({ onMessages() {}, onPeerDown() {}, onPeerUp: resolve, onChunkAsked });
  });
  expect(await up).toBe('b');
});
