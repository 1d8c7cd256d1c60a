import { expect, it } from 'vitest';
import { loadText } from '../../../../../src/cli/commands/placement/load-text.ts';

it('a load table of many resources on many brokers has rows for the busiest resources only', () => {
  const idle = { load: 0, bound: null, ratio: null, fairShare: null, overloaded: false, sizeBytes: 0 };
  const text = loadText({
    tolerance: null,
    measuredShards: 500,
    resources: Object.fromEntries(Array.from({ length: 500 }, (_, i) => [`stream:s${i}`, { b0: i + 1 }])),
    brokers: Array.from({ length: 1_000 }, (_, i) => ({ ...idle, broker: `b${i}` })),
    busiest: null,
    hottest: [{ shard: 'stream:s499/0', leader: 'b0', load: 500, sizeBytes: null }],
    tooHot: [],
  });
  expect(text.match(/^s\d+(?= )/gm)).toEqual(Array.from({ length: 10 }, (_, i) => `s${499 - i}`));
  expect(text).toContain('490 resources with less load are left out');
});
