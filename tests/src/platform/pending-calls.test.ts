import { expect, it } from 'vitest';
import { PendingCalls } from '../../../src/platform/pending-calls.ts';
import { VirtualClock } from '../../support/fakes/virtual-clock.ts';

function rig() {
  const [clock, calls] = [new VirtualClock(), new PendingCalls<string>()];
  const limit = { clock, ms: 100, expired: () => new Error('late') };
  const start = (name: string, send = (): void => {}): Promise<string> =>
    calls.start(name, send, limit).catch((error: Error) => error.message);
  return { clock, calls, start };
}

it('pending calls end by their id, or all together, and leave no timer', async () => {
  const { clock, calls, start } = rig();
  const outcomes = Promise.all(['a', 'b', 'c'].map((name) => start(name)));
  calls.resolve(2, 'answer');
  calls.reject(1, new Error('refused'));
  calls.rejectAll((name) => new Error(`lost ${name}`));
  expect([await outcomes, calls.size, clock.timers]).toEqual([['refused', 'answer', 'lost c'], 0, 0]);
});

it('a pending call rejects at its time limit, and takes no answer afterwards', async () => {
  const { clock, calls, start } = rig();
  const outcome = start('a');
  await clock.advance(100);
  expect([await outcome, calls.resolve(1, 'answer')]).toEqual(['late', false]);
});

it('a call that cannot be sent rejects with the cause, and does not wait', async () => {
  const { clock, calls, start } = rig();
  const outcome = start('a', () => {
    throw new Error('closed');
  });
  expect([await outcome, calls.size, clock.timers]).toEqual(['closed', 0, 0]);
});
