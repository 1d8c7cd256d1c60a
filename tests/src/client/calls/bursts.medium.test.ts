import { Agent } from 'node:http';
import { connect, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it, vi } from 'vitest';
import { failureOf, OF_W1, OF_W2, startCallService } from '../../../support/worlds/call-service.ts';

const PATIENT = { timeoutMs: 600_000 };
const times = <T>(length: number, make: (n: number) => Promise<T>) =>
  Promise.all(Array.from({ length }, (_, n) => make(n)));

it.each([0, 20])(
  'calls wait while their caller reads no answers, and then all succeed (handlers of %i ms)',
  async (ms) => {
    const page = 'x'.repeat(400_000);
    let begun = 0;
    const { w1 } = await startCallService(
      (isLarge) => isLarge && (begun++, ms === 0 ? page : sleep(ms, page)),
    );
    let socket!: Socket;
    const agent = Object.assign(new Agent(), { createConnection: (to: never) => (socket = connect(to)) });
    await times(300, () => w1.call('keys', OF_W2, false, { ...PATIENT, agent }));
    socket.pause();
    const burst = times(400, () => w1.call('keys', OF_W2, true, PATIENT).then((answer) => answer === page));
    await vi.waitFor(() => expect(begun).toBeGreaterThan(0), 60_000);
    await sleep(1_000);
    expect(begun).toBeLessThan(200);
    socket.resume();
    expect(await burst).not.toContain(false);
  },
);

it('a burst of handlers that call back and forth is not held behind itself', async () => {
  const { w1 } = await startCallService((left: number, { key }, worker) =>
    left === 0 ? 'end' : worker.call('keys', key === OF_W1 ? OF_W2 : OF_W1, left - 1, PATIENT),
  );
  expect(new Set(await times(1_000, () => w1.call('keys', OF_W2, 4, PATIENT)))).toEqual(new Set(['end']));
});

it.each([OF_W1, OF_W2])('handlers of %s that all wait for the last call of a burst get it', async (key) => {
  const last = Promise.withResolvers<void>();
  const { w1 } = await startCallService((n) => (n === 1_999 ? last.resolve() : last.promise));
  await times(2_000, (n) => w1.call('keys', key, n, PATIENT));
});

it('a fan-out sends its calls over many turns of the event loop', async () => {
  const { w1 } = await startCallService(() => {});
  const sent = () => w1.metrics().find(({ name }) => name.endsWith('requests_forwarded_total'))?.value;
  const burst = times(2_000, () => w1.call('keys', OF_W2, null, PATIENT));
  await new Promise((resolve) => setImmediate(resolve));
  expect(sent()).toBeLessThanOrEqual(512);
  await burst;
});

it('a call whose time ends behind a fan-out has not begun', async () => {
  const handler = vi.fn();
  const { w1 } = await startCallService(handler);
  const burst = times(1_000, () => w1.call('keys', OF_W2, null, PATIENT));
  const late = failureOf(w1.call('keys', OF_W2, 'late', { timeoutMs: 1 }));
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 5);
  expect(await late).toEqual({ code: 'unavailable', reason: 'late' });
  await burst;
  expect(handler).toHaveBeenCalledTimes(1_000);
});
