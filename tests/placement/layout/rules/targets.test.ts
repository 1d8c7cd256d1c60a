import { describe, expect, it } from 'vitest';
import type { PlacementSnapshot } from '../../../../placement/index.ts';
import { BrokerTable } from '../../../../placement/layout/input/brokers.ts';
import { LayoutInput } from '../../../../placement/layout/input/input.ts';
import { computeTargets } from '../../../../placement/layout/rules/targets.ts';
import { zoneRule } from '../../../../placement/layout/rules/zones.ts';
import { cluster, place, racks, type BrokerSpec } from '../support.ts';

/** By resource and broker: floor and ceiling of copies. */
function bounds(start: PlacementSnapshot) {
  const { shares } = computeTargets(new LayoutInput(place(start).end)).copies;
  return shares.map(({ floor, ceiling }) => start.brokers.map((_, b) => [floor[b], ceiling[b]]));
}

function shares(
  brokers: readonly BrokerSpec[],
  shards: number,
  factor: number,
  policy: 'broker' | 'zone' | 'majority',
) {
  const start = cluster(brokers, [{ name: 't', shards, factor }], { zonePolicy: policy });
  return bounds(start)[0];
}

describe("a broker's target for copies", () => {
  it('follows weight', () => {
    const brokers = [{ id: 'a', weight: 2 }, { id: 'b' }, { id: 'c' }, { id: 'd' }];
    expect(shares(brokers, 10, 2, 'broker')).toEqual([
      [8, 8],
      [4, 4],
      [4, 4],
      [4, 4],
    ]);
  });

  it('is at most one copy of each shard, and the other brokers share the rest', () => {
    const brokers = [
      { id: 'a', weight: 100 },
      { id: 'b', weight: 3 },
      { id: 'c', weight: 2 },
      { id: 'd', weight: 1 },
    ];
    expect(shares(brokers, 12, 2, 'broker')).toEqual([
      [12, 12],
      [6, 6],
      [4, 4],
      [2, 2],
    ]);
  });

  it('is rounded down and up if it is not a whole number', () => {
    expect(shares(racks('-----'), 61, 3, 'broker')).toEqual(Array.from({ length: 5 }, () => [36, 37]));
  });

  it('is the cap of a capped broker', () => {
    const brokers = [{ id: 'a', cap: 5 }, { id: 'b' }, { id: 'c' }, { id: 'd' }];
    expect(shares(brokers, 20, 2, 'broker')).toEqual([
      [5, 5],
      [11, 12],
      [11, 12],
      [11, 12],
    ]);
  });

  it('keeps a zone within its limit and divides the rest by weight', () => {
    expect(shares(racks('ABCDA'), 60, 3, 'zone')).toEqual([
      [30, 30],
      [40, 40],
      [40, 40],
      [40, 40],
      [30, 30],
    ]);
  });

  it('keeps a zone above its minimum if there are fewer zones than copies', () => {
    expect(shares(racks('AAAAAAB'), 7, 2, 'zone')).toEqual([
      ...Array.from({ length: 6 }, () => [1, 2]),
      [7, 7],
    ]);
  });

  it('does not depend on where the copies of a capped broker are', () => {
    const start = cluster(
      [{ id: 'a', cap: 4 }, { id: 'b' }, { id: 'c' }],
      [
        { name: 't', shards: 6, factor: 2 },
        { name: 'u', shards: 6, factor: 2 },
      ],
    );
    expect(bounds(start)).toEqual([
      [
        [2, 2],
        [5, 5],
        [5, 5],
      ],
      [
        [2, 2],
        [5, 5],
        [5, 5],
      ],
    ]);
  });
});

describe('the most copies of a shard in one zone', () => {
  const zoneLayout = (letters: string): BrokerTable => new BrokerTable(cluster(racks(letters), []).brokers);
  it.each([
    ['broker', 'AABBC', 3, 2, 2],
    ['broker', 'AAAAA', 3, 3, 3],
    ['broker', 'AAAAA', 1, 1, 1],
    ['zone', 'AABBC', 3, 1, 1],
    ['zone', 'AAABB', 3, 2, 2],
    ['zone', 'AAAAB', 5, 4, 4],
    ['majority', 'AABBC', 3, 1, 1],
    ['majority', 'AABBCC', 5, 2, 2],
    ['majority', 'AAAAB', 3, 1, 2],
    ['majority', 'AAAABBB', 7, 3, 4],
  ] as const)('`%s` in racks %s with %i copies', (policy, letters, factor, wanted, most) => {
    const rule = zoneRule(zoneLayout(letters), policy, factor);
    expect([rule.wanted, rule.most]).toEqual([wanted, most]);
  });
});
