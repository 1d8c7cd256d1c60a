import { expect, it } from 'vitest';
import { outageText, simulate, type Outage } from '../../../placement/what-if/index.ts';
import { parseClusterFile, parseEvents } from '../../../src/cluster-file/index.ts';
import { durationText } from '../../../src/views/duration.ts';

const COPIES = [
  ['a1', 'a2', 'b1'],
  ['a2', 'b1', 'b2'],
  ['b1', 'b2', 'a1'],
  ['b2', 'a1', 'a2'],
];
const LOSE_ZONE = [{ down: 'a1' }, { down: 'a2', afterPasses: 0 }];

/** Two zones with two brokers each. Shards 0 and 3 have only one copy in zone b. */
function outagesOf(events: readonly object[], stream: object = { minInSync: 2 }): readonly Outage[] {
  const file = {
    version: 1,
    brokers: ['a1', 'a2', 'b1', 'b2'].map((id) => ({ id, zone: id[0] })),
    resources: [{ name: 's', shards: 4, replicationFactor: 3, ...stream }],
    assignments: COPIES.map((replicas, n) => ({ shard: `stream:s/${n}`, leader: replicas[0], replicas })),
  };
  const options = { events: parseEvents(JSON.stringify(events), 'events'), maxPasses: 500 };
  return simulate(parseClusterFile(JSON.stringify(file)), options).outages ?? [];
}

const texts = (outages: readonly Outage[]): string[] => outages.map((one) => outageText(one, durationText));

it('a lost zone shows the failovers, and the appends that are refused until the copies are replaced', () => {
  expect(texts(outagesOf(LOSE_ZONE))).toEqual([
    '2 shards are not served until the failover: stream:s/0, stream:s/1',
    '2 shards refuse appends for at least 5 m 0 s, until a new copy is in sync: stream:s/0, stream:s/3',
  ]);
});

it('without minInSync, a lost zone costs only the failovers', () => {
  expect(outagesOf(LOSE_ZONE, {})).toMatchObject([{ harm: 'unserved', endedBy: 'failover', untilMs: 0 }]);
});

it('the failover of a resource that is not exclusive is quick', () => {
  expect(texts(outagesOf([{ down: 'a1' }], { exclusive: false }))).toEqual([
    '1 shard is not served until the failover, under a second after a crash: stream:s/0',
  ]);
});

it('a broker that returns ends the refusals when its copies have caught up', () => {
  const outages = outagesOf([...LOSE_ZONE, { up: 'a1', afterMs: 60_000 }]);
  expect(outages[1]).toMatchObject({ harm: 'refuses_appends', untilMs: 60_000, endedBy: 'catch_up' });
});

it('a shard that loses every copy stays unserved', () => {
  const outages = outagesOf([...LOSE_ZONE, { down: 'b1', afterPasses: 0 }]);
  expect(texts(outages)).toContain('1 shard is not served, and that does not end by itself: stream:s/0');
});

it('a stream that no broker has room for is unserved', () => {
  const caps = ['a1', 'a2', 'b1', 'b2'].map((id) => ({ override: { id, maxShards: 3 } }));
  const create = { name: 't', shards: 1 };
  expect(outagesOf([...caps, { create }])).toMatchObject([
    { harm: 'unserved', shards: ['stream:t/0'], untilMs: null },
  ]);
});

it.each([{ drain: 'a1' }, { shutdown: 'a1' }, { join: { id: 'c1' } }])(
  'clients do not notice %j',
  (event) => {
    expect(outagesOf([event])).toEqual([]);
  },
);
