import { describe, expect, test } from 'vitest';
import type { Message } from '../../../../raft/index.ts';
import { EvenkeelError } from '../../../../src/errors.ts';
import { encodeChunk } from '../../../../src/wire/peer/chunks.ts';
import { PeerLink, type PeerLinkOptions } from '../../../../src/wire/peer/link.ts';
import { snapshotAt, THREE } from '../../../raft/support/one-core.ts';
import { flush, outcomeOf } from '../../../raft/support/outcome.ts';
import { VirtualClock } from '../../../support/fakes/virtual-clock.ts';
import {
  HandNet,
  welcomeOf,
  type HandConnection,
  type SingleFrame,
} from '../../../support/fakes/hand-net.ts';
import { identityOf } from '../../../support/clients/peer-client.ts';
import { levelsInto } from '../../../support/fakes/scripted-raft.ts';

const MIB = 1024 * 1024;
const WELCOME = welcomeOf(identityOf('b'));
const ROSTER = { group: 'g', index: 4, configuration: THREE };
const BEAT: Message = { type: 'heartbeat', from: 'a', to: 'b', term: 1, commit: 0, round: 1 };
const APPEND: Message = {
  type: 'append',
  from: 'a',
  to: 'b',
  term: 1,
  prevIndex: 0,
  prevTerm: 0,
  commit: 0,
  entries: [],
};
const NONE = new Uint8Array();
const ALL_TERMINATED = [1, 2, 3, 4].map(() => 'terminated');

const endsOf = (lanes: HandConnection[]) => lanes.map(({ end }) => end);

/** The link from a to b, not started yet. */
function linkToB(change: Partial<PeerLinkOptions> = {}) {
  const [net, clock] = [new HandNet(), new VirtualClock()];
  const [told, logged] = [[] as string[], [] as string[]];
  const link = new PeerLink({
    ...{
      net,
      clock,
      random: { nextUint32: () => 0 },
      logger: levelsInto(logged),
      self: identityOf('a'),
      peer: 'b',
      address: 'b:1',
    },
    ...{ admit: () => null, ownAddress: () => 'a:1', roster: () => ROSTER },
    onRoster: (roster) => void (roster !== null && told.push(`roster ${roster.index}`)),
    onRefused: (code) => void told.push(code),
    onUp: ({ bootCount }) => void told.push(`up ${bootCount}`),
    onDown: () => void told.push('down'),
    ...change,
  });
  return { net, clock, told, logged, link };
}

async function open() {
  const parts = linkToB();
  parts.link.start();
  const lanes = (await parts.net.dialed(WELCOME)) as [
    HandConnection,
    HandConnection,
    HandConnection,
    HandConnection,
  ];
  return { ...parts, lanes };
}

