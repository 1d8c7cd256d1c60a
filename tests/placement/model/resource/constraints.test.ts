import { expect, it } from 'vitest';
import { brokenConstraint, mayHold, type Constraints } from '../../../../placement/model/index.ts';

it.each<[Constraints, string | null]>([
  [{ brokers: { disk: 'ssd' }, notBrokers: { rack: '2' }, zones: ['b', 'a'], notZones: ['c'] }, null],
  [{ brokers: { disk: 'ssd', tier: '1', rack: '2' } }, 'lacks the label rack=2'],
  [{ notBrokers: { rack: '1', disk: 'ssd', cpu: 'arm' } }, 'has the label disk=ssd'],
  [{ zones: ['b', 'c'] }, 'is not in zone b or c'],
  [{ notZones: ['b', 'a'] }, 'is in zone a'],
])('under the constraints %j, what bars a broker is: %s', (constraints, broken) => {
  expect(brokenConstraint({ zone: 'a', labels: { disk: 'ssd', rack: '1' } }, { constraints })).toBe(broken);
});

it('a broker without zone and labels meets only constraints that exclude', () => {
  const given = [{ zones: ['a'] }, { brokers: { a: '' } }, { notZones: ['a'] }, { notBrokers: { a: '' } }];
  expect(given.map((constraints) => mayHold({ zone: null }, { constraints }))).toEqual([
    false,
    false,
    true,
    true,
  ]);
});
