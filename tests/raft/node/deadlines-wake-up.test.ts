import { expect, it } from 'vitest';
import { WakeUp } from '../../../raft/node/deadlines.ts';
import { VirtualClock } from '../../support/fakes/virtual-clock.ts';

it('a timer moves only to an earlier time, and fires once', async () => {
  const clock = new VirtualClock();
  const startMs = clock.now();
  const firedAtMs: number[] = [];
  const wakeUp = new WakeUp(clock, () => firedAtMs.push(clock.now() - startMs));
  wakeUp.arm(startMs + 50);
  wakeUp.arm(startMs + 80);
  wakeUp.arm(startMs + 20);
  await clock.advance(100);
  expect(firedAtMs).toEqual([20]);

  // A time that has passed counts as the next millisecond.
  wakeUp.arm(startMs);
  await clock.advance(10);
  expect(firedAtMs).toEqual([20, 101]);

  wakeUp.arm(startMs + 200);
  wakeUp.cancel();
  await clock.advance(200);
  expect(firedAtMs).toHaveLength(2);
});

it('a later time does not delay a timer, unless that was cancelled', async () => {
  const clock = new VirtualClock();
  const firedAtMs: number[] = [];
  const wakeUp = new WakeUp(clock, () => firedAtMs.push(clock.now()));
  for (const atMs of [1_020, 1_050]) wakeUp.arm(atMs);
  await clock.advance(100);
  wakeUp.arm(1_120);
  wakeUp.cancel();
  wakeUp.arm(1_150);
  await clock.advance(100);
  expect(firedAtMs).toEqual([1_020, 1_150]);
});
