import { expect, it } from 'vitest';
import { plainWords, splitByDirection } from '../../console/src/ui/wording.ts';

it.each([
  ['its leaders are uneven (objective leadersPerResource); b1 leads 2', 'its leaders are uneven; b1 leads 2'],
  [
    'shards wait: 2 only_copy_unavailable, 1 no_room',
    'shards wait: 2 whose only copy is down, 1 without room',
  ],
  ['b1 lacks the label evenkeel/worker/stream:jobs=64', 'b1 is not a worker of jobs with 64 shards'],
  ['labels evenkeel/worker/cache:kv=8', 'labels worker of cache:kv (8 shards)'],
  ['broker_down b3, policy_changed', 'broker down b3, policy changed'],
  ['b3 (live, zone b3) has a copy', 'b3 (live) has a copy'],
  ['b3 (live, zone c) has 2 my_stream shards', 'b3 (live, zone c) has 2 my_stream shards'],
])('"%s" reads "%s"', (sentence, plain) => {
  expect(plainWords(sentence)).toBe(plain);
});

it('a number or mark after text from right to left stays with that text', () => {
  expect(splitByDirection('cordoned (צריך דיסק 2!): it waits')).toEqual([
    'cordoned (',
    'צריך דיסק 2!',
    '): it waits',
  ]);
});
