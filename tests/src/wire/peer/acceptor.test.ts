import { describe, expect, test } from 'vitest';
import { statingVersions } from '../../../../src/wire/peer/versions.ts';
import type { Message } from '../../../../raft/index.ts';
import { EvenkeelError } from '../../../../src/errors.ts';
import { MAX_CALL_BYTES } from '../../../../src/node/index.ts';
import { decodeFrame, encodeFrame } from '../../../../src/platform/encoding/msgpack.ts';
import {
  HELLO_TIMEOUT_MS,
  MAX_HELLO_BYTES,
  MAX_RUNNING_REQUESTS,
  MAX_UNGREETED,
  PeerAcceptor,
  type AcceptorOptions,
} from '../../../../src/wire/peer/acceptor.ts';
import { encodeMessages, type HelloFrame, type Lane } from '../../../../src/wire/peer/codec.ts';
import { LANE_RULES } from '../../../../src/wire/peer/lanes.ts';
import { THREE } from '../../../raft/support/one-core.ts';
import { flush } from '../../../raft/support/outcome.ts';
import { VirtualClock } from '../../../support/fakes/virtual-clock.ts';
import { HandConnection, welcomeOf, type SingleFrame } from '../../../support/fakes/hand-net.ts';
import { helloOf, identityOf } from '../../../support/clients/peer-client.ts';
import { levelsInto } from '../../../support/fakes/scripted-raft.ts';

const ROSTER = { group: 'g', index: 4, configuration: THREE };
const REQUEST: SingleFrame = {
  kind: 'request',
  id: 1,
  method: 'any',
  deadlineMs: 1,
  params: new Uint8Array(),
};
const HEADER = {
  clusterId: 'test',
  from: 'b',
  to: 'a',
  fromDirectory: 'directory of b',
  toDirectory: 'directory of a',
  bootId: statingVersions('boot 1 of b'),
};

function beat(connection: HandConnection, round: number, header = HEADER): void {
  const message: Message = { type: 'heartbeatReply', from: 'b', to: 'a', term: 1, round };
  for (const frame of encodeMessages(header, [message])) connection.onMessage(frame);
}

/** Member a. It admits every member whose directory is not called `wrong`. */
function accepting(change: Partial<AcceptorOptions> = {}) {
  const clock = new VirtualClock();
  const [heard, logged] = [[] as unknown[], [] as string[]];
  const acceptor = new PeerAcceptor({
    ...{ clock, logger: levelsInto(logged), self: identityOf('a'), roster: () => ROSTER },
    admit: ({ directoryId, clusterId }) =>
      directoryId === 'wrong' || clusterId !== 'test' ? new EvenkeelError('not_member', 'not you') : null,
    onHello: ({ memberId }) => void heard.push(memberId),
    onMessages: (messages) => void heard.push(...messages.map((each) => 'round' in each && each.round)),
    run: async () => new Uint8Array(),
    ...change,
  });
  const connect = (lane: Lane = 'control'): HandConnection => {
    const connection = new HandConnection('peer', LANE_RULES[lane].path);
    acceptor.routes()[connection.path]?.onConnection(connection);
    return connection;
  };
  const greet = (lane: Lane = 'control', hello: Partial<HelloFrame> = {}): HandConnection => {
    const connection = connect(lane);
    connection.receive({ ...helloOf(identityOf('b'), 'a', lane), ...hello });
    return connection;
  };
  return { clock, heard, logged, acceptor, connect, greet };
}

