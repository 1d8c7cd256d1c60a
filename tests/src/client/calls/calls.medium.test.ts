import { AsyncLocalStorage } from 'node:async_hooks';
import { describe, expect, it, vi } from 'vitest';
import { EvenkeelError, joinCluster, stateByKey } from '../../../../src/client/index.ts';
import { failureOf, keyIn, OF_W1, OF_W2, startCallService } from '../../../support/worlds/call-service.ts';

const never = () => new Promise(() => {});

describe.each([
  ['a local call', OF_W1],
  ['a remote call', OF_W2],
])('%s', (_, key) => {
  it('gives the handler the key and its state, and the caller the answer', async () => {
    const { w1 } = await startCallService(
      (add, shard) => shard.state.use(shard.key, (value: { sum: number }) => [shard.key, (value.sum += add)]),
      stateByKey({ load: () => ({ sum: 0 }) }),
    );
    expect([await w1.call('keys', key, 2), await w1.call('keys', key, 3)]).toEqual([
      [key, 2],
      [key, 5],
    ]);
  });

  it('passes copies as JSON makes them, and none of the async context', async () => {
    const tenant = new AsyncLocalStorage<string>();
    const seen: unknown[] = [];
    const { w1 } = await startCallService((message) => {
      seen.push(message, tenant.getStore());
      return message && { at: new Date(1), none: undefined };
    });
    const message = { at: new Date(0), list: [undefined], text: '\ud800\n' };
    const answer = tenant.run('ann', () => w1.call('keys', key, message));
    message.text = 'changed later';
    expect(await answer).toStrictEqual({ at: '1970-01-01T00:00:00.001Z' });
    expect(await w1.call('keys', key, undefined)).toBeUndefined();
    const sent = { at: '1970-01-01T00:00:00.000Z', list: [null], text: '\ud800\n' };
    expect(seen).toStrictEqual([sent, undefined, undefined, undefined]);
  });

  it('refuses a message or an answer that would lose a value, and says whether the handler has run', async () => {
    const handler = vi.fn(() => ({ total: NaN }));
    const { w1 } = await startCallService(handler);
    await expect(w1.call('keys', key, { tags: new Set(['gift']) })).rejects.toMatchObject({
      code: 'invalid_argument',
      data: { reason: 'bad_value', path: '$.tags' },
    });
    expect(handler).not.toHaveBeenCalled();
    await expect(w1.call('keys', key, null, { idempotent: true })).rejects.toMatchObject({
      code: 'invalid_argument',
      message: 'the handler has run, but its answer is not a JSON value: $.total is NaN',
    });
    expect(handler).toHaveBeenCalledOnce();
  });

  it("passes a handler's error on with its code, turns unavailable into outcome_unknown, and repeats nothing", async () => {
    const errors: Record<string, unknown> = {
      own: Object.assign(new RangeError('too little'), { code: 'no_funds', data: { has: 3 } }),
      ours: new EvenkeelError('conflict', 'taken', { key: 'a' }),
      inner: new EvenkeelError('unavailable', 'away'),
      oddData: Object.assign(new Error('odd'), { code: 7, data: { big: 1n } }),
      text: 'only text',
    };
    const handler = vi.fn((name: string) => Promise.reject(errors[name]));
    const { w1 } = await startCallService(handler);
    const errorOf = (name: string) =>
      w1.call('keys', key, name, { idempotent: true }).catch((error) => error);
    expect(await errorOf('own')).toMatchObject({
      name: 'RangeError',
      message: 'too little',
      code: 'no_funds',
      data: { has: 3 },
    });
    expect(await errorOf('ours')).toBeInstanceOf(EvenkeelError);
    expect(await errorOf('inner')).toMatchObject({ code: 'outcome_unknown' });
    expect(await errorOf('oddData')).toMatchObject({ code: 7, message: 'odd' });
    expect(await errorOf('text')).toMatchObject({ message: 'only text' });
    expect(handler).toHaveBeenCalledTimes(5);
  });

  it('takes a message and an answer of up to 1 MiB, and only JSON', async () => {
    const handler = vi.fn((message) =>
      message === 'big' ? 1n : `${message}`.repeat(message.length === 1 ? 2 ** 20 : 1),
    );
    const { w1 } = await startCallService(handler);
    const largest = '"'.repeat((2 ** 20 - 2 - key.length) / 2);
    expect(await failureOf(w1.call('keys', key, `${largest}""`))).toMatchObject({ code: 'limit_exceeded' });
    expect(await failureOf(w1.call('keys', key, 1n))).toMatchObject({ code: 'invalid_argument' });
    expect(handler).not.toHaveBeenCalled();
    const answers = await Promise.all(Array.from({ length: 20 }, () => w1.call('keys', key, largest)));
    expect(answers.every((answer) => answer === largest)).toBe(true);
    await expect(w1.call('keys', key, 'x')).rejects.toThrow(/has run, but its answer has 1048578 bytes/);
    await expect(w1.call('keys', key, 'big')).rejects.toThrow(/has run, but its answer is not a JSON value/);
  });

  it('ends after timeoutMs, and says whether its handler has begun', async () => {
    const handler = vi.fn(never);
    const { w1 } = await startCallService(handler);
    const call = (options: object) => failureOf(w1.call('keys', key, null, { ordered: true, ...options }));
    const first = call({ timeoutMs: 3_000 });
    await vi.waitFor(() => expect(handler).toHaveBeenCalled(), 60_000);
    expect(await call({ maxQueued: 0 })).toEqual({ code: 'unavailable', reason: 'queue_full' });
    expect(await call({ timeoutMs: 50 })).toMatchObject({ code: 'unavailable' });
    expect(await first).toMatchObject({ code: 'outcome_unknown' });
    expect(handler).toHaveBeenCalledOnce();
  });

  it('is refused beyond 10,000 open calls to its shard, while other shards answer', async () => {
    const gate = Promise.withResolvers<void>();
    const { w1 } = await startCallService((waits) => (waits ? gate.promise : 'free'));
    const open = Array.from({ length: 10_000 }, () => w1.call('keys', key, true, { timeoutMs: 600_000 }));
    expect(await failureOf(w1.call('keys', key, false))).toEqual({
      code: 'unavailable',
      reason: 'queue_full',
    });
    expect(await w1.call('keys', key === OF_W1 ? OF_W2 : OF_W1, false, { timeoutMs: 600_000 })).toBe('free');
    gate.resolve();
    await Promise.all(open);
    expect(await w1.call('keys', key, false)).toBe('free');
  });

  it('begins in the order in which it was made, and lets the event loop turn during a rush', async () => {
    const begun: number[] = [];
    let inOneTurn = 0;
    const { w1 } = await startCallService((n) => {
      if (begun.push(n) === 1) setImmediate(() => (inOneTurn = begun.length));
    });
    const numbers = Array.from({ length: 1_000 }, (__, n) => n);
    await Promise.all(numbers.map((n) => w1.call('keys', key, n, { timeoutMs: 600_000 })));
    expect(begun).toEqual(numbers);
    expect(inOneTurn).toBeLessThanOrEqual(64);
  });
});

