import { expect, test } from 'vitest';
import { checkedLimits } from '../../../raft/index.ts';
import { ReadBarriers } from '../../../raft/node/read-barriers.ts';
import { CountedDeadlines, LOOKS } from '../support/counted-deadline.ts';

test('a read waits until its index is applied, unless it asks for the index only', async () => {
  const barriers = new ReadBarriers(checkedLimits());
  const ended: string[] = [];
  const note = (name: string) => (index: number) => void ended.push(`${name} ${index}`);
  const read = barriers.add(1_000).then(note('read'));
  const round = barriers.add(1_000, false).then(note('round'));
  const key = barriers.ask();
  if (key === null) throw new Error('nothing is asked');
  barriers.attemptEnded({ key, index: 9 });
  await round;
  barriers.applied(8);
  expect(ended).toEqual(['round 9']);
  expect(barriers.size).toBe(1);
  barriers.applied(9);
  await read;
  expect(ended).toEqual(['round 9', 'read 9']);
  expect(barriers.size).toBe(0);
});

test('a read that asks for the index only repeats failed attempts until its deadline', async () => {
  const barriers = new ReadBarriers(checkedLimits());
  const round = barriers.add(1_000, false);
  const key = barriers.ask();
  barriers.attemptEnded({ key: key ?? 0, index: null });
  expect(barriers.retry()).toBe(true);
  expect(barriers.ask()).not.toBeNull();
  barriers.expire(1_000);
  await expect(round).rejects.toMatchObject({ code: 'deadlineExceeded' });
  expect(barriers.size).toBe(0);
});

test('each kind of read has its own limit', () => {
  const barriers = new ReadBarriers(checkedLimits({ maxPendingReads: 2 }));
  const add = (waitsForApply: boolean) => void barriers.add(1_000, waitsForApply).catch(() => undefined);
  for (let time = 0; time < 2; time++) add(true);
  expect(barriers.refusal('a')).toMatchObject({ code: 'overloaded', leaderId: 'a' });
  expect(barriers.refusal('a', false)).toBeNull();
  for (let time = 0; time < 2; time++) add(false);
  expect(barriers.refusal('a', false)).toMatchObject({ code: 'overloaded' });
  expect(barriers.size).toBe(4);
  barriers.failAll();
  expect(barriers.size).toBe(0);
  expect(barriers.refusal('a', false)).toBeNull();
});

test('at the limit of open attempts, later reads wait until one ends', async () => {
  const barriers = new ReadBarriers(checkedLimits({ maxReadAttempts: 2 }));
  const reads = [1, 2, 3].map((time) => {
    const read = barriers.add(1_000);
    return { read, key: time < 3 ? barriers.ask() : null };
  });
  expect(reads.map(({ key }) => key)).toEqual([1, 2, null]);
  expect(barriers.ask()).toBeNull();
  barriers.attemptEnded({ key: 1, index: 5 });
  const key = barriers.ask();
  expect(key).toBe(3);
  barriers.attemptEnded({ key: 2, index: 5 });
  barriers.attemptEnded({ key: 3, index: 6 });
  barriers.applied(6);
  expect(await Promise.all(reads.map(({ read }) => read))).toEqual([5, 5, 6]);
});

test('an attempt whose reads have expired stays open until the core has ended it', () => {
  const barriers = new ReadBarriers(checkedLimits({ maxReadAttempts: 1 }));
  const add = (deadlineMs: number) => void barriers.add(deadlineMs).catch(() => undefined);
  add(10);
  expect(barriers.ask()).toBe(1);
  barriers.expire(10);
  add(20);
  expect(barriers.ask()).toBeNull();
  barriers.attemptEnded({ key: 1, index: null });
  expect(barriers.ask()).toBe(2);
});

test.each(['fresh', 'asked', 'confirmed'])('expiring 10 of 10,000 %s reads looks at few', (where) => {
  const counted = new CountedDeadlines();
  const barriers = new ReadBarriers(checkedLimits());
  let expired = 0;
  for (let at = 0; at < 10_000; at++) {
    barriers.add(counted.at(at < 10 ? 1 : 1_000 + at)).catch(() => (expired += 1));
    const key = where === 'fresh' || at % 10 > 0 ? null : barriers.ask();
    if (key !== null && where === 'confirmed') barriers.attemptEnded({ key, index: 1 + at });
  }
  expect(counted.during(() => barriers.expire(1))).toBeLessThan(10 * LOOKS);
  expect(barriers.size).toBe(9_990);
  expect(barriers.nextDeadlineMs.valueOf()).toBe(1_010);
  expect(counted.during(() => barriers.expire(1_009))).toBeLessThan(5);
});

test('a failed read is asked for again only after a retry, once, and not if it has expired meanwhile', () => {
  const barriers = new ReadBarriers(checkedLimits());
  barriers.add(10).catch(() => undefined);
  barriers.attemptEnded({ key: barriers.ask() ?? 0, index: null });
  expect([barriers.ask(), barriers.retry(), barriers.retry(), barriers.ask()]).toEqual([
    null,
    true,
    false,
    2,
  ]);
  barriers.attemptEnded({ key: 2, index: null });
  barriers.expire(10);
  expect([barriers.retry(), barriers.ask()]).toEqual([false, null]);
});

test('a read that expires while it waits for its index does not take the others with it, and each ends once', async () => {
  const barriers = new ReadBarriers(checkedLimits());
  const reads = Promise.allSettled([barriers.add(10), barriers.add(20)]);
  barriers.attemptEnded({ key: barriers.ask() ?? 0, index: 5 });
  barriers.expire(10);
  for (const index of [5, 6]) barriers.applied(index);
  expect([barriers.size, barriers.nextDeadlineMs]).toEqual([0, Infinity]);
  expect(await reads).toMatchObject([{ reason: { code: 'deadlineExceeded' } }, { value: 5 }]);
});