describe('a connection from a peer', () => {
  test('of 0.0.0 is refused with the remedy, in a frame which that release reads', () => {
    const { connect, heard, logged } = accepting();
    const connection = connect();
    const sent: unknown[] = [];
    connection.send = (frame) => void sent.push(decodeFrame(frame as Uint8Array));
    connection.onMessage(encodeFrame([1, 'test', 'b', 'directory', 'boot', 1, 1, 'a', 'control']));
    expect(sent).toEqual([[3, 'protocol_error', expect.stringMatching(/^b runs release 0\.0\.0.*stop b/)]]);
    expect([heard, logged.length]).toEqual([[], 1]);
  });

  test('is limited in time and size until it is welcomed with the roster', async () => {
    const { clock, connect, greet, heard } = accepting();
    const [silent, greeted] = [connect(), greet()];
    await clock.advance(HELLO_TIMEOUT_MS - 1);
    expect(silent).toMatchObject({ end: null, inputLimit: MAX_HELLO_BYTES });
    await clock.advance(1);
    expect([silent.end, heard]).toEqual([4002, ['b']]);
    expect(greeted).toMatchObject({
      end: null,
      inputLimit: Infinity,
      sent: [welcomeOf(identityOf('a'), ROSTER)],
    });
  });

  test('frees its place among those without a hello when it says one, or closes', () => {
    const { connect } = accepting();
    const [first, second] = Array.from({ length: MAX_UNGREETED }, () => connect());
    first?.break();
    second?.receive(helloOf(identityOf('b'), 'a', 'control'));
    expect([connect(), connect(), connect()]).toMatchObject([
      { end: null },
      { end: null },
      { end: 1013, inputLimit: 0 },
    ]);
  });

  test.each<[Partial<HelloFrame>, string, typeof ROSTER | null]>([
    [{ protocol: 2 }, 'protocol_error', ROSTER],
    [{ to: 'c' }, 'refused', ROSTER],
    [{ directoryId: 'wrong' }, 'not_member', ROSTER],
    [{ clusterId: 'other' }, 'not_member', null],
  ])(
    'with the hello %j is refused with %s, is told the roster only in its own cluster, and is not heard again',
    (hello, code, roster) => {
      const { greet, heard } = accepting();
      const connection = greet('control', hello);
      connection.receive(helloOf(identityOf('b'), 'a', 'control'));
      expect(connection).toMatchObject({
        end: 1008,
        inputLimit: 0,
        sent: [{ kind: 'refused', code, roster }],
      });
      expect(heard).toEqual([]);
    },
  );

  test.each<[string, SingleFrame | string]>([
    ['text', 'hello'],
    ['a request', REQUEST],
    ['the hello of another lane', helloOf(identityOf('b'), 'a', 'log')],
  ])('that begins with %s is closed without an answer', (_, frame) => {
    const connection = accepting().connect();
    connection.receive(frame);
    expect(connection).toMatchObject({ end: 4002, sent: [], inputLimit: MAX_HELLO_BYTES });
  });

  test.each<[Lane, boolean]>([
    ['control', true],
    ['log', true],
    ['calls', false],
    ['brokers', false],
    ['snapshots', false],
  ])(
    'on the %s lane carries either messages (%s) or requests, and nothing after a wrong frame',
    async (lane, isForMessages) => {
      const { greet, heard } = accepting();
      const connection = greet(lane);
      const sends = [() => beat(connection, 1), () => connection.receive(REQUEST)];
      if (!isForMessages) sends.reverse();
      for (const send of [...sends, ...sends]) send();
      await flush();
      expect([connection.end, heard, connection.sent.length]).toEqual(
        isForMessages ? [4002, ['b', 1], 1] : [4002, ['b'], 2],
      );
    },
  );

  test('cannot carry messages in the name of another member', () => {
    const { greet, heard, logged } = accepting();
    beat(greet(), 1, { ...HEADER, from: 'c' });
    expect([heard, logged]).toEqual([['b'], ['warn: dropped messages meant for another process']]);
  });

  test('is not heard once a newer one has replaced it, and is not closed again once it has ended', () => {
    const { greet, heard } = accepting();
    const [old, current] = [greet(), greet()];
    beat(old, 1);
    old.break();
    beat(current, 2);
    current.break();
    greet();
    expect([heard, current.end]).toEqual([['b', 'b', 2, 'b'], null]);
  });

  test('that is no longer a member is not heard, gets its answers, and is dropped after half a second', async () => {
    const { acceptor, clock, greet, heard } = accepting();
    const [control, calls, other] = [greet(), greet('calls'), greet('control', identityOf('c'))];
    calls.receive(REQUEST);
    acceptor.keepOnly(({ memberId }) => memberId === 'c');
    beat(control, 1);
    await clock.advance(499);
    expect([calls.end, calls.sent[1]?.kind, heard]).toEqual([null, 'answer', ['b', 'b', 'c']]);
    await clock.advance(1);
    expect([control.end, calls.end, other.end]).toEqual(['terminated', 'terminated', null]);
  });

  test('does not hide an internal error as a malformed frame', () => {
    const onMessages = (): never => {
      throw new EvenkeelError('internal', 'a bug');
    };
    expect(() => beat(accepting({ onMessages }).greet(), 1)).toThrow('a bug');
  });
});

describe('a refusal of a peer is logged again', () => {
  test('if its reason has changed, or the peer was let in meanwhile', () => {
    const { greet, logged } = accepting();
    const counts = [{ to: 'c' }, { to: 'c' }, { to: 'd' }, {}, { to: 'd' }].map(
      (hello) => (greet('control', hello), logged.length),
    );
    expect(counts).toEqual([1, 1, 2, 2, 3]);
  });

  test('after more strangers than a member remembers', () => {
    const { greet, logged } = accepting();
    const refuse = (n: number): number => (
      greet('control', { memberId: `x${n}`, to: 'c' }),
      logged.splice(0).length
    );
    for (let n = 0; n < MAX_UNGREETED; n++) refuse(n);
    expect([0, MAX_UNGREETED, 0].map(refuse)).toEqual([0, 1, 1]);
  });
});

describe('the answer to a request', () => {
  test('may have exactly the largest size', async () => {
    const connection = accepting({ run: async () => new Uint8Array(MAX_CALL_BYTES) }).greet('calls');
    connection.receive(REQUEST);
    await flush();
    expect(connection.sent[1]?.kind).toBe('answer');
  });

  test.each([
    [0, null, 2],
    [1, 'terminated', 1],
  ])(
    'ends the connection if the peer leaves more than 32 MiB unread: %i bytes more',
    async (over, end, frames) => {
      const connection = accepting().greet('calls');
      connection.bufferedBytes = 32 * 1024 * 1024 + over;
      connection.receive(REQUEST);
      await flush();
      expect([connection.end, connection.sent.length]).toEqual([end, frames]);
    },
  );

  test('is logged only if it is an internal error', async () => {
    const errors = [new EvenkeelError('stale', 'old'), new Error('a bug')];
    const { greet, logged } = accepting({ run: () => Promise.reject(errors.shift()) });
    const connection = greet('calls');
    for (let time = 0; time < 2; time++) connection.receive(REQUEST);
    await flush();
    expect(connection.sent.slice(1)).toMatchObject([
      { code: 'stale' },
      { code: 'internal', message: 'a bug' },
    ]);
    expect(logged).toEqual(["error: a peer's request failed with an internal error"]);
  });

  test('frees its place also if it is a failure, and a request over the limit does not run', async () => {
    const refusal = Promise.reject(new EvenkeelError('stale', 'old'));
    let runs = 0;
    const connection = accepting({ run: () => (runs++, refusal) }).greet('calls');
    for (let n = 0; n <= MAX_RUNNING_REQUESTS; n++) connection.receive(REQUEST);
    await flush();
    connection.receive(REQUEST);
    expect(runs).toBe(MAX_RUNNING_REQUESTS + 1);
  });
});
