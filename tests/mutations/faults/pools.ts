import type { Fault } from '../fault.ts';

export const POOLS: readonly Fault[] = [
  {
    what: 'a rank costs no more than an imbalance',
    file: 'placement/layout/targets.ts',
    find: '2 * count * Math',
    replace: '0 * Math',
    tests: ['tests/placement/layout/pools.test.ts'],
  },
  {
    what: 'a failover ignores ranks',
    file: 'placement/layout/cluster.ts',
    find: 'this.pool(s).best(heard)',
    replace: 'heard',
    tests: ['tests/placement/layout/pools.test.ts'],
  },
  {
    what: 'a copy that stays against a constraint takes no capacity',
    file: 'placement/layout/misplaced.ts',
    find: 'misplaced[b]!++',
    replace: 'continue',
    tests: ['tests/placement/layout/pools.test.ts'],
  },
  {
    what: 'the largest pool takes capacity first',
    file: 'placement/layout/admission.ts',
    find: 'a.open.length - b.open.length',
    replace: 'b.open.length - a.open.length',
    tests: ['tests/placement/layout/pools.test.ts'],
  },
  {
    what: 'a cordoned broker gives leaderships away',
    file: 'placement/layout/brokers.ts',
    find: 'rank[from] !== RANK.cordoned',
    replace: 'true',
    tests: ['tests/placement/pools.test.ts'],
  },
  {
    what: 'a cordon moves the floors of a balanced cluster',
    file: 'placement/layout/shares.ts',
    find: '? usual : rest',
    replace: '? rest : rest',
    tests: ['tests/placement/pools.test.ts'],
  },
  {
    what: 'copies are made while a broker rests',
    file: 'placement/layout/leaders.ts',
    find: 'if (!this.#spares) return false;',
    replace: 'return false;',
    tests: ['tests/placement/pools.test.ts'],
  },
  {
    what: 'leaderships come home by new copies',
    file: 'placement/layout/rest.ts',
    find: 'withCopies) > 0',
    replace: 'withCopies) >= 0',
    tests: ['tests/placement/pools.test.ts'],
  },
  {
    what: 'a move goes on against a new constraint',
    file: 'placement/walk/abandon.ts',
    find: 'if (broken !== null)',
    replace: 'if (false)',
    tests: ['tests/placement/pools.test.ts'],
  },
  {
    what: 'a crash in the leader zone copies what the broker led',
    file: 'placement/layout/rest.ts',
    find: 'return awaited[b] === 1 &&',
    replace: 'return false &&',
    tests: ['tests/placement/cases.test.ts'],
  },
];