it('two keys that wait for each other get a time limit', async () => {
  const both = Promise.withResolvers<void>();
  let holders = 0;
  const { w1 } = await startCallService(async (other, _, worker) => {
    if (other === null) return;
    if (++holders === 2) both.resolve();
    await both.promise;
    await worker.call('keys', other, null, { ordered: true, timeoutMs: 200 });
  });
  const call = (key: string, other: string) => failureOf(w1.call('keys', key, other, { ordered: true }));
  expect(await Promise.all([call(OF_W1, OF_W2), call(OF_W2, OF_W1)])).toContainEqual({
    code: 'outcome_unknown',
  });
});

it('handlers that call each other in a circle get an error', async () => {
  const handler = vi.fn((_, { key }, worker) => worker.call('keys', key === OF_W1 ? OF_W2 : OF_W1, null));
  const { w1 } = await startCallService(handler);
  expect(await failureOf(w1.call('keys', OF_W1, null))).toEqual({
    code: 'limit_exceeded',
    reason: 'too_deep',
  });
  expect(handler).toHaveBeenCalledTimes(64);
});

it.each([
  ['no handler at all', undefined],
  ['handlers of other resources only', {}],
])('a call to an owner with %s fails with a message that says so', async (_, onCall) => {
  const { cluster, w1, start } = await startCallService(() => 'answer');
  const old = await start('old', { onCall });
  const requests = vi.fn();
  old.server.on('request', requests);
  await cluster.move('keys', 1, 'old');
  await expect(w1.call('keys', OF_W2, null)).rejects.toMatchObject({
    code: 'unknown_method',
    message: expect.stringContaining('worker old owns this key, but has no onCall for keys'),
  });
  await expect(old.call('keys', keyIn(0), null)).rejects.toThrow('this worker has no onCall for keys');
  expect(requests).not.toHaveBeenCalled();
});

it('a handler whose own call finds no handler gives outcome_unknown, since it has begun', async () => {
  const { cluster, w1, start } = await startCallService((_, __, worker) => worker.call('keys', OF_W2, null));
  await start('old', { onCall: undefined });
  await cluster.move('keys', 0, 'w1');
  await cluster.move('keys', 1, 'old');
  await expect(w1.call('keys', OF_W1, null)).rejects.toMatchObject({
    code: 'outcome_unknown',
    message: expect.stringContaining('has no onCall'),
  });
});

it('calls count as requests of their owner', async () => {
  const { w1, w2 } = await startCallService(() => {});
  await w1.call('keys', OF_W2, null);
  const count = (worker: typeof w1, name: string) =>
    worker.metrics().find((metric) => metric.name === `evenkeel_worker_${name}`)?.value;
  expect([count(w1, 'requests_forwarded_total'), count(w2, 'requests_total')]).toEqual([1, 1]);
});

it('wrong options and arguments are refused with their names', async () => {
  const options = { id: 'w', address: 'http://127.0.0.1:1', resources: { keys: { shards: 1 } } };
  const join = (more: object) => joinCluster({ ...options, ...more });
  await expect(join({ onCall() {} })).rejects.toThrow(
    /onCall must be an object with a handler for each resource/,
  );
  await expect(join({ onCall: { key() {} } })).rejects.toThrow(/onCall: key is not an option; did you mean/);
  await expect(join({ onCall: {}, address: undefined })).rejects.toThrow(/onCall needs the address/);
  const { w1 } = await startCallService(() => {});
  await expect(w1.call('keys', 7 as never, null)).rejects.toThrow('a key must be a string');
  await expect(w1.call('keys', 'a', null, { timeout: 1 } as never)).rejects.toThrow(
    /timeout is not an option/,
  );
});