describe('a link that connects', () => {
  test('says hello on four lanes, once, and then stays open without another word', async () => {
    const { link, lanes, clock, net, told } = await open();
    link.start();
    await clock.advance(5_000);
    const hello = { kind: 'hello', ...identityOf('a'), protocol: 1, to: 'b', address: 'a:1', roster: ROSTER };
    expect(lanes.map(({ sent }) => sent)).toEqual(
      ['control', 'log', 'calls', 'brokers'].map((lane) => [{ ...hello, lane }]),
    );
    expect([endsOf(lanes), await net.dialed(), told]).toEqual([[null, null, null, null], [], ['up 1']]);
  });

  test.each<[string, SingleFrame | string, string, string[]]>([
    ['text', 'hello', 'not text', []],
    ['a frame that is not a welcome', { kind: 'answer', id: 1, result: NONE }, 'not answer', []],
    ['another protocol', { ...WELCOME, protocol: 2, roster: ROSTER }, 'peer protocol 2', []],
    [
      'a refusal',
      { kind: 'refused', code: 'old_directory', message: 'go away', roster: ROSTER },
      'go away',
      ['roster 4', 'old_directory'],
    ],
    ['a member that is not admitted', welcomeOf(identityOf('x'), ROSTER), 'not b', ['roster 4']],
    ['a member of another cluster', welcomeOf(identityOf('x', { clusterId: 'other' }), ROSTER), 'not b', []],
  ])(
    'gives up all lanes if one is answered with %s, and tells callers why',
    async (_, answer, why, expected) => {
      const { link, net, told } = linkToB({
        admit: ({ memberId }) => (memberId === 'b' ? null : new EvenkeelError('refused', 'not b')),
      });
      link.start();
      const lanes = await net.dialed();
      lanes.forEach((lane, at) => lane.receive(at === 2 ? answer : WELCOME));
      await flush();
      expect([endsOf(lanes), told]).toEqual([ALL_TERMINATED, expected]);
      await expect(link.call('any', NONE, 100)).rejects.toMatchObject({
        code: 'unavailable',
        message: expect.stringContaining(why),
      });
    },
  );

  test('waits exactly one second for a welcome, and not at all once the lanes have closed', async () => {
    const { link, net, clock } = linkToB();
    link.start();
    const silent = await net.dialed();
    await clock.advance(999);
    expect(endsOf(silent)).toEqual([null, null, null, null]);
    await clock.advance(1);
    expect(endsOf(silent)).toEqual(ALL_TERMINATED);
    await flush();
    await clock.advance(10);
    for (const lane of await net.dialed()) lane.break();
    await flush();
    await expect(link.call('any', NONE, 100)).rejects.toThrow('closed the connection');
  });

  test.each([
    [0, [10, 20, 40, 80, 160, 320, 500, 500]],
    [2 ** 31, [15, 30, 60, 120, 240, 480, 750, 750]],
  ])(
    'with the random number %i doubles its pause up to a second, and logs the reason once',
    async (chance, pauses) => {
      const { link, net, clock, logged, told } = linkToB({ random: { nextUint32: () => chance } });
      net.failure = new Error('refused');
      link.start();
      for (const ms of pauses) {
        await flush();
        const before = net.attempts.length;
        await clock.advance(ms - 1);
        expect(net.attempts).toHaveLength(before);
        await clock.advance(1);
        expect(net.attempts).toHaveLength(before + 4);
      }
      expect([logged, told]).toEqual([['warn: cannot connect to peer'], []]);
    },
  );

  test('ends its pause when the peer says hello, and makes no second attempt when the pause would have ended', async () => {
    const { link, net, clock } = linkToB();
    link.start();
    await net.dialed('text');
    link.heard(identityOf('b'));
    link.heard(identityOf('b'));
    expect(await net.dialed(WELCOME)).toHaveLength(4);
    await clock.advance(100);
    expect([link.isOpen, await net.dialed()]).toEqual([true, []]);
  });

  test.each<[string, (link: PeerLink, first: HandConnection | undefined) => void]>([
    ['one of its lanes has closed', (_, first) => first?.break()],
    ['it is stopped', (link) => link.stop()],
  ])('does not use an attempt during which %s', async (how, happen) => {
    const { link, net, clock, told } = linkToB();
    link.start();
    const [first, ...rest] = await net.dialed();
    first?.receive(WELCOME);
    happen(link, first);
    for (const lane of rest) lane.receive(WELCOME);
    await flush();
    expect([link.isOpen, endsOf(rest), told]).toEqual([false, ALL_TERMINATED.slice(1), []]);
    await clock.advance(10);
    expect(await net.dialed()).toHaveLength(how === 'it is stopped' ? 0 : 4);
  });

  test('repeats an attempt during which a CA was removed, and does not report the peer as down', async () => {
    const { link, net, told } = await open();
    link.redial();
    link.distrust();
    const overtaken = await net.dialed(WELCOME);
    expect([link.isOpen, endsOf(overtaken)]).toEqual([false, ALL_TERMINATED]);
    await net.dialed(WELCOME);
    expect([link.isOpen, told]).toEqual([true, ['up 1']]);
  });

  test.each(['before', 'after'])(
    'makes no further attempt if it is stopped %s one has failed',
    async (when) => {
      const { link, net, clock } = linkToB();
      net.failure = new Error('refused');
      link.start();
      if (when === 'after') await flush();
      for (const act of ['distrust', 'redial', 'stop', 'stop', 'distrust'] as const) link[act]();
      await flush();
      await clock.advance(5_000);
      expect(net.attempts).toHaveLength(4);
    },
  );
});

