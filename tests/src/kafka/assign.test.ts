import { describe, expect, it } from 'vitest';
import { assignTopic, readTopics } from '../../../src/kafka/index.ts';
import { describeText, onRacks, topic } from './support/clusters.ts';
import { countsOf, on } from './support/plans.ts';

const NO_TOPICS = { topics: [], liveBrokers: null, notes: [] };

describe('assignTopic', () => {
  it.each([
    ['abcab', 'zone', [30, 30, 60, 30, 30], 0],
    ['abcab', 'broker', [36, 36, 36, 36, 36], 24],
    ['abcda', 'zone', [30, 40, 40, 40, 30], 0],
    ['abcda', 'broker', [36, 36, 36, 36, 36], 12],
  ] as const)(
    'places the example of KAFKA-19507 on racks %s under %s',
    (letters, zonePolicy, copies, onTwo) => {
      const racks = onRacks(letters);
      const { replicaAssignment } = assignTopic(NO_TOPICS, {
        racks,
        partitions: 60,
        replicationFactor: 3,
        zonePolicy,
      });
      const lists = replicaAssignment.split(',').map((list) => list.split(':').map(Number));
      expect(Object.values(countsOf(lists.flat()))).toEqual(copies);
      expect(Object.values(countsOf(lists.map(([leader]) => leader)))).toEqual([12, 12, 12, 12, 12]);
      expect(lists.filter((list) => new Set(list.map((id) => racks.get(id))).size === 2)).toHaveLength(onTwo);
      expect(lists.every((list) => new Set(list).size === 3)).toBe(true);
    },
  );

  it('gives what does not divide evenly to the brokers that have least', () => {
    const listing = readTopics(describeText(topic('old', '1,2 2,1 1,2')), 'topics.txt');
    const { replicas } = assignTopic(listing, { ...on('----'), partitions: 2, replicationFactor: 1 });
    expect(countsOf(replicas.flat())).toEqual({ 3: 1, 4: 1 });
  });

  it('refuses more replicas than brokers, and too many partitions', () => {
    expect(() => assignTopic(NO_TOPICS, { ...on('--'), partitions: 1, replicationFactor: 3 })).toThrow(
      '3 replicas do not fit on 2 live brokers',
    );
    expect(() => assignTopic(NO_TOPICS, { ...on('--'), partitions: 100_001, replicationFactor: 1 })).toThrow(
      'at most 100000 partitions',
    );
  });
});
