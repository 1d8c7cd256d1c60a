import { expect, it } from 'vitest';
import { measureLevels } from '../../../../placement/layout/report/levels.ts';
import { assignment, broker, resource, snapshot } from '../../support/rows.ts';

it('levels count the leaders and copies of every broker, and their spreads compare live brokers only', () => {
  const cluster = snapshot({
    brokers: [
      broker('b1', { zone: 'A' }),
      broker('b2', { zone: 'B' }),
      broker('b3', { zone: 'B', lifecycle: 'down' }),
    ],
    resources: [resource('orders', 3, { replicationFactor: 2 }), resource('audit', 2)],
    assignments: [
      assignment('stream:orders/0', ['b1', 'b2']),
      assignment('stream:orders/1', ['b1', 'b2']),
      assignment('stream:orders/2', ['b2', 'b1']),
      assignment('stream:audit/0', ['b1']),
    ],
  });
  expect(measureLevels(cluster)).toEqual({
    leaders: {
      'stream:audit': { b1: 1 },
      'stream:orders': { b1: 2, b2: 1 },
    },
    leadersTotal: { b1: 3, b2: 1, b3: 0 },
    copiesTotal: { b1: 4, b2: 3, b3: 0 },
    maxLeaderSpreadPerResource: 1,
    leaderSpreadTotal: 2,
    copySpreadTotal: 1,
    maxCopySpreadPerResource: 1,
    actual: {
      maxLeaderSpreadPerResource: 1,
      leaderSpreadTotal: 2,
      copySpreadTotal: 1,
      maxCopySpreadPerResource: 1,
    },
    leftOut: [{ broker: 'b3', reason: 'down', resources: 2 }],
    minZonesPerShard: 1,
    worstPair: { brokers: ['b1', 'b2'], shared: 3, of: 3 },
    zoneLosses: [
      { zone: 'A', shards: 4, withOneCopy: 3, withoutAppends: 1, withoutCopy: 1 },
      { zone: 'B', shards: 3, withOneCopy: 3, withoutAppends: 0, withoutCopy: 0 },
    ],
  });
});

it('levels of a cluster without brokers and shards are zero', () => {
  expect(measureLevels(snapshot({}))).toMatchObject({
    maxLeaderSpreadPerResource: 0,
    leaderSpreadTotal: 0,
    copySpreadTotal: 0,
    minZonesPerShard: 0,
  });
});
