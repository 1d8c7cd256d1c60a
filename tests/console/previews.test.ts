import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { atOnce, readChanges, sourceOf } from '../../console/src/what-if/changes.ts';
import { preview, type Preview } from '../../console/src/what-if/preview.ts';
import { parseClusterFile, parseEvents } from '../../src/cluster-file/index.ts';
import { planFile, simulate } from '../../placement/what-if/index.ts';
import { raisedLosses, type ClusterFile } from '../../placement/model/index.ts';
import { fileOf, JOBS, JOBS_LABEL } from './cluster.ts';

function tried(cluster: ClusterFile, ...sources: string[]): Preview {
  const events = atOnce(readChanges(sources, cluster.brokers).flatMap((change) => change.events));
  return preview({ cluster, events, streams: 8 });
}

function rows(resource: string, leaders: string[], more: (n: number) => object = () => ({})): object[] {
  return leaders.map((leader, n) => ({ shard: `${resource}/${n}`, leader, replicas: [leader], ...more(n) }));
}

const SERVICE = fileOf({
  brokers: [{ id: 'w1', labels: JOBS_LABEL }],
  resources: [JOBS],
  assignments: rows('cache:jobs', ['w1', 'w1', 'w1', 'w1']),
});

/** Both brokers have every shard, and b1 leads the two busy ones. */
const HOT = fileOf({
  brokers: [{ id: 'b1' }, { id: 'b2' }],
  policy: { loadTolerance: 10 },
  resources: [{ name: 's', shards: 4, replicationFactor: 2 }],
  assignments: rows('stream:s', ['b1', 'b1', 'b2', 'b2'], (n) => ({
    replicas: ['b1', 'b2'],
    load: n < 2 ? 90 : 10,
  })),
});

it('added workers take their share of a service', () => {
  const { sides, failure } = tried(SERVICE, sourceOf('add-workers', ['1', 'cache:jobs', '']));
  expect([sides.after.leaders.counts, failure]).toEqual([[2, 2], null]);
});

it('added brokers get nothing of a service, and the preview says why', () => {
  expect(tried(SERVICE, 'add:2').failure?.lines).toEqual([expect.stringContaining('Add workers')]);
});

it('a drain without another place for the copies cannot finish', () => {
  expect(tried(HOT, 'drain:b1').failure?.lines).toEqual([
    expect.stringMatching(/^The drain of b1 cannot finish: 4 copies stay/),
  ]);
  expect(tried(HOT, 'drain:b1', 'add:1').failure).toBeNull();
});

it('a drain that an uncordon would let finish says so, and is no verdict on another change', () => {
  const cordon = { untilMs: 3_600_000, reason: '' };
  const cluster = { ...HOT, brokers: [...HOT.brokers, { ...HOT.brokers[0], id: 'b3', cordon }] };
  expect(tried(cluster, 'drain:b1').failure?.lines).toEqual([expect.stringContaining('Uncordon b3 first')]);
  expect(tried(cluster, 'drain:b1', 'drain:b2').failure?.lines.join()).toContain('Add a broker first');
  const draining = simulate(cluster, { events: parseEvents('[{"drain":"b1"}]', '') }).phases[1].cluster;
  expect(tried(draining, 'weight:b2:2')).toMatchObject({
    failure: null,
    notes: [expect.stringContaining('The drain of b1 cannot finish')],
  });
});

it('a change is blamed for an outage that it keeps from ending', () => {
  const cluster = fileOf({
    brokers: [{ id: 'b1', lifecycle: 'down' }, { id: 'b2' }, { id: 'b3' }],
    resources: [{ name: 's', shards: 1, replicationFactor: 2, minInSync: 2 }],
    assignments: rows('stream:s', ['b2'], () => ({ replicas: ['b2', 'b1'], inSync: ['b2'] })),
  });
  expect(tried(cluster, 'add:1').caused).toEqual([]);
  expect(tried(cluster, 'lose:b3').caused).toMatchObject([{ harm: 'refuses_appends', untilMs: null }]);
});

