import { expect, it } from 'vitest';
import { loadText } from '../../../../../src/cli/commands/placement/load-text.ts';

it('a load table of many resources on many brokers has rows for the busiest resources only', () => {
  const idle = { load: 0, bound: null, ratio: null, fairShare: null, overloaded: false, sizeBytes: 0 };
  const text = loadText({
    tolerance: null,
    measuredShards: 500,
    resources: Object.fromEntries(Array.from({ length: 500 }, (_, i) => [`stream:s${i}`, { b0: i + 1 }])),
    brokers: Array.from({ length: 1_000 }, (_, i) => ({ ...idle, broker: `b${i}`, ratio: i })),
    busiest: null,
    hottest: [{ shard: 'stream:s499/0', leader: 'b0', load: 500, sizeBytes: null }],
    tooHot: [],
  });
  expect(text.match(/^s\d+(?= )/gm)).toEqual(Array.from({ length: 20 }, (_, i) => `s${499 - i}`));
  expect(text).toContain('480 more resources are left out');
  expect(text.match(/^b\d+(?= )/gm)?.slice(0, 2)).toEqual(['b999', 'b998']);
  expect(text).toContain('980 more brokers are left out');
});
