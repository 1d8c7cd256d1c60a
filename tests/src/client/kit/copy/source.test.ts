import { describe, expect, it } from 'vitest';
import { MSGPACK_SUBPROTOCOL } from '../../../../../src/protocol/messages.ts';
import { CopySource } from '../../../../../src/client/kit/copy/source.ts';
import type { LedShard } from '../../../../../src/client/kit/led-shard.ts';
import type { Connection } from '../../../../../src/platform/net/net.ts';
import { decode, encode } from '../../../../support/clients/frames.ts';
import { ScriptedConnection } from '../../../../support/fakes/scripted-net.ts';
import { CLOSE } from '../../../../../src/platform/net/close-codes.ts';

/** Sends each message in a frame of its own, so that a test need not wait for the end of the turn. */
const AT_ONCE = { defer: (work: () => void) => work() };

/** A leader's end of one connection. Where it leads nothing it refuses every copy that it lets speak. */
function connected(led?: LedShard) {
  const registered = { incarnation: 2 };
  const sent: Record<string, unknown>[] = [];
  const closed: number[] = [];
  const connection: Connection = {
    ...{ subprotocol: '', remoteAddress: 'b2:1', bufferedBytes: 0 },
    send: (frame) => void sent.push(...[decode(frame)].flat()),
    close: (code) => void closed.push(code),
    terminate: () => {},
    onMessage: () => {},
    onClose: () => {},
  };
  void new CopySource(
    {
      clock: AT_ONCE,
      clusterId: 'test',
      led: () => led,
      incarnationOf: () => registered.incarnation,
      ended: () => {},
    },
    connection,
  );
  const hello = (incarnation: number) =>
    connection.onMessage(encode({ type: 'hello', clusterId: 'test', broker: 'b2', incarnation }, true));
  const follow = () =>
    connection.onMessage(
      encode({ type: 'follow', shard: 'stream:orders/0', epoch: 1, end: 0, lastEpoch: 0 }, true),
    );
  const acknowledge = (epoch: number, end: number) =>
    connection.onMessage(encode({ type: 'ack', shard: 'stream:orders/0', epoch, end }, true));
  const disconnect = () => connection.onClose(1006, '');
  return { registered, sent, closed, hello, follow, acknowledge, disconnect };
}

describe('a leader and a follower process', () => {
  it('the leader takes requests from the process that is registered as the broker', () => {
    const { sent, closed, hello, follow } = connected();
    hello(2);
    follow();
    expect(closed).toEqual([]);
    expect(sent).toMatchObject([{ type: 'refused' }]);
  });

  it('the leader tells a process that it was replaced before it connected', () => {
    const { sent, closed, hello } = connected();
    hello(1);
    expect(closed).toEqual([CLOSE.replaced]);
    expect(sent).toEqual([]);
  });

  it('the leader tells a process that it was replaced since it connected, when it asks for a copy', () => {
    const { registered, sent, closed, hello, follow } = connected();
    hello(2);
    registered.incarnation = 3;
    follow();
    expect(closed).toEqual([CLOSE.replaced]);
    expect(sent).toEqual([]);
  });
});

it('a leader counts no acknowledgement of records that came from an earlier epoch', () => {
  const ends: number[] = [];
  const led = {
    epoch: 3,
    acknowledge: (_broker: string, _incarnation: number, end: number) => ends.push(end),
  };
  const { hello, acknowledge } = connected(led as unknown as LedShard);
  hello(2);
  acknowledge(2, 9);
  acknowledge(3, 4);
  expect(ends).toEqual([4]);
});

it('a leader counts a copy as connected until its connection closes', () => {
  const events: string[] = [];
  const led = {
    epoch: 1,
    follow: ({ broker }: { broker: string }) => events.push(`${broker} follows`),
    detach: (broker: string) => events.push(`${broker} is gone`),
  };
  const { hello, follow, disconnect } = connected(led as unknown as LedShard);
  hello(2);
  follow();
  expect(events).toEqual(['b2 follows']);
  disconnect();
  expect(events).toEqual(['b2 follows', 'b2 is gone']);
});

