import { describe, expect, it } from 'vitest';
import { assignTopic, readTopics, reportOn } from '../../../src/kafka/index.ts';
import { describeText, onRacks, topic } from './support/clusters.ts';
import { on, planOf } from './support/plans.ts';

const NEW = { topic: 'new', partitions: 4, replicationFactor: 3 };
const listOf = (letters: string, live: number[]) => ({
  source: 'brokers.txt',
  live,
  racks: onRacks(letters),
});

describe('a fenced broker without replicas', () => {
  const text = describeText(topic('t', '1,3,2 3,2,4 2,4,1 4,1,3'));
  const listing = readTopics(text, 'topics.txt');

  it.each(['aabbc', '----c'])(
    'stops no command on the racks %s, and each says how to be rid of it',
    (racks) => {
      const options = { list: listOf(racks, [1, 2, 3, 4]) };
      for (const { notes } of [
        planOf(text, options).summary,
        assignTopic(listing, { ...NEW, ...options }),
        reportOn(listing, options),
      ])
        expect(notes.filter(({ names }) => names.includes('5'))).toEqual([
          {
            code: 'broker_retired',
            detail: expect.stringContaining('kafka-cluster unregister'),
            names: ['5'],
          },
        ]);
    },
  );

  it('counts as down if the listing lacks topics', () => {
    const options = { ...NEW, list: listOf('aabbc', [1, 2, 3, 4]) };
    expect(() => assignTopic({ ...listing, isWhole: false }, options)).toThrow(
      /broker 5 is down.*kafka-cluster unregister/,
    );
  });
});

describe('advice names everything that it concerns', () => {
  const healthy = topic('t', '1,2 2,3');
  const racked = (...ids: number[]) => new Map(ids.map((id) => [id, 'z']));

  it.each([
    [{ remove: [8, 9], demote: [7] }, /--remove names brokers 8, 9.*--demote names broker 7/],
    [{ remove: [2, 3], add: racked(2, 3) }, 'brokers 2, 3 are in both'],
    [{ racks: racked(8, 9) }, '--racks names brokers 8, 9'],
    [{ add: racked(1, 2) }, /puts broker 1 on rack z.*puts broker 2 on rack z/],
    [{ ...on('a--'), add: new Map([[4, null]]) }, '--racks 2=RACK,3=RACK --add 4=RACK'],
  ])('for wrong options, case %#', (options, text) => {
    expect(() => planOf(healthy, { ...on('abc'), ...options })).toThrow(text);
  });

  it('for more than six brokers that are down, each in another partition', () => {
    const down = [4, 5, 6, 7, 8, 9, 10, 11];
    const partitions = topic('t', down.map((id) => `1,${id}`).join(' '));
    expect(() => planOf(partitions, on('---'))).toThrow(
      new RegExp(`${down.join(', ')}.*--remove ${down.join()}$`),
    );
    expect(planOf(partitions, { ...on('---'), remove: down }).summary.notes).toContainEqual(
      expect.objectContaining({ detail: expect.stringContaining(down.join(', ')) }),
    );
  });

  it('for a broker that only the advised --remove would bring into the plan', () => {
    const partitions = topic('t', '1,2,7 1,7,8 1,9');
    expect(() => planOf(partitions, { ...on('-----'), remove: [2], only: 'remove' })).toThrow(
      /--remove 7,8$/,
    );
  });

  it('for racks that are lost for different reasons', () => {
    const listing = readTopics(describeText(topic('t', '1,2,3 1,4,5')), 'topics.txt');
    expect(() =>
      assignTopic(listing, { ...NEW, list: listOf('aabca', [1, 2, 3, 5]), cordoned: [3] }),
    ).toThrow(/broker 4 is down.*broker 3 is cordoned.*Start broker 4, uncordon broker 3.*--remove 3,4/);
  });

  it('for topics whose min.insync.replicas is above the new factor', () => {
    const text = describeText([...topic('a', '1,2'), ...topic('b', '1,2')], 'min.insync.replicas=2');
    expect(() => planOf(text, { ...on('--'), replicationFactor: 1 })).toThrow('--exclude a,b');
  });
});
