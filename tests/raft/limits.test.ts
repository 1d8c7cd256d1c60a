import { describe, expect, test } from 'vitest';
import { checkedLimits, DEFAULT_LIMITS } from '../../raft/index.ts';

describe('limits', () => {
  test('the defaults satisfy all relations', () => expect(checkedLimits()).toEqual(DEFAULT_LIMITS));

  test('an election timeout may be given without the other limits', () => {
    expect(checkedLimits({ electionTimeoutMs: 60_000 }).snapshotRetryMs).toBe(60_000);
    const short = checkedLimits({ electionTimeoutMs: 20, heartbeatMs: 5 });
    expect(short.failoverJitterMs).toBe(19);
    expect(short.snapshotRetryMs).toBe(DEFAULT_LIMITS.snapshotRetryMs);
  });

  test.each([
    [{ electionTimeoutMs: 299 }, /electionTimeoutMs >= 3 \* heartbeatMs/],
    [{ failoverJitterMs: 1_000 }, /failoverJitterMs < electionTimeoutMs/],
    [{ snapshotRetryMs: 999 }, /snapshotRetryMs >= electionTimeoutMs/],
    [{ maxInflightBytes: 1024 * 1024 - 1 }, /maxInflightBytes >= maxAppendBytes/],
    [{ maxEntryBytes: 17 * 1024 * 1024 }, /maxInflightBytes >= maxEntryBytes/],
    [{ maxUncommittedBytes: 1_000 }, /maxUncommittedBytes >= maxEntryBytes/],
    [{ trailingEntries: 50_001 }, /trailingEntries <= snapshotEveryEntries/],
    [{ maxApplyEntries: 0 }, /maxApplyEntries is 0/],
    [{ heartbeatMs: 1.5 }, /heartbeatMs is 1.5/],
  ])('%o is refused', (given, message) => {
    expect(() => checkedLimits(given)).toThrow(message);
  });
});

test('limits that just meet their relations are accepted', () => {
  const times = {
    heartbeatMs: 100,
    electionTimeoutMs: 300,
    failoverJitterMs: 299,
    snapshotRetryMs: 300,
    snapshotIdleMs: 300,
  };
  const sizes = { maxInflightBytes: 1, maxAppendBytes: 1, maxEntryBytes: 1, maxUncommittedBytes: 1 };
  const given = { ...times, ...sizes, trailingEntries: 5, snapshotEveryEntries: 5 };
  expect(checkedLimits(given)).toMatchObject(given);
});

test('a transfer of a snapshot may be idle for at least the time between two offers', () => {
  expect(checkedLimits({ snapshotRetryMs: 40_000 }).snapshotIdleMs).toBe(40_000);
  expect(() => checkedLimits({ snapshotIdleMs: 1_999 })).toThrow('snapshotIdleMs >= snapshotRetryMs');
});