describe('the connection of a follower to its leader', () => {
  const HELLO = { type: 'hello', clusterId: 'test', broker: 'b2', incarnation: 2 };
  const FOLLOW = { type: 'follow', shard: 's/0', epoch: 3, end: 9, lastEpoch: 2 };
  const ACK = { type: 'ack', shard: 's/0', epoch: 3, end: 9 };

  /** A leader of every shard at epoch 3 that gets these messages. */
  function told(...messages: object[]) {
    const connection = new ScriptedConnection(MSGPACK_SUBPROTOCOL);
    const calls: string[] = [];
    const led = (shard: string) => {
      const note =
        (name: string) =>
        (...values: unknown[]) =>
          calls.push([name, shard, ...values.filter((value) => typeof value !== 'function')].join(' '));
      const follow = ({ broker, incarnation, end, lastEpoch }) =>
        note('follow')(broker, incarnation, end, lastEpoch);
      const methods = { follow, acknowledge: note('ack'), detach: note('detach') };
      return { epoch: 3, ...methods } as unknown as LedShard;
    };
    const ended = (): void => void calls.push('ended');
    const source = new CopySource(
      { clock: AT_ONCE, clusterId: 'test', led, incarnationOf: () => 1, ended },
      connection,
    );
    for (const message of messages) connection.say(message);
    return { connection, calls, source };
  }

  it('gives each shard the positions of the copy, and detaches it from those it still follows at the end', () => {
    const others = ['s/1', 's/2'].map((shard) => ({ ...FOLLOW, shard }));
    const { calls, source } = told(HELLO, FOLLOW, ACK, ...others, { type: 'unfollow', shard: 's/1' });
    source.close(1001, '');
    expect(calls.slice(0, 2)).toEqual(['follow s/0 b2 2 9 2', 'ack s/0 b2 2 9']);
    expect(calls.slice(4)).toEqual(['detach s/1 b2', 'detach s/0 b2', 'detach s/2 b2', 'ended']);
  });

  it.each([2, 4])(
    'is refused a shard at epoch %d that is led at epoch 3, and its acks do not count',
    (epoch) => {
      const { connection, calls } = told(HELLO, { ...FOLLOW, epoch }, { ...ACK, epoch });
      expect([connection.sent, calls]).toEqual([[{ type: 'refused', shard: 's/0', epoch }], []]);
    },
  );

  it.each([
    [[FOLLOW], CLOSE.protocol],
    [[{ ...HELLO, clusterId: 'else' }, FOLLOW], CLOSE.refused],
    [[{ ...HELLO, incarnation: 0 }, FOLLOW], CLOSE.replaced],
  ])('that begins with %j is closed with %d and copies nothing', (messages, code) => {
    const { connection, calls } = told(...messages);
    expect([connection.closedWith, new Set(calls)]).toEqual([code, new Set(['ended'])]);
  });

  it('is closed with 4002 if any field of a message has another type or is negative', () => {
    for (const message of [HELLO, FOLLOW, ACK, { type: 'unfollow', shard: 's/0' }]) {
      for (const key of Object.keys(message)) {
        for (const value of [-1, 0.5, null])
          expect(told(HELLO, { ...message, [key]: value }).connection.closedWith, key).toBe(CLOSE.protocol);
      }
    }
  });

  it('is dropped once more than 256 MiB are unread', () => {
    const { connection } = told(HELLO);
    for (const beyond of [0, 1]) {
      connection.bufferedBytes = 256 * 1024 * 1024 + beyond;
      connection.say({ ...FOLLOW, epoch: 1 });
    }
    expect([connection.sent.length, connection.closedWith]).toEqual([1, 1006]);
  });
});
