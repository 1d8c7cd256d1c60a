import { expect, it } from 'vitest';
import { DataReadTurns } from '../../../../src/client/kit/read-turns.ts';
import { Semaphore } from '../../../../src/platform/semaphore.ts';

const never = (): Promise<never> => new Promise(() => {});

it('four reads of a connection run at a time, and no more than the broker allows in all', () => {
  const ofBroker = new Semaphore(6);
  const running = [0, 1].map(() => {
    const reads = new DataReadTurns({ bufferedBytes: 0 }, ofBroker);
    let begun = 0;
    for (let n = 0; n < 10; n++) void reads.run(() => (begun++, never()));
    return begun;
  });
  expect(running).toEqual([4, 2]);
});

it('a client that takes no answers gets `overloaded` in place of further records', async () => {
  const connection = { bufferedBytes: 0 };
  const reads = new DataReadTurns(connection, new Semaphore(16));
  const read = async () => ((connection.bufferedBytes += 8 * 2 ** 20), 'records');
  const answers = await Promise.all(
    Array.from({ length: 100 }, () => reads.run(read).catch(({ code }) => code)),
  );
  expect(answers).toEqual([...Array(9).fill('records'), ...Array(91).fill('overloaded')]);
  connection.bufferedBytes = 0;
  expect(await reads.run(read)).toBe('records');
});

it('a connection may have 10,000 reads without an answer', async () => {
  const reads = new DataReadTurns({ bufferedBytes: 0 }, new Semaphore(16));
  for (let n = 0; n < 10_000; n++) void reads.run(never);
  await expect(reads.run(never)).rejects.toMatchObject({ code: 'overloaded' });
});

it('the reads that wait are dropped once their connection has closed', async () => {
  const reads = new DataReadTurns({ bufferedBytes: 0 }, new Semaphore(16));
  let begun = 0;
  const answers = Array.from({ length: 100 }, () => reads.run(async () => ++begun));
  reads.close();
  await Promise.allSettled(answers);
  expect(begun).toBe(4);
});
