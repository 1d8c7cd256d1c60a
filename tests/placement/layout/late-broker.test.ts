import { describe, expect, it } from 'vitest';
import { layout } from '../../../placement/layout/layout.ts';
import { broker, NO_REPORTS } from '../support/rows.ts';
import { cluster, place, racks } from './support.ts';

describe('a broker that was late to confirm', () => {
  const { end: balanced } = place(cluster(racks('----'), [{ name: 's', shards: 20, factor: 2 }]));
  const late = { ...NO_REPORTS, late: new Set(['b1']) };

  it('causes no copies in a balanced cluster', () => {
    const holders = new Map(balanced.assignments.map(({ shard, replicas }) => [shard, replicas.toSorted()]));
    const changed = layout(balanced, late).aims.filter(
      ({ shard, replicas }) => replicas.toSorted().join() !== holders.get(shard).join(),
    );
    expect(changed).toEqual([]);
  });

  it('does not keep a joining broker from its copies', () => {
    const joined = { ...balanced, brokers: [...balanced.brokers, broker('b5')] };
    const gains = layout(joined, late).aims.filter(({ replicas }) => replicas.includes('b5'));
    expect(gains).toHaveLength(8);
  });
});
