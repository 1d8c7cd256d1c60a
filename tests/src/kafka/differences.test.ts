import { describe, expect, it } from 'vitest';
import { simulate } from '../../../placement/index.ts';
import { parseClusterFile } from '../../../src/cluster-file/index.ts';
import { readLogDirs } from '../../../src/kafka/index.ts';
import { describeText, topic } from './support/clusters.ts';
import { countsOf, on, planOf, times } from './support/plans.ts';

const ON_THREE_RACKS = topic('t', times(2, '1,3,5 2,4,5 3,5,2 4,5,1 5,1,4'));

describe('where Kafka differs from a cluster file', () => {
  it('racks are kept by default, and the price of giving them up is stated', () => {
    const { summary, end } = planOf(ON_THREE_RACKS, on('aabbc'));
    expect(end.every((replicas) => replicas.includes(5))).toBe(true);
    expect(summary.prices).toMatchObject([
      { policy: 'zone', fewestCopies: 5, mostCopies: 10, rackViolations: 0 },
    ]);
    expect(summary.rackTrade?.other).toEqual({ zonePolicy: 'broker', mostCopies: 6, onFewerZones: 4 });
    const traded = planOf(ON_THREE_RACKS, { ...on('aabbc'), zonePolicy: 'broker' });
    expect(traded.summary.prices).toMatchObject([
      { policy: 'broker', fewestCopies: 6, mostCopies: 6, rackViolations: 4 },
    ]);
    expect(traded.summary.rackTrade?.other).toEqual({ zonePolicy: 'zone', mostCopies: 10, onFewerZones: 0 });
    expect(traded.notes['fewer_racks']).toHaveLength(4);
  });

  it('racks are not guessed', () => {
    expect(() => planOf(ON_THREE_RACKS, {})).toThrow(/racks are unknown.*--brokers.*--racks.*--no-racks/);
    expect(() => planOf(ON_THREE_RACKS, on('aabb-'))).toThrow('no rack is known for broker 5');
  });

  it('four replicas on two racks of unlike size stay two and two', () => {
    const { end } = planOf(topic('t', times(12, '1,2,7,8')), on('aaaaaabb'));
    expect(end.every((replicas) => replicas.includes(7) && replicas.includes(8))).toBe(true);
  });

  it('each partition keeps its number of replicas, and the leaders of the whole topic end level', () => {
    const { end, notes } = planOf(topic('t', '1,2,3 1,2 1,2,3 1'), on('----'));
    expect(end.map(({ length }) => length)).toEqual([3, 2, 3, 1]);
    expect(countsOf(end.map(([leader]) => leader))).toEqual({ 1: 1, 2: 1, 3: 1, 4: 1 });
    expect(notes['mixed_factors']).toEqual(['t']);
  });

  it('a cut or filtered paste is refused', () => {
    const lines = describeText(topic('t', times(4, '1,2'))).split('\n');
    expect(() => planOf(lines.slice(0, 3).join('\n'), on('--'))).toThrow(
      'topics.txt is cut or filtered: it has 2 of 4 partitions of topic t, and lacks 2, 3',
    );
    expect(() => planOf(lines.slice(2).join('\n'), on('--'))).toThrow('3 of at least 4 partitions');
  });

  it('names that are not valid here stay as they are in files and notes, and have labels in the cluster file', () => {
    const names = ['_', '__consumer_offsets', '_schemas', 'schemas', 'x'.repeat(248), 'x'.repeat(249)];
    const racks = new Map([
      [0, '/dc1/r1'],
      [1, 'dc1-r1'],
    ]);
    const { files } = planOf(
      names.flatMap((name) => topic(name, '0,1 0,1')),
      { racks },
    );
    const final = JSON.parse(files.get('final.json')!) as { partitions: { topic: string }[] };
    expect(final.partitions.map((each) => each.topic)).toEqual(names);
    const { resources, brokers } = parseClusterFile(files.get('cluster.json')!);
    expect(resources.map(({ labels }) => labels['kafka.topic']!).sort()).toEqual(names);
    expect(brokers).toMatchObject([
      { id: '0', zone: 'dc1-r1-2', labels: { 'kafka.rack': '/dc1/r1' } },
      { id: '1', zone: 'dc1-r1' },
    ]);
    const offline = topic('_schemas', '0,1').map((each) => ({ ...each, leader: null }));
    expect(planOf(offline, { racks }).notes['offline']).toEqual(['_schemas-0']);
  });

  describe('a dead broker', () => {
    const partitions = topic('t', '1,4 4,2 3,4').map((each) => {
      const isr = each.replicas.filter((id) => id !== 4);
      return { ...each, isr, leader: isr[0]! };
    });

    it('is refused, with or without a list of the live ones', () => {
      expect(() => planOf(partitions, on('---'))).toThrow(
        /broker 4, which is not live in brokers.txt.*--remove 4/,
      );
      expect(() => planOf(partitions, { racks: 'none' })).toThrow('broker 4, which is in no Isr');
    });

    it('loses its replicas with --remove, and in simulate too', () => {
      const { end, summary, files, notes } = planOf(partitions, { ...on('---'), remove: [4] });
      expect(countsOf(end.flat())).toEqual({ 1: 2, 2: 2, 3: 2 });
      expect(summary.batches).toMatchObject([{ kind: 'restore', copies: 3 }]);
      expect(notes['broker_down']).toEqual(['4']);
      const file = parseClusterFile(files.get('cluster.json')!);
      expect(file.policy.restoreAfterMs).toBe(0);
      expect(simulate(file, { events: [], maxPasses: 100 }).phases[0]!.levels.copiesTotal).toMatchObject({
        1: 2,
        2: 2,
        3: 2,
      });
    });
  });

  it('the plan starts from the preferred leaders, and elects where the actual one differs', () => {
    const partitions = topic('t', '1,2 2,1').map((each) => ({ ...each, leader: 1 }));
    const { summary, files } = planOf(partitions, on('--'));
    expect(summary).toMatchObject({ changes: { partitions: 0 }, elections: 1 });
    expect([...files.keys()]).toEqual(['cluster.json', 'plan.json', 'elect-001.json', 'run.sh']);
    expect(JSON.parse(files.get('elect-001.json')!)).toEqual({ partitions: [{ topic: 't', partition: 1 }] });
  });

  it('the order of followers spreads the leaderships of a failed broker', () => {
    const { end } = planOf(topic('t', times(12, '1,2,3')), { ...on('----'), remove: [1] });
    expect(Object.values(countsOf(end.map(([leader, next]) => 10 * leader! + next!)))).toEqual(
      Array(6).fill(2),
    );
  });

  it('the order of followers alone changes no partition, unless that is asked for', () => {
    const ring = topic('t', times(4, '1,2,3 2,3,1 3,1,2'));
    expect(planOf(ring, on('---')).summary.changes.partitions).toBe(0);
    expect(planOf(ring, { ...on('---'), reorderFollowers: true }).summary).toMatchObject({
      before: { leaderSpreadAfterFailure: 4 },
      after: { leaderSpreadAfterFailure: 0 },
      changes: { partitions: 6, leaderChanges: 0, copies: 0 },
    });
  });

  it('partitions with followers out of sync stay, and are named', () => {
    const partitions = topic('t', times(3, '1,2,3')).map((each) => ({ ...each, isr: [1] }));
    const { summary, notes } = planOf(partitions, on('---'));
    expect(summary.changes.partitions).toBe(0);
    expect(notes).toMatchObject({ out_of_sync: ['t-0', 't-1', 't-2'], uneven: ['t'] });
    expect(planOf(partitions, { ...on('----'), remove: [1] }).notes).toMatchObject({
      awaits_sync: ['t-0', 't-1', 't-2'],
    });
  });

  it.each(['Adding Replicas: 3\tRemoving Replicas: ', 'Adding Replicas: \tRemoving Replicas: 1'])(
    'a reassignment in flight is refused: %j',
    (fields) => {
      const text = describeText(topic('t', '1,2,3')).replace('Elr: ', `${fields}\tElr: `);
      expect(() => planOf(text, on('---'))).toThrow('line 2: a reassignment of t-0 is in flight');
    },
  );

  it('topics with observers or placement constraints are left alone, and named', () => {
    const text = [
      describeText(topic('far', '1,2,3 1,2,3')).replaceAll('Isr: 1,2,3', 'Isr: 1,2\tOffline: \tObservers: 3'),
      describeText(topic('ruled', '1,2 1,2'), 'confluent.placement.constraints={"version":1,"observers":[]}'),
    ].join('');
    const { summary } = planOf(text, { ...on('----'), remove: [3] });
    expect(summary.changes.partitions).toBe(0);
    expect(summary.notes.map(({ detail }) => detail)).toEqual([
      'left alone (has observers): far',
      'left alone (has placement constraints): ruled',
      expect.stringContaining('may not be of all topics'),
      'do not retire broker 3 yet: it keeps 2 replicas of partitions that this plan leaves alone',
    ]);
  });

  it('the bytes of the copies are stated, and so are the sizes that are missing', () => {
    const partitions = [
      { partition: 'a-1-0', size: 700, isFuture: false },
      { partition: 'a-1-0', size: 9_000, isFuture: true },
    ];
    const { sizes } = readLogDirs(
      JSON.stringify({ brokers: [{ logDirs: [{ partitions }] }] }),
      'log-dirs.txt',
    );
    const { summary, notes } = planOf(topic('a-1', '1 1'), { ...on('--'), remove: [1], sizes });
    expect(summary.changes).toMatchObject({ copies: 2, bytes: 700 });
    expect(notes).toEqual({ maybe_partial: ['1'], sizes_missing: ['a-1-1'] });
  });

  it('partitions that only the log directories have are named, since a removed broker may keep them', () => {
    const sizes = new Map(['t-0', 'z-0', 'other-0'].map((name) => [name, 1]));
    const { notes } = planOf(topic('t', '1'), { ...on('--'), remove: [1], sizes });
    expect(notes).toEqual({ maybe_partial: ['1'], maybe_cut: ['other-0', 'z-0'] });
  });

  it('offline partitions stay, with advice for Kafka', () => {
    const partitions = topic('t', '3,1 1,2').map((each, i) =>
      i === 0 ? { ...each, leader: null, isr: [3] } : each,
    );
    const { end, summary } = planOf(partitions, { ...on('--'), remove: [3] });
    expect(end[0]).toEqual([3, 1]);
    expect(summary.notes[0]!.detail).toMatch(/^offline partitions .* Start broker 3, and plan again: t-0$/);
  });
});
