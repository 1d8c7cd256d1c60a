import { expect, it } from 'vitest';
import { withSentences, wordingFor } from '../../../src/views/index.ts';

it.each([
  [['given', 'a', 'b'], 'a, b'],
  [
    ['fields', 'weight', '1', '2', 'zone', 'null', 'east', 'cap', '', 'null'],
    'weight 1 -> 2, zone none -> east, cap none',
  ],
  [['fields', 'labels', 'long'], 'labels long -> …'],
  [['silent', '120000'], 'it was silent for 2 m'],
  [['lasts', '130000'], 'for 2 m 10 s'],
  [['move', 'leader', 'b1', 'b2', ''], 'leader b1 -> b2'],
  [['move', 'follower', '', 'b2', 'b1'], 'new copy on b2, b1 drops its copy'],
  [['move', 'follower', '', '', 'b1'], 'b1 drops its copy'],
  [['copyingMove', 'leader', 'b1', 'b2', ''], 'leader b1 -> b2, with a new copy'],
  [['planned', 'drain', '4', 'b1 drains'], 'drain, layout 4: b1 drains'],
  [['reported', 'b2', 'b1'], 'the copy on b2, as b1 reports'],
  [['layoutSize', '4', '5', '6'], 'layout 4: leader moves 5, copies 6'],
  [['importSize', '1', '2', '3'], 'brokers 1, resources 2, shards 3'],
  [['member', 'n1', '3'], 'node n1, in term 3'],
  [['ofALaterVersion', 'x'], 'ofALaterVersion x'],
])('the phrase %j of the history reads "%s"', (phrase, text) => {
  expect(withSentences({ detail: phrase, because: [] })).toEqual({ detail: text, because: null });
  expect(withSentences({ detail: [], because: phrase })).toEqual({ detail: '', because: text });
});

it("a deleted stream's move keeps its words in a cluster that now has only services", () => {
  const service = { constraints: { brokers: { 'evenkeel/worker/stream:carts': '4' } } };
  const word = wordingFor({ brokers: new Map(), resources: new Map([['stream:carts', service]]) });
  const detailOf = (resource) =>
    word({ resource, detail: ['move', 'leader', 'a', 'b', 'a'], because: [] }).detail;
  expect(['stream:carts', 'stream:gone'].map(detailOf)).toEqual([
    'owner a -> b',
    'leader a -> b, a drops its copy',
  ]);
});