describe('an open link', () => {
  test.each<[string, (link: PeerLink, lane: HandConnection) => void]>([
    ['a lane closes', (_, lane) => lane.break()],
    ['the peer sends text', (_, lane) => lane.receive('text')],
    ['the peer sends what is not a response', (_, lane) => lane.receive(WELCOME)],
    ['a CA is no longer trusted', (link) => link.distrust()],
    ['another directory is expected', (link) => link.redial()],
  ])('ends its calls and connects again, unnoticed by Raft, when %s', async (_, happen) => {
    const { link, net, lanes, told } = await open();
    const call = outcomeOf(link.call('any', NONE, 100));
    link.addresses.record('b:2');
    happen(link, lanes[1]);
    expect([link.isOpen, link.isReported]).toEqual([false, true]);
    const again = await net.dialed(WELCOME);
    lanes[0].receive('late');
    lanes[2].break();
    expect([call.now, endsOf(lanes), again[0]?.remoteAddress]).toEqual([
      'outcome_unknown',
      ALL_TERMINATED,
      'b:2',
    ]);
    expect([link.isOpen, told]).toEqual([true, ['up 1']]);
  });

  test('is not disturbed by a hello of the same process', async () => {
    const { link } = await open();
    link.heard(identityOf('b'));
    expect(link.isOpen).toBe(true);
  });

  test('reports and logs each loss of the peer once, also the second for the same reason', async () => {
    const { link, net, clock, told, logged } = await open();
    for (let time = 0; time < 2; time++) {
      link.redial();
      for (const answer of ['text', 'text', WELCOME]) await net.dialed(answer).then(() => clock.advance(20));
    }
    expect(told).toEqual(['up 1', 'down', 'up 1', 'down', 'up 1']);
    expect(logged.filter((line) => line.startsWith('warn'))).toHaveLength(2);
  });

  test('addresses its messages to the new directory of a peer, and warns of it', async () => {
    const { link, net, logged } = await open();
    link.redial();
    const [control] = await net.dialed(welcomeOf(identityOf('b', { directoryId: 'new', bootId: 'new' })));
    link.send([BEAT]);
    expect(control?.sent[1]).toMatchObject({
      toDirectory: 'new',
      fromDirectory: 'directory of a',
      messages: [BEAT],
    });
    expect(logged.filter((line) => line.startsWith('warn'))).toEqual([
      'warn: a peer came back with another data directory',
    ]);
  });

  test.each([
    [0, [2, 2]],
    [1, [1, 1]],
  ])('sends messages while each lane is within its limit: %i bytes over it', async (over, counts) => {
    const { link, lanes } = await open();
    [lanes[0].bufferedBytes, lanes[1].bufferedBytes] = [4 * MIB + over, 32 * MIB + over];
    link.send([APPEND, BEAT]);
    expect([lanes[0].sent.length, lanes[1].sent.length]).toEqual(counts);
  });

  test.each([
    ['node.status', 20_000, 2, 16 * MIB],
    ['broker.report', 16_384, 3, 16 * MIB],
    ['broker.report', 16_385, 3, 2 * MIB],
  ] as const)(
    'takes a call of %s with %i bytes on lane %i until more than %i bytes wait there',
    async (method, bytes, lane, limit) => {
      const { link, lanes } = await open();
      const outcomes = [limit, limit + 1].map((bufferedBytes) => {
        lanes[lane].bufferedBytes = bufferedBytes;
        return outcomeOf(link.call(method, new Uint8Array(bytes), 100));
      });
      await flush();
      expect([outcomes.map(({ now }) => now), lanes[lane].sent.length]).toEqual([['open', 'overloaded'], 2]);
    },
  );
});

describe('the lane for snapshots', () => {
  async function fetching() {
    const parts = await open();
    parts.link.addresses.record('b:2');
    const fetch = () => outcomeOf(parts.link.fetchChunk(snapshotAt(9), 0));
    const chunks = [fetch(), fetch()];
    const dialed = await parts.net.dialed(WELCOME);
    return { ...parts, fetch, chunks, dialed, lane: dialed[0] as HandConnection };
  }

  test('is opened once, at the address of the open link, and passes on chunks and errors', async () => {
    const { dialed, lane, chunks } = await fetching();
    lane.receive({ kind: 'failure', id: 1, code: 'corrupt', message: '', data: '{}' });
    lane.receive({ kind: 'answer', id: 2, result: encodeChunk(0, Uint8Array.of(7)) });
    await flush();
    expect(dialed).toMatchObject([{ remoteAddress: 'b:1', path: '/peer/snapshots', end: null }]);
    expect(chunks.map(({ now }) => now)).toEqual(['corrupt', Uint8Array.of(7)]);
  });

  test.each<[string, (lane: HandConnection) => void]>([
    ['closes', (lane) => lane.break()],
    ['gets text', (lane) => lane.receive('text')],
    ['gets what is not a response', (lane) => lane.receive(WELCOME)],
  ])('ends its requests when it %s, and is opened again until that succeeds', async (_, happen) => {
    const { lane, chunks, fetch, net } = await fetching();
    happen(lane);
    await flush();
    expect([lane.end, chunks[0]?.now]).toEqual(['terminated', 'outcome_unknown']);
    for (let time = 0; time < 2; time++) {
      fetch();
      expect(await net.dialed('text')).toHaveLength(1);
    }
  });

  test('closes with its link, and is not opened without it', async () => {
    const { link, lane, chunks, fetch, net } = await fetching();
    link.stop();
    const late = fetch();
    expect([await net.dialed(), lane.end, chunks[0]?.now, late.now]).toEqual([
      [],
      'terminated',
      'outcome_unknown',
      'unavailable',
    ]);
  });
});
