import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import {
  LATE_TURN_MS,
  LONGEST_REST_MS,
  onePerTurn,
} from '../../../../../src/platform/net/limits/one-per-turn.ts';
import { VirtualClock } from '../../../../support/fakes/virtual-clock.ts';

test('the clock runs one deferred callback per turn, in order', async () => {
  const clock = new VirtualClock();
  const shared = onePerTurn(clock);
  const ran: string[] = [];
  for (const name of ['a', 'b', 'c']) {
    shared.defer(() => {
      ran.push(name);
      if (name === 'a') shared.defer(() => ran.push('a again'));
    });
  }
  for (const upTo of [['a'], ['a', 'b'], ['a', 'b', 'c'], ['a', 'b', 'c', 'a again']]) {
    await clock.turn();
    expect(ran).toEqual(upTo);
  }
  expect(clock.isIdle).toBe(true);
  shared.defer(() => ran.push('later'));
  await clock.turn();
  expect(ran.at(-1)).toBe('later');
});

test('a callback that throws does not stop the later ones', async () => {
  const clock = new VirtualClock();
  const shared = onePerTurn(clock);
  let ran = false;
  shared.defer(() => {
    throw new Error('a fault');
  });
  shared.defer(() => (ran = true));
  await expect(clock.turn()).rejects.toThrow('a fault');
  await clock.turn();
  expect(ran).toBe(true);
});

test('finished callbacks are released, even if others always wait', async () => {
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc') as () => void;
  const clock = new VirtualClock();
  const shared = onePerTurn(clock);
  const made: WeakRef<() => void>[] = [];
  const work = (): void => {
    const callback = (): void => work();
    made.push(new WeakRef(callback));
    shared.defer(callback);
  };
  work();
  work();
  for (let turn = 0; turn < 5_000; turn++) await clock.turn();
  await new Promise((resolve) => setImmediate(resolve));
  collect();
  expect(made.length).toBeGreaterThan(5_000);
  expect(made.filter((callback) => callback.deref() !== undefined).length).toBeLessThan(10);
});

test.each([
  { turnMs: LATE_TURN_MS - 1, restMs: 0 },
  { turnMs: 200, restMs: 200 },
  { turnMs: 60_000, restMs: LONGEST_REST_MS },
])('after a turn of $turnMs ms, deferred work rests for $restMs ms', async ({ turnMs, restMs }) => {
  const clock = new VirtualClock({ startMs: 0 });
  const shared = onePerTurn(clock);
  const ranAtMs: number[] = [];
  shared.defer(() => clock.jump(turnMs));
  for (let n = 0; n < 2; n++) shared.defer(() => ranAtMs.push(clock.now()));
  await clock.settle();
  await clock.advance(LONGEST_REST_MS);
  expect(ranAtMs).toEqual([turnMs + restMs, turnMs + restMs]);
});