it('a change is not blamed for the outage that it meets', () => {
  const lost = simulate(SERVICE, { events: parseEvents('[{"down":"w1"}]', '') }).phases[1].cluster;
  expect(tried(lost, 'add:1')).toMatchObject({ caused: [], harmedBefore: 4 });
});

it('a resource that is lost for good is on the map, although nothing of it moves', () => {
  const { sides, outages } = tried(SERVICE, 'lose:w1');
  expect(sides.after.streams.map(({ resource }) => resource)).toEqual(['cache:jobs']);
  expect(outages).toMatchObject([{ harm: 'unserved', untilMs: null }]);
});

it('a preview and a plan of load show the same load afterwards', () => {
  const { before, after } = tried(HOT).sides;
  expect([before.load?.amounts, after.load?.amounts]).toEqual([
    [180, 20],
    [100, 100],
  ]);
  expect(planFile(HOT).levels).toMatchObject({
    loadTotal: { b1: 180, b2: 20 },
    loadAfterMoves: { b1: 100, b2: 100 },
  });
});

it('a preview warns of the zone losses that the moves which are due already would raise', () => {
  const cluster = fileOf({
    brokers: ['a', 'b', 'c', 'a', 'b'].map((zone, n) => ({ id: `b${n + 1}`, zone })),
    resources: [{ name: 's', shards: 10, replicationFactor: 3, minInSync: 2 }],
    assignments: Array.from({ length: 10 }, (_, n) => {
      const replicas = n % 2 === 0 ? ['b1', 'b2', 'b3'] : ['b4', 'b5', 'b3'];
      return { shard: `stream:s/${n}`, leader: replicas[0], replicas };
    }),
  });
  expect(tried(cluster).notes).toEqual([expect.stringContaining('appends of 2 shards, instead of 0')]);
});

const RACKS = parseClusterFile(readFileSync('examples/racks.json', 'utf8'));
const RUNNING_RACKS = simulate(RACKS, { events: [] }).phases[0]!.cluster;
const harmOf = ({ caused }: Preview) => caused.map(({ text }) => text);

it('a file without assignments is judged like the same cluster running', () => {
  const [file, running] = [RACKS, RUNNING_RACKS].map((cluster) => tried(cluster, 'lose-zone:a'));
  expect(harmOf(file)).not.toEqual([]);
  expect([harmOf(file), file.sides, file.moves]).toEqual([harmOf(running), running.sides, running.moves]);
});

it('a resource without assignments is placed before a change, too', () => {
  const assignments = RUNNING_RACKS.assignments.filter(({ shard }) => !shard.startsWith('stream:orders/'));
  const { outages } = tried({ ...RUNNING_RACKS, assignments }, 'lose-zone:a');
  expect(outages.flatMap(({ shards }) => shards).join()).toContain('stream:orders/');
});

it('a change applies to the cluster as the earlier ones have left it', () => {
  const eventsOf = (...sources: string[]) =>
    readChanges(sources, RACKS.brokers).flatMap(({ events }) => events);
  expect(eventsOf('add:1:c', 'lose-zone:c').slice(1)).toEqual([{ down: 'c1' }, { down: 'new1' }]);
  expect(eventsOf('lose-zone:a', 'lose:a1', 'lose-zone:a')).toEqual([{ down: 'a1' }, { down: 'a2' }]);
});

it('simulate judges the loss of a zone against the whole cluster, and not against a half-lost zone', () => {
  const events = parseEvents(JSON.stringify(atOnce([{ down: 'a1' }, { down: 'a2' }])), '');
  const { phases } = simulate(RUNNING_RACKS, { events });
  const before = phases[0].levels.zoneLosses;
  expect(phases.map(({ zoneRisks = [] }) => zoneRisks)).toEqual([
    [],
    [],
    raisedLosses(before, phases[2].levels.zoneLosses),
  ]);
});
