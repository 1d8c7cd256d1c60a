import { expect, it } from 'vitest';
import { StorageTurns } from '../../../../../src/client/kit/storage/storage-turns.ts';
import { VirtualClock } from '../../../../support/fakes/virtual-clock.ts';

it('calls that block get 10 ms of each turn, in their order', async () => {
  const clock = new VirtualClock();
  const { run } = new StorageTurns(clock);
  const made: number[] = [];
  const results = Array.from({ length: 7 }, (_, n) => run(() => (clock.jump(4), made.push(n), n)));
  expect(made).toEqual([0, 1, 2]);
  await clock.turn();
  expect(made).toEqual([0, 1, 2, 3, 4, 5]);
  await clock.turn();
  expect(await Promise.all(results.map(async (result) => result))).toEqual([0, 1, 2, 3, 4, 5, 6]);
});

it('calls that do not block are all made at once', () => {
  const { run } = new StorageTurns(new VirtualClock());
  expect(Array.from({ length: 1_000 }, () => run(() => 'made'))).toEqual(Array(1_000).fill('made'));
});

it('a call that throws after its wait rejects, and the next one is made', async () => {
  const clock = new VirtualClock();
  const { run } = new StorageTurns(clock);
  void run(() => clock.jump(10));
  const failing = expect(run(() => expect.unreachable('the disk failed'))).rejects.toThrow('the disk failed');
  const next = run(() => 'made');
  await clock.turn();
  await failing;
  expect(await next).toBe('made');
});
