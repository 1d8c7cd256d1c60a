import { expect, it } from 'vitest';
import { ResettableTimer } from '../../../src/platform/resettable-timer.ts';
import { VirtualClock } from '../../support/fakes/virtual-clock.ts';

it('a timer that is set again runs only its last callback, at the last delay', async () => {
  const clock = new VirtualClock();
  const timer = new ResettableTimer(clock);
  const calls: unknown[] = [];
  timer.set(() => calls.push('first'), 10);
  timer.set(() => calls.push(['second', timer.isSet]), 20);
  await clock.advance(19);
  expect([calls, timer.isSet]).toEqual([[], true]);
  await clock.advance(1);
  expect(calls).toEqual([['second', false]]);
});

it('a cleared timer leaves nothing on the clock', () => {
  const clock = new VirtualClock();
  const timer = new ResettableTimer(clock);
  timer.set(() => {}, 10);
  timer.clear();
  expect([timer.isSet, clock.timers]).toEqual([false, 0]);
});
