import { expect, test } from 'vitest';
import type { Clock } from '../../../../../raft/index.ts';
import type { Connection } from '../../../../../src/platform/net/net.ts';
import { AnswerMemory, textOf } from '../../../../../src/wire/rpc/limits/answer-memory.ts';
import { Permit } from '../../../../../src/wire/rpc/limits/permit.ts';
import { Outbox } from '../../../../../src/wire/rpc/limits/outbox.ts';
import { READ_WINDOW_MS } from '../../../../../src/wire/rpc/limits/read-pace.ts';
import { VirtualClock } from '../../../../support/fakes/virtual-clock.ts';

/** A client that has read `read` bytes, and a clock that the test moves. */
function world() {
  const steps = new VirtualClock();
  let nowMs = 0;
  let timers: (() => void)[] = [];
  const clock: Clock = {
    now: () => nowMs,
    wallNow: () => nowMs,
    setTimeout: (callback) => (timers.push(callback), {}),
    clearTimeout: () => undefined,
    defer: (callback) => steps.defer(callback),
  };
  const sent: string[] = [];
  let message = '';
  let buffered = 0;
  const connection: Connection = {
    subprotocol: '',
    remoteAddress: 'elsewhere:1',
    get bufferedBytes() {
      return buffered;
    },
    send(data, more) {
      message += String(data);
      buffered += data.length;
      if (more === true) return;
      sent.push(message);
      message = '';
    },
    close: () => undefined,
    terminate: () => undefined,
    onMessage: () => undefined,
    onClose: () => undefined,
  };
  const answers = new AnswerMemory(clock);
  let stuck = 0;
  const outbox = new Outbox(connection, clock, () => (stuck += 1));
  return {
    answers,
    outbox,
    sent,
    get stuck() {
      return stuck;
    },
    get buffered() {
      return buffered;
    },
    /** The system takes everything, and no timer fires. */
    async nextTurn(): Promise<void> {
      buffered = 0;
      await steps.run();
    },
    /** The client reads, and then time passes. */
    async authorization(ms: number, read: number): Promise<void> {
      buffered = Math.max(0, buffered - read);
      nowMs += ms;
      const due = timers;
      timers = [];
      for (const timer of due) timer();
      await steps.run();
    },
  };
}

const long = (fill: string) => ({
  pieces: Array.from({ length: 20 }, () => fill.repeat(100_000)),
  bytes: 2_000_000,
});

test('the outbox sends only as much as the client reads, each message whole and in order', async () => {
  const w = world();
  w.outbox.send(w.answers.keep(long('a')));
  w.outbox.send(w.answers.keep(textOf('between')));
  w.outbox.send(w.answers.keep(long('b')));
  expect(w.buffered).toBeLessThan(400_000);
  expect(w.answers.bytes).toBe(4_000_009);
  for (let i = 0; i < 100 && w.answers.bytes > 0; i += 1) {
    await w.authorization(5, 100_000);
    expect(w.buffered).toBeLessThan(400_000);
  }
  expect(w.sent.map((text) => `${text[0]}${text.length}`)).toEqual(['a2000000', '"9', 'b2000000']);
  expect(w.answers.bytes).toBe(0);
  expect(w.stuck).toBe(0);
});

test('the outbox reports a client that reads nothing in time, but not one that keeps reading', async () => {
  const w = world();
  w.outbox.send(w.answers.keep(long('a')));
  await w.authorization(READ_WINDOW_MS - 1, 0);
  expect(w.stuck).toBe(0);
  await w.authorization(0, 70_000);
  await w.authorization(READ_WINDOW_MS - 1, 0);
  expect(w.stuck).toBe(0);
  await w.authorization(1, 10_000);
  expect(w.stuck).toBe(1);
});

test('the unread bytes of a closed connection no longer count', async () => {
  const w = world();
  w.outbox.send(w.answers.keep(long('a')));
  w.outbox.send(w.answers.keep(textOf('more')));
  await w.authorization(5, 300_000);
  w.outbox.end();
  expect(w.answers.bytes).toBe(0);
  w.outbox.send(w.answers.keep(textOf('late')));
  expect(w.answers.bytes).toBe(0);
  await w.authorization(READ_WINDOW_MS, 0);
  expect(w.stuck).toBe(0);
});

test('a complete message that a closed connection did not read no longer counts', () => {
  const w = world();
  w.outbox.send(w.answers.keep(textOf('short')));
  expect([w.sent, w.answers.bytes]).toEqual([['"short"'], 7]);
  w.outbox.end();
  expect(w.answers.bytes).toBe(0);
});

