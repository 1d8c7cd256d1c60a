import { describe, expect, test } from 'vitest';
import { statingVersions } from '../../../../src/wire/peer/versions.ts';
import { newGroup, type Configuration, type Message } from '../../../../raft/index.ts';
import { SILENT_LOGGER } from '../../../../src/platform/logging/logger.ts';
import { encodeMessages, type HelloFrame } from '../../../../src/wire/peer/codec.ts';
import { MemberNames } from '../../../../src/wire/peer/member-names.ts';
import { PeerTransport, type PeerTransportOptions } from '../../../../src/wire/peer/transport.ts';
import { flush } from '../../../raft/support/outcome.ts';
import { VirtualClock } from '../../../support/fakes/virtual-clock.ts';
import { loggerInto } from '../../../support/certificates.ts';
import { HandNet, welcomeOf, type HandConnection } from '../../../support/fakes/hand-net.ts';
import { helloOf, identityOf } from '../../../support/clients/peer-client.ts';

const WELCOME = welcomeOf(identityOf('b'));
const TLS = {
  keys: { current: {}, onDistrust: () => () => {} },
  names: new MemberNames('test', new Map()),
  allowPlain: false,
};

function groupOf(ids: string, directories: Record<string, string> = {}): Configuration {
  return newGroup(
    Object.fromEntries(
      ids
        .split('')
        .map((id) => [id, { address: `${id}:1`, directory: directories[id] ?? `directory of ${id}` }]),
    ),
  );
}

const rosterOf = (index: number, configuration: Configuration) => ({ group: '', index, configuration });
const addressesOf = (lanes: HandConnection[]): string[] => [
  ...new Set(lanes.map(({ remoteAddress }) => remoteAddress)),
];

/** Member a, with b in its `--members`. */
function member(change: Partial<PeerTransportOptions> = {}) {
  const [net, clock] = [new HandNet(), new VirtualClock()];
  const told: string[] = [];
  const transport = new PeerTransport({
    ...{
      net,
      clock,
      random: { nextUint32: () => 0 },
      logger: SILENT_LOGGER,
      self: identityOf('a'),
      listen: 'any:1',
    },
    peers: new Map([
      ['a', 'a:1'],
      ['b', 'b:1'],
    ]),
    onExcluded: ({ code }) => void told.push(code),
    ...change,
  });
  const bind = (): void =>
    transport.bind({
      onMessages: (messages) => void told.push(messages.map(({ type }) => type).join()),
      onPeerUp: (peer) => void told.push(`up ${peer}`),
      onPeerDown: (peer) => void told.push(`down ${peer}`),
      onChunkAsked: async () => null,
    });
  const greet = (hello: Partial<HelloFrame> = {}): HandConnection => {
    const connection = net.accept(hello.lane === 'calls' ? '/peer/calls' : '/peer');
    connection.receive({ ...helloOf(identityOf('b'), 'a', 'control'), address: 'b:1', ...hello });
    return connection;
  };
  return { net, clock, told, transport, bind, greet };
}

async function connected(change: Partial<PeerTransportOptions> = {}) {
  const parts = member(change);
  await parts.transport.start();
  return { ...parts, lanes: await parts.net.dialed(WELCOME) };
}

