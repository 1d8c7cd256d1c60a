import { expect, it } from 'vitest';
import { find } from '../../console/src/search/find.ts';
import { brokerItem, fileOf, JOBS } from './cluster.ts';

const BROKERS = [brokerItem('ab1'), brokerItem('b1', { zone: 'west' })];
const { resources } = fileOf({ resources: [{ name: 'shop/orders', shards: 12 }, JOBS] });

function found(text: string): string[] {
  const all = find(text, BROKERS, resources);
  return [
    ...all.brokers.map(({ id }) => id),
    ...all.resources.map(({ name }) => name),
    ...all.shards,
    ...all.keys.map(({ resource, key }) => `${key} in ${resource}`),
  ];
}

it.each([
  ['  ', []],
  ['b1', ['b1', 'ab1']],
  ['WEST', ['b1']],
  ['ord', ['shop/orders']],
  [' shop/orders/11 ', ['stream:shop/orders/11']],
  ['cache:jobs/3', ['cache:jobs/3']],
  ['Jobs/3', ['cache:jobs/3']],
  ['jobs user 42', ['user 42 in cache:jobs']],
  ['shop/orders/user-42', ['user-42 in stream:shop/orders']],
  ['jobs/tenant/7', ['tenant/7 in cache:jobs']],
  ['jobs a/b', ['a/b in cache:jobs']],
  ['shop/or', ['shop/orders']],
  ...['user-42', 'jobs/99', 'b9', 'down', 'stream'].map((text) => [text, []]),
])('"%s" finds %j', (text, expected) => {
  expect(found(text).sort()).toEqual(expected.toSorted());
});

it('the broker with exactly that id comes first', () => {
  expect(found('b1')[0]).toBe('b1');
});