test('a node whose clients leave too much unread refuses long results but returns short ones', async () => {
  const { answers } = world();
  const unread = answers.keep({ pieces: [], bytes: 512 * 1024 * 1024 - 10 });
  await expect(answers.write('x'.repeat(20_000))).rejects.toMatchObject({ code: 'overloaded' });
  const short = await answers.write('x');
  short.release();
  unread.release();
  unread.release();
  expect(answers.bytes).toBe(0);
  expect((await answers.write('x'.repeat(20_000))).bytes).toBe(20_002);
});

test('two results of the whole state are built at once, and others wait in the order of their calls', async () => {
  const { answers } = world();
  const order: number[] = [];
  const leaves = await Promise.all([new Permit().enter(answers.large), new Permit().enter(answers.large)]);
  const waiting = [1, 2, 3].map(async (n) => {
    const leave = await new Permit().enter(answers.large);
    order.push(n);
    leave();
  });
  await Promise.resolve();
  expect(order).toEqual([]);
  leaves[0]?.();
  leaves[0]?.();
  await Promise.all(waiting);
  expect(order).toEqual([1, 2, 3]);
});

test('a call that leaves twice makes room for one other, not for two', async () => {
  const { answers } = world();
  const first = await new Permit().enter(answers.large);
  await new Permit().enter(answers.large);
  let entered = 0;
  for (let calls = 0; calls < 2; calls++) void new Permit().enter(answers.large).then(() => (entered += 1));
  first();
  first();
  await new Promise((resolve) => setImmediate(resolve));
  expect(entered).toBe(1);
});

test('the waiting bytes of an outbox are all that its client has not read, in bytes and not in letters', async () => {
  const w = world();
  w.outbox.send(w.answers.keep(long('a')));
  w.outbox.send(w.answers.keep(textOf('é')));
  await w.authorization(5, 150_000);
  expect(w.outbox.waitingBytes).toBe(1_850_004);
  for (let i = 0; i < 10; i += 1) await w.authorization(5, Infinity);
  expect([w.outbox.waitingBytes, w.answers.bytes]).toEqual([0, 0]);
});

test('a message counts as unread until its last byte is read, and no longer', async () => {
  const w = world();
  for (const text of ['one', 'two']) w.outbox.send(w.answers.keep(textOf(text)));
  const unread = [];
  for (const read of [0, 4, 1, 4, 1]) {
    await w.authorization(5, read);
    unread.push(w.answers.bytes);
  }
  expect(unread).toEqual([10, 10, 5, 5, 0]);
});

test('the outbox stops at 256 KiB in the connection', () => {
  const w = world();
  w.outbox.send(w.answers.keep({ pieces: ['x'.repeat(256 * 1024 - 1), 'y', 'z'], bytes: 256 * 1024 + 1 }));
  expect(w.buffered).toBe(256 * 1024);
});

test('a client that had read everything gets its next message at once, and the full time to read it', async () => {
  const w = world();
  w.outbox.send(w.answers.keep(textOf('first')));
  await w.authorization(5, Infinity);
  await w.authorization(2 * READ_WINDOW_MS, 0);
  w.outbox.send(w.answers.keep(textOf('second')));
  expect(w.sent).toHaveLength(2);
  await w.authorization(READ_WINDOW_MS - 1, 0);
  expect(w.stuck).toBe(0);
  await w.authorization(1, 0);
  w.outbox.send(w.answers.keep(textOf('third')));
  await w.authorization(READ_WINDOW_MS, 0);
  expect(w.stuck).toBe(1);
});

test('what a client read earlier gives it no more time for a later message', async () => {
  const w = world();
  w.outbox.send(w.answers.keep(textOf('x'.repeat(100_000))));
  await w.authorization(5, Infinity);
  w.outbox.send(w.answers.keep(textOf('second')));
  await w.authorization(READ_WINDOW_MS, 0);
  expect(w.stuck).toBe(1);
});

test('the last piece of a message ends it, with nothing more after it', () => {
  const w = world();
  w.outbox.send(w.answers.keep({ pieces: ['x'.repeat(300_000)], bytes: 300_000 }));
  expect(w.sent).toHaveLength(1);
});

test('a response does not wait for earlier ones that the connection has only gathered', () => {
  const w = world();
  for (const text of ['one', 'two', 'three']) w.outbox.send(w.answers.keep(textOf(text)));
  expect(w.sent).toEqual(['"one"', '"two"', '"three"']);
});

test('a long message continues in the next turn, without a timer, if the system has taken its start', async () => {
  const w = world();
  w.outbox.send(w.answers.keep({ pieces: ['x'.repeat(300_000), 'y'], bytes: 300_001 }));
  expect(w.sent).toEqual([]);
  await w.nextTurn();
  expect(w.sent).toHaveLength(1);
});