describe('a transport dials', () => {
  test('only once it listens, each other member once, and tells the address that it has in --members', async () => {
    const { transport, net } = member();
    transport.configure(groupOf('ab'), { index: 1, isCommitted: true });
    expect(await net.dialed()).toEqual([]);
    expect(transport.start()).toBe(transport.start());
    expect(await net.dialed()).toMatchObject(
      [1, 2, 3, 4].map(() => ({ remoteAddress: 'b:1', sent: [{ address: 'a:1' }] })),
    );
  });

  test('nobody after it was stopped, even while it starts, and then stops to listen', async () => {
    const { transport, net } = member();
    await Promise.all([transport.start(), transport.stop()]);
    const running = await connected();
    const stopped = running.transport.stop();
    running.transport.configure({ ...groupOf('bc'), removed: ['a'] }, { index: 1, isCommitted: true });
    await stopped;
    expect([await net.dialed(), net.listening, await running.net.dialed(), running.told]).toEqual([
      [],
      null,
      [],
      [],
    ]);
  });

  test('a member that it has heard of in a hello or a welcome, but not from another cluster', async () => {
    const { transport, net, greet } = member();
    await transport.start();
    await net.dialed(welcomeOf(identityOf('b'), rosterOf(1, groupOf('abc'))));
    greet({ roster: rosterOf(2, groupOf('abcd')) });
    greet({ clusterId: 'other', roster: rosterOf(3, groupOf('abcde')) });
    expect([addressesOf(await net.dialed()), transport.applicants]).toEqual([['c:1', 'd:1'], []]);
  });

  test('a member at its new address only when the connection breaks, and a removed one no more', async () => {
    const { transport, net, lanes } = await connected();
    const group = groupOf('ab');
    transport.configure(
      {
        ...group,
        members: { ...group.members, b: { directory: 'directory of b', address: 'b:2', promote: true } },
      },
      { index: 1, isCommitted: true },
    );
    expect(await net.dialed()).toEqual([]);
    lanes[0]?.break();
    const moved = await net.dialed(WELCOME);
    transport.configure(groupOf('a'), { index: 2, isCommitted: true });
    expect([addressesOf(moved), moved[0]?.end, await net.dialed()]).toEqual([['b:2'], 'terminated', []]);
  });

  test('the addresses of the group and of --members in turn, logs each failure once, and names the repair', async () => {
    const lines: string[] = [];
    const { transport, net, clock } = member({ peers: new Map([['b', 'b:2']]), logger: loggerInto(lines) });
    transport.configure(groupOf('ab'), { index: 1, isCommitted: true });
    await transport.start();
    const tried: string[] = [];
    for (const answer of ['text', 'text', 'text', WELCOME]) {
      tried.push(...addressesOf(await net.dialed(answer)));
      await clock.advance(100);
    }
    expect([tried, transport.isConnected('b')]).toEqual([['b:1', 'b:2', 'b:1', 'b:2'], true]);
    expect(lines.filter((line) => line.startsWith('cannot connect'))).toHaveLength(2);
    expect(lines.at(-1)).toContain('evenkeel member update b --address b:2');
  });

  test.each([
    ['a member', {}, ['b:3']],
    ['a stranger', { directoryId: 'another' }, []],
  ])('after a hello of %s with a new address', async (_, identity, dialed) => {
    const { transport, net, greet } = member();
    transport.configure(groupOf('ab'), { index: 1, isCommitted: true });
    await transport.start();
    await net.dialed('text');
    greet({ ...identity, address: 'b:3' });
    expect(addressesOf(await net.dialed())).toEqual(dialed);
  });

  test('in vain if another member answers at the address', async () => {
    const { transport, net } = member({
      peers: new Map([
        ['b', 'b:1'],
        ['c', 'c:1'],
      ]),
    });
    await transport.start();
    await net.dialed(welcomeOf(identityOf('c')));
    expect(['b', 'c'].map((id) => transport.isConnected(id))).toEqual([false, true]);
  });
});

describe('a transport says that its member is excluded', () => {
  test('once, when its removal is committed', async () => {
    const { transport, told } = await connected();
    const counts = [false, true, true].map((isCommitted) => {
      transport.configure({ ...groupOf('b'), removed: ['a'] }, { index: 3, isCommitted });
      return told.length;
    });
    expect([counts, told]).toEqual([[0, 1, 1], ['member_removed']]);
  });

  test.each([
    ['old_directory', ['old_directory']],
    ['not_member', []],
  ])('if a peer refuses it as an older copy, and for no other refusal: %s', async (code, expected) => {
    const { transport, net, told } = member();
    await transport.start();
    await net.dialed({ kind: 'refused', code, message: '', roster: null });
    expect(told).toEqual(expected);
  });
});

test('a second process with the id of a connected member is refused before there is a group, and does not become an applicant', async () => {
  const { transport, greet } = await connected();
  expect(greet({ directoryId: 'another' }).sent).toMatchObject([
    { kind: 'refused', message: expect.stringContaining('already connected') },
  ]);
  expect([transport.isConnected('b'), transport.applicants]).toEqual([true, []]);
});

