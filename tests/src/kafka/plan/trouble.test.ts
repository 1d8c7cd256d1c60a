import { describe, expect, it } from 'vitest';
import { assignTopic, readLogDirs, readTopics } from '../../../../src/kafka/index.ts';
import { describeText, topic, type TestPartition } from '../support/clusters.ts';
import { countsOf, on, planOf, times } from '../support/plans.ts';

function withDown(partitions: TestPartition[], ...down: number[]): TestPartition[] {
  return partitions.map((each) => {
    const isr = each.replicas.filter((id) => !down.includes(id));
    return { ...each, isr, leader: isr[0]! };
  });
}

describe('a broker that the input shows as broken', () => {
  const partitions = [...topic('t', times(6, '1,2')), ...topic('u', '1,3')];
  const logDirs = [{ error: 'org.apache.kafka.common.errors.KafkaStorageException', partitions: [] }];
  const { failed } = readLogDirs(JSON.stringify({ brokers: [{ broker: 3, logDirs }] }), 'log-dirs.txt');

  it.each([
    ['a failed log directory', describeText(partitions), failed],
    ['no replica in sync', describeText(withDown(partitions, 3)), undefined],
    ['an offline replica', describeText(partitions).replace('Isr: 1,3', 'Isr: 1,3\tOffline: 3'), undefined],
  ])('by %s keeps its replica, and gets no other', (_sign, text, failedDisks) => {
    for (const options of [{}, { remove: [2] }, { remove: [2], only: 'remove' as const }]) {
      const { end, notes } = planOf(text, { ...on('----'), failedDisks, ...options });
      expect([countsOf(end.flat())[3], end.at(-1)!.indexOf(3), notes['broker_broken']]).toEqual([
        1,
        1,
        ['3'],
      ]);
    }
    const fresh = { ...on('----'), failedDisks, partitions: 6, replicationFactor: 3 };
    expect(assignTopic(readTopics(text, 'topics.txt'), fresh).replicas.flat()).not.toContain(3);
  });

  it('does not count as room for a drain', () => {
    expect(() => planOf(partitions, { ...on('---'), failedDisks: failed, remove: [2] })).toThrow(
      't-0 needs 2 brokers for its replicas, but only 1 would be left, not counting the broken broker 3',
    );
  });
});

describe('a drain', () => {
  const kcat = (query: string) =>
    `Metadata for ${query} (from broker 1: k:1/1):\n topic "t" with 1 partitions:\n partition 0, leader 1, replicas: 1, isrs: 1`;
  const kcatJson = (query: string) =>
    JSON.stringify({
      query: { topic: query },
      brokers: [],
      topics: [
        { topic: 't', partitions: [{ partition: 0, leader: 1, replicas: [{ id: 1 }], isrs: [{ id: 1 }] }] },
      ],
    });
  const whole = describeText([...topic('__consumer_offsets', '1'), ...topic('t', '1')]);

  it.each([
    [kcat('t'), true],
    [kcat('all topics'), false],
    [kcatJson('t'), true],
    [kcatJson('*'), false],
    [describeText(topic('__consumer_offsets', '1')), true],
    [describeText([...topic('t', '1'), ...topic('u', '1')]), true],
    [`$ kafka-topics.sh --describe --topic '__c.*|t'\n${whole}`, true],
    [whole, false],
  ])('says whether its listing may lack topics (%#)', (text, isNoted) => {
    expect('maybe_partial' in planOf(text, { ...on('--'), remove: [1] }).notes).toBe(isNoted);
  });
});

it('each topic that loses replicas is named', () => {
  const partitions = [...topic('big', '1,2,3,4'), ...topic('logs', '1')];
  const { summary } = planOf(partitions, { ...on('----'), replicationFactor: 3 });
  expect(summary.notes).toMatchObject([
    { code: 'fewer_replicas', detail: expect.stringMatching(/: big \(4 to 3\)$/) },
  ]);
});

it('an exclusion with * that matches nothing is a note', () => {
  expect(planOf(topic('t', '1'), { ...on('-'), exclude: ['__*'] }).notes).toEqual({ no_match: ['__*'] });
});

describe('batches', () => {
  it('repair the partitions with the fewest replicas first, then drain, and then level', () => {
    const partitions = [
      ...topic('a', times(6, '1,2')),
      ...topic('b', '4,1'),
      ...topic('c', '5,1,2'),
      ...topic('d', '1,5'),
    ];
    const { summary, files } = planOf(withDown(partitions, 5), {
      ...on('----'),
      remove: [4, 5],
      maxMovesPerBroker: 1,
    });
    expect(summary.batches.map(({ need }) => need).join(' ')).toMatch(/^repair repair drain( level)+$/);
    expect(files.get('batch-001.json')).toContain('"d"');
  });

  it('ask no broker for more bytes than the limit, unless one partition is larger', () => {
    const sizes = new Map([90, 10, 30, 20, 20, 10].map((size, i) => [`t-${i}`, size]));
    const options = { ...on('--'), remove: [1], sizes, maxBytesPerBroker: 50 };
    expect(planOf(topic('t', times(6, '1')), options).summary.batches.map(({ bytes }) => bytes)).toEqual([
      40, 50, 90,
    ]);
  });
});

describe('--demote', () => {
  const ring = topic('t', times(4, '1,2,3 2,1,3 3,1,2'));

  it('spreads the leaderships of the broker, puts it last in every list, and copies nothing', () => {
    const { end, summary } = planOf([...ring, ...topic('u', '2,3 2,3')], { demote: [1] });
    expect(countsOf(end.slice(0, 12).map(([leader]) => leader))).toEqual({ 2: 6, 3: 6 });
    expect(end.map((replicas) => replicas.at(-1))).toEqual([...Array(12).fill(1), 3, 3]);
    expect(summary).toMatchObject({
      changes: { copies: 0, leaderChanges: 4 },
      lowerBound: { leaderChanges: 4 },
    });
  });

  it('levels the other leaders too with --only leaders', () => {
    const { end } = planOf(topic('u', '2,3 2,3 1,2 1,3'), { demote: [1], only: 'leaders' });
    expect(countsOf(end.map(([leader]) => leader))).toEqual({ 2: 2, 3: 2 });
  });

  it('chooses only replicas in sync, and names the partitions that have none', () => {
    const partitions = withDown(topic('t', '1,2,3 1,2,3 2,1,3 1,2 1'), 2);
    const { end, notes } = planOf(partitions, { ...on('---'), demote: [1] });
    expect(end.map(String)).toEqual(['3,2,1', '3,2,1', '3,2,1', '1,2', '1']);
    expect(notes['not_demoted']).toEqual(['t-3', 't-4']);
  });

  it.each([
    [{ demote: [9] }, '--demote names broker 9, which is unknown'],
    [{ demote: [1, 2, 3] }, 'no live broker is left'],
    [{ demote: [1], remove: [2] }, '--demote copies nothing'],
    [{ demote: [1], add: new Map([[4, null]]) }, '--demote copies nothing'],
  ])('refuses %j', (options, message) => {
    expect(() => planOf(ring, options)).toThrow(message);
  });
});
