import { afterEach, expect, it, vi } from 'vitest';
import type { PlacementSnapshot } from '../../../placement/index.ts';
import { Network } from '../../../placement/layout/flow/network.ts';
import { Paths } from '../../../placement/layout/flow/paths.ts';
import { layout } from '../../../placement/layout/index.ts';
import { Sets } from '../../../placement/layout/input/sets.ts';
import { Spread } from '../../../placement/layout/rules/zones.ts';
import { broker, resource } from '../support/rows.ts';
import { cluster, place, racks } from './support.ts';

afterEach(() => void vi.restoreAllMocks());

/** Every rule and every flow looks at a shard through one of these. */
function shardsVisited(rows: PlacementSnapshot): number {
  const spies = [
    vi.spyOn(Spread.prototype, 'read'),
    vi.spyOn(Sets.prototype, 'of'),
    vi.spyOn(Sets.prototype, 'beyond'),
  ];
  layout(rows);
  const visited = new Set(
    spies.flatMap(({ mock }) => mock.calls.map((args) => args.find((arg) => typeof arg === 'number'))),
  );
  vi.restoreAllMocks();
  return visited.size;
}

const SHARDS = 6_000;
const streams = Array.from({ length: SHARDS / 10 }, (_, r) => ({ name: `r${r}`, shards: 10, factor: 3 }));
const level = place(cluster(racks('ABC'.repeat(33)), streams)).end;
const created = { ...level, resources: [...level.resources, resource('new', 12, { replicationFactor: 3 })] };

it('a layout that moves nothing visits one shard of each class', () => {
  expect(shardsVisited(level)).toBeLessThanOrEqual(18);
});

it('a new stream costs no search, and a visit to few shards but its own', () => {
  const opened = vi.spyOn(Network.prototype, 'open');
  expect(layout(created).aims).toHaveLength(12);
  expect(opened).not.toHaveBeenCalled();
  expect(shardsVisited(created)).toBeLessThanOrEqual(18 + 12);
});

it.each([
  ['a join', { ...level, brokers: [...level.brokers, broker('n', { zone: 'A' })] }],
  ['a drain', { ...level, brokers: level.brokers.with(0, { ...level.brokers[0]!, drain: true }) }],
])('%s visits a few shards for each that it moves', (_, rows) => {
  const moved = layout(rows).aims.length;
  expect(moved).toBeLessThan(SHARDS / 25);
  expect(shardsVisited(rows)).toBeLessThan(6 * moved);
});

it('the join of a worker visits a few shards for each that it moves', () => {
  const service = {
    ...cluster(racks('-'.repeat(100)), []),
    resources: [resource('jobs', SHARDS, { durable: false })],
  };
  const { end } = place(service);
  const joined = { ...end, brokers: [...end.brokers, broker('n')] };
  expect(shardsVisited(joined)).toBeLessThan(2 * layout(joined).aims.length);
});

it('a join in uneven zones searches for fewer paths than it moves shards', () => {
  const wide = streams.slice(0, 30).map((stream) => ({ ...stream, shards: 50 }));
  const { end } = place(cluster(racks('ABCAB'.repeat(10)), wide));
  const searched = vi.spyOn(Paths.prototype, 'augment');
  const { aims } = layout({ ...end, brokers: [...end.brokers, broker('n', { zone: 'A' })] });
  expect(searched.mock.calls.length).toBeLessThan(aims.length);
});
