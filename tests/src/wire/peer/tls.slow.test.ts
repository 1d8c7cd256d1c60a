import { once } from 'node:events';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { newGroup, type Configuration } from '../../../../raft/index.ts';
import { createSystemClock } from '../../../../src/platform/clock.ts';
import { createWebSocketNet } from '../../../../src/platform/net/websocket-net.ts';
import type { TlsKeys } from '../../../../src/platform/net/net.ts';
import { createSystemRandom } from '../../../../src/platform/random.ts';
import { RefusalLog } from '../../../../src/platform/net/refusal-log.ts';
import { MAX_HELLO_BYTES, MAX_UNGREETED } from '../../../../src/wire/peer/acceptor.ts';
import { PEER_SUBPROTOCOL } from '../../../../src/wire/peer/lanes.ts';
import { MemberNames } from '../../../../src/wire/peer/member-names.ts';
import { PeerTransport } from '../../../../src/wire/peer/transport.ts';
import { inDays, loggerInto, TestAuthority, TestKeys } from '../../../support/certificates.ts';
import { freePorts } from '../../../support/processes/cluster.ts';
import { bareLane, identityOf } from '../../../support/clients/peer-client.ts';

const [ours, theirs] = [await TestAuthority.create(), await TestAuthority.create()];
const [n1, n2] = [await ours.issue('member/n1'), await ours.issue('member/n2')];
const net = createWebSocketNet();
const running: PeerTransport[] = [];
afterEach(() => Promise.all(running.splice(0).map((transport) => transport.stop())));

const soon = (check: () => void) => vi.waitFor(check, { timeout: 30_000, interval: 5 });

interface Setup {
  /** null: no TLS. Everyone trusts our CA. */
  readonly keys: TlsKeys | null;
  readonly allowPlain?: boolean;
  readonly hasLog?: boolean;
}

function member(id: string, peers: ReadonlyMap<string, string>, setup: Setup) {
  const { keys, allowPlain = false, hasLog = false } = setup;
  const lines: string[] = [];
  const parts = { net, clock: createSystemClock(), random: createSystemRandom(), logger: loggerInto(lines) };
  const refusals = new RefusalLog('peer', parts);
  const names = new MemberNames('test', new Map([['n2', 'two.example.org']]));
  const rotating = new TestKeys({ ...keys, ca: n1.ca });
  const transport = new PeerTransport({
    ...{ ...parts, self: identityOf(id), listen: peers.get(id) ?? '', peers, hasLog },
    ...(keys === null ? {} : { tls: { keys: rotating, names, allowPlain } }),
    onRefused: (refused) => refusals.note(refused),
  });
  transport.serve('echo', async (params) => params);
  running.push(transport);
  const logs = (pattern: string) => soon(() => expect(lines.join('\n')).toMatch(new RegExp(pattern)));
  return { transport, rotating, lines, logs };
}

/** n1 and n2, which dial each other once they are started. */
async function pair(first: Setup, second: Setup) {
  const peers = new Map((await freePorts(2)).map((port, i) => [`n${i + 1}`, `127.0.0.1:${port}`]));
  const [a, b] = [member('n1', peers, first), member('n2', peers, second)];
  const group = (...ids: string[]): Configuration =>
    newGroup(
      Object.fromEntries(
        ids.map((id) => [id, { address: peers.get(id) ?? '', directory: `directory of ${id}` }]),
      ),
    );
  return {
    ...{ a, b, group },
    start: () => Promise.all([a.transport.start(), b.transport.start()]),
    links: () => [a.transport.isConnected('n2'), b.transport.isConnected('n1')],
  };
}

const asN2 = (change: Parameters<TestAuthority['issue']>[1]) => ours.issue('member/n2', change);

test.each<[string, Setup, Setup]>([
  ['by their URIs', { keys: n1 }, { keys: n2 }],
  ['by a listed DNS name', { keys: n1 }, { keys: await asN2({ uris: [], hosts: ['Two.example.org'] }) }],
  ['if one accepts plain text and the other has no TLS', { keys: n1, allowPlain: true }, { keys: null }],
  ['if one accepts plain text and the other requires TLS', { keys: n1, allowPlain: true }, { keys: n2 }],
])('members connect %s, and then may send more than a hello', async (_, first, second) => {
  const { b, start, links } = await pair(first, second);
  await start();
  await soon(() => expect(links()).toEqual([true, true]));
  const large = new Uint8Array(2 * MAX_HELLO_BYTES);
  expect((await b.transport.call('n1', 'echo', large, 30_000)).length).toBe(large.length);
});

