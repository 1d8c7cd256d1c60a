import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { AdminClient } from '../../../../../src/client/index.ts';
import { CliWorld } from '../../../../support/worlds/cli-world.ts';

let world: CliWorld;
beforeEach(async () => {
  world = await CliWorld.start();
});
afterEach(() => vi.restoreAllMocks());

const SPARSE = { 'cache:kv': { b1: 1 } };
const DENSE = { 'cache:kv': { b1: 1, b2: 0, b3: 0 } };

it.each([
  ['placement plan', SPARSE],
  ['placement plan -o wide', SPARSE],
  ['placement levels --by load', SPARSE],
  ['placement plan -o json', DENSE],
  ['placement levels --by load -o json', DENSE],
  ['placement levels', SPARSE],
  ['placement levels -o json', DENSE],
  ['placement levels -o json --omit-zeros', SPARSE],
  ['placement plan -o yaml --omit-zeros', SPARSE],
])('%s gets counts of zero only if it prints them', async (line, expected) => {
  const call = vi.spyOn(AdminClient.prototype, 'call');
  expect((await world.cli(line)).code).toBe(0);
  type Counts = { leaders: Record<string, object> };
  const answer = (await call.mock.results[0]!.value) as Counts & { levels?: Counts };
  expect((answer.levels ?? answer).leaders['cache:kv']).toEqual(expected['cache:kv']);
});

it.each([
  ['', DENSE],
  [' --omit-zeros', SPARSE],
])('placement replication -o json%s has the counts that were asked for', async (flag, expected) => {
  const { out } = await world.cli(`placement replication -o json${flag}`);
  const { items } = JSON.parse(out) as { items: { resource: string; leaders: object }[] };
  expect(items.find(({ resource }) => resource === 'cache:kv')?.leaders).toEqual(expected['cache:kv']);
});
