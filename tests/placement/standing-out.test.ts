import { describe, expect, it } from 'vitest';
import { judgeFollowers } from '../../placement/model/index.ts';
import { findOutliers } from '../../placement/service/index.ts';
import { RecentTime } from '../../src/control/reports/recent-time.ts';
import { TypicalTime } from '../../src/protocol/index.ts';
import { broker } from './support/rows.ts';

describe('a slow follower', () => {
  /** The first leader is b1, the second b2, and so on. */
  const judged = (leaders: Record<string, number>[], count = 20) =>
    judgeFollowers(
      new Map(
        leaders.map((waits, n) => [
          `b${n + 1}`,
          Object.entries(waits).map(([follower, typicalMs]) => ({ follower, typicalMs, count })),
        ]),
      ),
    );
  const named = (...leaders: Record<string, number>[]) =>
    judged(leaders).filter(({ usualMs }) => usualMs !== undefined);

  it('is named with the wait for the others', () => {
    expect(named({ b2: 19, b3: 713 }, { b1: 21, b3: 700 }, { b1: 20, b2: 18 })).toEqual([
      { broker: 'b3', waitMs: 700, usualMs: 21 },
    ]);
  });

  it.each([
    ['among two brokers', [{ b2: 700 }, { b1: 5 }], ['b2']],
    [
      'alone, though it also waits for its own follower',
      [{ b2: 5 }, { b3: 310 }, { b1: 310 }, { b5: 5 }, { b4: 5 }],
      ['b3'],
    ],
    [
      'beside another slow one',
      [
        { b2: 700, b3: 700 },
        { b1: 5, b3: 700 },
        { b1: 5, b2: 700 },
      ],
      ['b2', 'b3'],
    ],
  ])('is named %s', (_, leaders, ids) => {
    expect(named(...leaders).map((wait) => wait.broker)).toEqual(ids);
  });

  it.each([
    [
      'all are slow',
      [
        { b2: 900, b3: 400 },
        { b1: 700, b3: 300 },
      ],
    ],
    ['the wait is short', [{ b2: 1, b3: 90 }]],
    [
      'one leader waits for all its followers',
      [
        { b2: 300, b3: 320 },
        { b5: 2, b6: 3 },
      ],
    ],
    [
      'only one of its three leaders waits',
      [
        { b4: 500, b2: 2 },
        { b4: 2, b3: 2 },
        { b4: 2, b1: 2 },
      ],
    ],
    ['there is no other follower', [{ b2: 700 }]],
  ])('is nobody if %s', (_, leaders) => {
    expect(named(...leaders)).toEqual([]);
  });

  it('is judged by five appends of all its leaders together', () => {
    const leaders = Array.from({ length: 5 }, () => ({ quick: 5, slow: 700 }));
    expect(judged(leaders.slice(1), 1)).toEqual([]);
    expect(judged(leaders, 1)).toEqual([
      { broker: 'quick', waitMs: 5 },
      { broker: 'slow', waitMs: 700, usualMs: 5 },
    ]);
  });
});

describe('an outlier among workers', () => {
  type Figures = [typicalMs: number, failed: number, requests?: number, service?: string];
  const outliers = (...workers: Figures[]) => {
    const rows = workers.map(([, , , service = 'carts'], n) =>
      broker(`w${n + 1}`, { labels: { [`evenkeel/worker/stream:${service}`]: '8' } }),
    );
    const traffic = workers.map(([typicalMs, failed, requests = 100], n) => ({
      ...{ broker: `w${n + 1}`, requests, failed, isUnreachable: false },
      time: { typicalMs, count: requests },
    }));
    return findOutliers(new Map(rows.map((row) => [row.id, row])), traffic);
  };

  it('is slow, or fails', () => {
    expect(outliers([3, 0], [2_000, 0], [4, 50])).toEqual([
      { broker: 'w2', time: { typicalMs: 2_000, usualMs: 3 } },
      { broker: 'w3', failures: { requests: 100, failed: 50, usualShare: 0 } },
    ]);
  });

  it.each<[string, Figures[]]>([
    [
      'all are slow, and all fail',
      [
        [2_000, 40],
        [900, 55],
        [1_500, 30],
      ],
    ],
    [
      'the slow one serves something else',
      [
        [3, 0],
        [3, 0],
        [2_000, 50, 100, 'reports'],
      ],
    ],
    [
      'it has had few requests',
      [
        [3, 0],
        [2_000, 4, 4],
      ],
    ],
    [
      'its peers have had few',
      [
        [3, 0, 4],
        [2_000, 50],
      ],
    ],
    [
      'little fails',
      [
        [3, 0],
        [3, 15],
      ],
    ],
  ])('is nobody if %s', (_, workers) => {
    expect(outliers(...workers)).toEqual([]);
  });
});

it('a long poll hardly moves the typical time', () => {
  const time = new TypicalTime();
  time.add(5, 19);
  time.add(30_000);
  expect(time.read()).toEqual({ count: 20, typicalMs: 12 });
});

it('the typical time stays short if every fifth request is a long poll', () => {
  const time = new TypicalTime();
  time.add(1, 80);
  time.add(30_000, 20);
  expect(time.read().typicalMs).toBeLessThan(100);
});

it('the typical time is long if every second wait is', () => {
  const time = new TypicalTime();
  time.add(1, 50);
  time.add(2_000, 50);
  expect(time.read()).toEqual({ count: 100, typicalMs: 139 });
});

it('a few slow waits replace many quick ones within half a minute', () => {
  const recent = new RecentTime();
  recent.add({ count: 100_000, typicalMs: 2 }, 0);
  recent.add({ count: 10, typicalMs: 700 }, 25_000);
  expect(recent.read(29_999)).toEqual({ count: 100_010, typicalMs: 2 });
  expect(recent.read(30_000)).toEqual({ count: 10, typicalMs: 700 });
  expect(recent.read(50_000)).toBeNull();
});