const WRONG: [string, TlsKeys, string][] = [
  ['of another CA', await theirs.issue('member/n2'), 'is not signed by a trusted CA'],
  [
    'of another cluster',
    await asN2({ uris: ['evenkeel://other/member/n2'] }),
    'names evenkeel://other/member/n2, not',
  ],
  ['of another member', await ours.issue('member/n3'), 'names member n3, not n2'],
  ['that has expired', await asN2({ notBefore: inDays(-2), notAfter: inDays(-1) }), 'has expired'],
  ['that is not valid yet', await asN2({ notBefore: inDays(1), notAfter: inDays(2) }), 'is not valid yet'],
  ['that is self-signed', theirs.own, '(is self-signed|is not meant for this use)'],
  [
    'of two members',
    await asN2({ uris: ['n2', 'n3'].map((id) => `evenkeel://test/member/${id}`) }),
    'names n2 and n3',
  ],
  [
    "of a broker on a member's machine",
    await asN2({ uris: ['evenkeel://test/broker/n2'], hosts: ['two.example.org'] }),
    'names evenkeel://test/broker/n2, not',
  ],
  ['with a wildcard', await asN2({ uris: [], hosts: ['*.example.org'] }), 'names ..example.org, not'],
  [
    'that hides one name in another',
    await asN2({ uris: ['x:y, URI:evenkeel://test/member/n2, z'] }),
    'names nobody',
  ],
];

describe.each([false, true])('with allowPlain %s', (allowPlain) => {
  test.each(WRONG)('a certificate %s is refused on both ends, and the logs say why', async (_, keys, why) => {
    const { a, b, start, links } = await pair({ keys: n1, allowPlain }, { keys, allowPlain });
    await start();
    await a.logs(`its certificate ${why}`);
    await a.logs(`the client certificate ${why}`);
    await b.logs(`cannot connect to peer.*the client certificate ${why}`);
    expect(links()).toEqual([false, false]);
  });
});

test.each([
  ['clientAuth', 'its', 0],
  ['serverAuth', 'the client', 1],
] as const)('a certificate only for %s is refused in the other role', async (use, whose, link) => {
  const { a, start, links } = await pair({ keys: n1 }, { keys: await asN2({ uses: [use] }) });
  await start();
  await a.logs(`${whose} certificate is not meant for this use`);
  expect(links()[link]).toBe(false);
});

test('open links in both directions end when their CA is no longer trusted', async () => {
  const { a, start, links } = await pair({ keys: n1 }, { keys: n2 });
  await start();
  await soon(() => expect(links()).toEqual([true, true]));
  a.rotating.trustOnly(theirs.own.cert);
  await a.logs('its certificate is not signed by a trusted CA');
  await a.logs('the client certificate is not signed by a trusted CA');
  expect(links()).toEqual([false, false]);
});

test('a peer without a certificate is refused', async () => {
  const { a, start, links } = await pair({ keys: n1 }, { keys: {} });
  await start();
  await a.logs('the client certificate is missing');
  expect(links()).toEqual([false, false]);
});

test('a downgrade to plain text is refused in both directions', async () => {
  const { a, b, start, links } = await pair({ keys: n1 }, { keys: null });
  await start();
  await a.logs('it does not use TLS');
  await a.logs('refused a connection.*needs TLS');
  await b.logs('cannot connect to peer.*needs TLS');
  expect(links()).toEqual([false, false]);
});

test.each(['after', 'before'])(
  'a removed member stays out with a valid certificate and a forged roster, told %s the log is read',
  async (when) => {
    const { a, b, group, start, links } = await pair({ keys: n1, hasLog: true }, { keys: n2 });
    b.transport.configure(group('n1', 'n2'), { index: 1_000, isCommitted: true });
    if (when === 'before') {
      await start();
      await soon(() => expect(links()).toEqual([true, true]));
    }
    a.transport.configure({ ...group('n1'), removed: ['n2'] }, { index: 5, isCommitted: true });
    await start();
    await a.logs('n2 was removed from the group');
    await b.logs('n2 was removed from the group');
    expect(a.transport.roster?.index).toBe(5);
    expect(links()).toEqual([false, false]);
  },
);

test("one certificate's connections without a hello do not keep another member out", async () => {
  const { a, b, start, links } = await pair({ keys: n1 }, { keys: n2 });
  await a.transport.start();
  const tls = { keys: await ours.issue('member/n3') };
  const options = {
    path: '/peer',
    subprotocol: PEER_SUBPROTOCOL,
    maxPayloadBytes: 1,
    timeoutMs: 30_000,
    tls,
  };
  await Promise.all(Array.from({ length: MAX_UNGREETED }, () => net.connect(a.transport.address, options)));
  await start();
  await soon(() => expect(links()).toEqual([true, true]));
  expect(b.lines.join()).not.toContain('closed the connection');
});

test('a stranger is dropped within a frame that is larger than any hello', async () => {
  const { a } = await pair({ keys: null }, { keys: null });
  await a.transport.start();
  const socket = await bareLane(a.transport.address, 'calls');
  socket.send(new Uint8Array(MAX_HELLO_BYTES + 1), { fin: false });
  // Waiting for the hello in vain would end with 4002.
  expect((await once(socket, 'close'))[0]).toBe(1006);
});
