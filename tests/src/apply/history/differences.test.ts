import { expect, it } from 'vitest';
import { resourceFields, type Resource } from '../../../../placement/model/index.ts';
import { differences } from '../../../../src/apply/history/differences.ts';
import { resource } from '../../../support/rows.ts';

it.each<[Partial<Resource>, Partial<Resource>, string[]]>([
  [{ labels: { a: '1', b: '1', c: '1' } }, { labels: { a: '1', b: '2', d: '1' } }, ['labels', '', '+d -c b']],
  [{ leaderZones: ['a', 'b'] }, { leaderZones: ['b', 'a'] }, ['leaderZones', '[a b]', '[b a]']],
  [
    {},
    { constraints: { zones: ['a'], brokers: { k: 'v' } } },
    ['constraints', 'null', '{brokers={k=v} zones=[a]}'],
  ],
  [{ leaderZones: ['a'] }, { leaderZones: ['a'], protected: false, constraints: null }, []],
])('the history tells the difference between %j and %j', (before, after, parts) => {
  expect(differences(resourceFields)(resource('s', 1, before), resource('s', 1, after))).toEqual(parts);
});
