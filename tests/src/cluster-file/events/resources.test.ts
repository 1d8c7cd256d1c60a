import { expect, it } from 'vitest';
import { simulate, type Phase } from '../../../../placement/index.ts';
import { checkEventLimits, parseClusterFile, parseEvents } from '../../../../src/cluster-file/index.ts';
import { MAX_SHARDS } from '../../../../src/command/index.ts';

const FILE = parseClusterFile(
  JSON.stringify({
    version: 1,
    brokers: ['a', 'b', 'c'].map((zone) => ({ id: zone, zone, labels: { disk: 'hdd' } })),
    resources: [
      { name: 's', shards: 2, labels: { team: 'x' } },
      { name: 't', shards: 1, labels: { team: 'x' } },
      { name: 'u', shards: 1, protected: true },
    ],
  }),
);
const SSD = { constraints: { brokers: { disk: 'ssd' } } };

function last(...given: object[]): Phase {
  const events = parseEvents(JSON.stringify(given), 'e.json');
  checkEventLimits(FILE, events, 'e.json');
  return simulate(FILE, { events, maxPasses: 500 }).phases.at(-1)!;
}
const copies = ({ cluster }: Phase): string =>
  cluster.assignments.map(({ shard, replicas }) => `${shard.slice(7)}:${replicas.length}`).join(' ');

it('a selector alters its resources for one layout, by the labels that they have by then', () => {
  const phase = last(
    { setResource: { name: 't', labels: { env: 'test' } } },
    { setResources: { selector: 'team=x', replicationFactor: 3 } },
  );
  expect([copies(phase), phase.layouts.length]).toEqual(['s/0:3 s/1:3 t/0:3 u/0:1', 1]);
  const unlabel = { setResource: { name: 't', labels: { team: null } } };
  expect(copies(last(unlabel, { deleteResources: { selector: 'team' } }))).toBe('t/0:1 u/0:1');
});

it('apply creates and alters, and prunes only what is selected', () => {
  const resources = [
    { name: 's', shards: 2, replicationFactor: 2 },
    { name: 'v', shards: 1 },
  ];
  expect(copies(last({ apply: { resources } }))).toBe('s/0:2 s/1:2 t/0:1 u/0:1 v/0:3');
  expect(copies(last({ apply: { resources, prune: true, selector: 'team=x' } }))).toBe(
    's/0:2 s/1:2 u/0:1 v/0:3',
  );
});

it('a label is known once an event has given it to a broker', () => {
  const { levels } = last(
    { override: { id: 'c', labels: { disk: 'ssd' } } },
    { setResources: { all: true, ...SSD } },
  );
  expect(levels.copiesTotal).toEqual({ a: 0, b: 0, c: 4 });
});

it.each([
  [{ create: { name: 'v', shards: 1, ...SSD } }, /event 1 \(create\): .*no broker has the label disk=ssd/],
  [{ setResource: { name: 's', leaderZones: ['z'] } }, /no broker has the zone z/],
  [{ setPolicy: { leaderZones: ['z'] } }, /no broker has the zone z/],
  [{ delete: 'u' }, /stream:u is protected/],
  [{ deleteResources: { all: true } }, /\(deleteResources\): stream:u is protected/],
  [{ apply: { resources: [], prune: true } }, /stream:u is protected/],
  [{ apply: { resources: [], selector: 'team' } }, /give "prune" too/],
  [
    {
      apply: {
        resources: Array.from({ length: 10 }, (_, i) => ({ name: `v${i}`, shards: MAX_SHARDS / 10 })),
      },
    },
    /more than its limit/,
  ],
  [{ setResources: { selector: 'team=y', shards: 9 } }, /no resource has labels that fit/],
  [{ setResources: { all: true } }, /changes nothing/],
  [{ deleteResources: {} }, /e.json\[0\].*"selector" or "all"/],
  [{ deleteResources: { selector: '' } }, /e.json\[0\].*not a valid selector/],
])('simulate refuses %j', (event, message) => {
  expect(() => last(event)).toThrow(message);
});
