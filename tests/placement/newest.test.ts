import { expect, test } from 'vitest';
import { chooseNewest, isAhead } from '../../placement/model/index.ts';

test.each([
  [{ lastEpoch: 4, end: 3 }, { lastEpoch: 4, end: 2 }, true],
  [{ lastEpoch: 4, end: 2 }, { lastEpoch: 4, end: 2 }, false],
  [{ lastEpoch: 4, end: 1 }, { lastEpoch: 4, end: 2 }, false],
  [{ lastEpoch: 5, end: 1 }, { lastEpoch: 4, end: 9 }, true],
  [{ lastEpoch: 4, end: 9 }, { lastEpoch: 5, end: 1 }, false],
  [{ lastEpoch: 1, end: 1 }, { lastEpoch: 0, end: 0 }, true],
])('a log that ends at %j is ahead of one that ends at %j: %j', (a, b, ahead) => {
  expect(isAhead(a, b)).toBe(ahead);
});

test('the newest copy leads, the last leader among equals, and no other is in sync', () => {
  const copies = [
    { broker: 'longest', lastEpoch: 4, end: 9 },
    { broker: 'a', lastEpoch: 5, end: 2 },
    { broker: 'led', lastEpoch: 5, end: 2 },
    { broker: 'shorter', lastEpoch: 5, end: 1 },
  ];
  expect(chooseNewest(copies, { count: 3, leader: 'led' })).toEqual({
    best: copies[2],
    replicas: ['led', 'a', 'shorter'],
    inSync: ['led'],
  });
  expect(chooseNewest([], { count: 3, leader: 'led' })).toBeNull();
});