test('votes and acknowledgements of a directory that the log does not name yet do not reach Raft', async () => {
  const { transport, greet, bind, told } = member();
  bind();
  await transport.start();
  transport.configure(groupOf('ab', { b: 'lost' }), { index: 1, isCommitted: true });
  const connection = greet({ roster: rosterOf(2, groupOf('ab')) });
  const header = {
    clusterId: 'test',
    from: 'b',
    to: 'a',
    fromDirectory: 'directory of b',
    toDirectory: 'directory of a',
    bootId: statingVersions('boot 1 of b'),
  };
  const envelope = { from: 'b', to: 'a', term: 1 };
  const messages: Message[] = [
    { ...envelope, type: 'preVoteReply', granted: true },
    { ...envelope, type: 'voteReply', granted: true },
    { ...envelope, type: 'appendReply', success: true, index: 1, hintIndex: 0, hintTerm: 0, lost: false },
    { ...envelope, type: 'heartbeatReply', round: 1 },
    { ...envelope, type: 'heartbeat', commit: 0, round: 1 },
  ];
  for (const message of messages)
    for (const frame of encodeMessages(header, [message])) connection.onMessage(frame);
  expect(told).toEqual(['heartbeat']);
});

test('a handler that is bound late is told once of each peer that is still up', async () => {
  const [stays, leaves] = [await connected(), await connected()];
  for (const { bind } of [stays, leaves]) bind();
  leaves.lanes[0]?.break();
  await leaves.net.dialed('text');
  for (const { clock } of [stays, leaves]) await clock.settle();
  expect([stays.told, leaves.told]).toEqual([['up b'], ['down b']]);
  expect(stays.bind).toThrow('already has a handler');
});

test('a handler is told nothing once the transport has stopped', async () => {
  const { transport, clock, bind, told } = await connected();
  bind();
  await Promise.all([transport.stop(), clock.settle()]);
  expect(told).toEqual([]);
});

test('a method is registered once, and is told who calls and how long the caller waits', async () => {
  const { transport, greet } = await connected();
  const contexts: unknown[] = [];
  const serve = (): void =>
    transport.serve('any', async (params, context) => (contexts.push(context), params));
  serve();
  greet({ lane: 'calls' }).receive({
    kind: 'request',
    id: 1,
    method: 'any',
    deadlineMs: 700,
    params: new Uint8Array(),
  });
  await flush();
  expect(contexts).toEqual([{ from: 'b', deadlineMs: 700 }]);
  expect(serve).toThrow('registered already');
});

test('with TLS, a roster that was told before the log was read counts afterwards, and later ones at once', async () => {
  let subscribers = 0;
  const keys = { current: {}, onDistrust: () => (subscribers++, () => void subscribers--) };
  const { transport, net, greet } = await connected({ hasLog: true, tls: { ...TLS, keys } });
  greet({ roster: rosterOf(5, groupOf('ab')) });
  const indexes = [transport.roster?.index];
  transport.configure(groupOf('ab'), { index: 1, isCommitted: true });
  indexes.push(transport.roster?.index);
  greet({ roster: rosterOf(6, groupOf('ab')) });
  expect([...indexes, transport.roster?.index]).toEqual([undefined, 5, 6]);
  expect([net.attempts[0]?.timeoutMs, net.listening?.maxConnectionsPerAddress]).toEqual([2_000, 512]);
  await transport.stop();
  expect(subscribers).toBe(0);
});

test('a transport does not hear a member once it is removed, and dials an id again that comes back', async () => {
  const { transport, net, clock, greet } = await connected();
  const connection = greet();
  transport.configure(groupOf('a'), { index: 1, isCommitted: true });
  await clock.advance(500);
  transport.configure(groupOf('ab'), { index: 2, isCommitted: true });
  expect([connection.end, addressesOf(await net.dialed())]).toEqual(['terminated', ['b:1']]);
});

test('each message goes to the peer that it names, in one frame with the others of its turn', async () => {
  const { transport, net, lanes } = await connected();
  transport.configure(groupOf('abc'), { index: 1, isCommitted: true });
  const [toC] = await net.dialed(welcomeOf(identityOf('c')));
  transport.send(
    ['b', 'c', 'x', 'b'].map((to, round) => ({ type: 'heartbeatReply', from: 'a', to, term: 1, round })),
  );
  expect([lanes[0]?.sent.slice(1), toC?.sent.slice(1)]).toMatchObject([
    [{ messages: [{ round: 0 }, { round: 3 }] }],
    [{ messages: [{ round: 1 }] }],
  ]);
});

test.each([
  ['without TLS, though there is a log and it was removed', { hasLog: true }, true],
  ['with TLS, if no log has to be read', { tls: TLS }, false],
])("a member's roster counts at once %s", async (_, change, isRemoved) => {
  const { transport, greet } = await connected(change);
  greet({ roster: rosterOf(5, { ...groupOf('ac'), removed: isRemoved ? ['b'] : [] }) });
  greet({ roster: rosterOf(6, groupOf('ac')) });
  expect(transport.roster?.index).toBe(6);
});
