import { describe, expect, it } from 'vitest';
import { assignTopic, readBrokers, readTopics, reportOn } from '../../../src/kafka/index.ts';
import { brokersText, describeText, onRacks, topic } from './support/clusters.ts';
import { on, planOf, times } from './support/plans.ts';

const NEW = { topic: 'new', partitions: 6, replicationFactor: 3 };
const without = (down: number, letters: string) => ({
  list: readBrokers(brokersText(new Map([...onRacks(letters)].filter(([id]) => id !== down))), 'brokers.txt'),
});
const listingWithout = (down: number, lists: string) =>
  readTopics(
    describeText(
      topic('t', lists).map((row) => {
        const isr = row.replicas.filter((id) => id !== down);
        return { ...row, isr, leader: isr[0]! };
      }),
    ),
    'topics.txt',
  );
const namesOf = (notes: readonly { code: string; names: readonly string[] }[], code: string) =>
  notes.find((note) => note.code === code)?.names;

describe('while the lone broker of a rack is down', () => {
  const listing = listingWithout(3, '1,2,3 4,5,3');

  it.each([
    [
      'is unknown',
      without(3, 'abcab'),
      'broker 3 is down (not live in brokers.txt), so new replicas may share',
    ],
    ['is given', { ...without(3, 'abcab'), racks: new Map([[3, 'c']]) }, 'new replicas would share a rack'],
    ['is typed beside it', { racks: onRacks('abcab') }, 'broker 3 looks broken (no replica is in sync)'],
  ])('assign refuses if that rack %s, unless the operator gives the broker up', (_, options, text) => {
    expect(() => assignTopic(listing, { ...NEW, ...options })).toThrow(text);
    expect(assignTopic(listing, { ...NEW, ...options, remove: [3] }).replicas).toHaveLength(6);
  });

  it('assign places a topic that needs no third rack, and names the broker, as levels does', () => {
    const { notes } = assignTopic(listing, { ...NEW, ...without(3, 'abcab'), replicationFactor: 2 });
    expect(namesOf(notes, 'broker_down')).toEqual(['3']);
    expect(namesOf(reportOn(listing, without(3, 'abcab')).notes, 'broker_down')).toEqual(['3']);
  });

  it('assign says what the loss of a rack would stop once the broker is given up', () => {
    const { notes } = assignTopic(listing, {
      ...NEW,
      ...without(3, 'abcab'),
      remove: [3],
      minInsyncReplicas: 2,
    });
    expect(notes.find(({ code }) => code === 'rack_loss')?.detail).toContain('of 3 partitions, instead of 0');
  });

  it('a plan does not give another topic a third replica on two racks', () => {
    const text = describeText([...topic('t', '1,2,3'), ...topic('u', '1,2 4,5')]).replace(
      'Isr: 1,2,3',
      'Isr: 1,2',
    );
    const options = { ...without(3, 'abcab'), include: ['u'] };
    expect(() => planOf(text, { ...options, replicationFactor: 3 })).toThrow('broker 3 is down');
    expect(planOf(text, options).notes).toMatchObject({ broker_down: ['3'] });
  });
});

it('assign refuses if the lone broker of a rack is fenced before it has any replica', () => {
  const list = { source: 'brokers.txt', live: [1, 2, 4, 5], racks: onRacks('abcab') };
  const empty = { topics: [], liveBrokers: null, notes: [] };
  expect(() => assignTopic(empty, { ...NEW, list })).toThrow('broker 3 is down');
  expect(assignTopic(empty, { ...NEW, list, remove: [3] }).replicas).toHaveLength(6);
});

it('assign goes on if the broker that is down shares its rack', () => {
  const options = { ...NEW, ...without(4, 'abaab'), racks: new Map([[4, 'a']]) };
  expect(assignTopic(listingWithout(4, '1,2,4'), options).replicas.flat()).not.toContain(4);
});

describe('while a partition is being reassigned', () => {
  const text = describeText(topic('t', '4,2,3,1 2,3,1')).replace(
    'Isr: 4,2,3,1',
    'Isr: 1,2,3\tAdding Replicas: 4\tRemoving Replicas: 1',
  );
  const listing = readTopics(text, 'topics.txt', { mayBeMoving: true });

  it('assign creates another topic, and counts the partition where it will be', () => {
    const { notes, brokers } = assignTopic(listing, { ...NEW, ...on('abca') });
    expect(namesOf(notes, 'in_flight')).toEqual(['t-0']);
    expect(brokers.map(({ allCopies, copies }) => allCopies - copies)).toEqual([1, 2, 2, 1]);
  });

  it('assign does not grow its topic', () => {
    expect(() => assignTopic(listing, { ...on('abca'), topic: 't', partitions: 4 })).toThrow(
      'being reassigned',
    );
  });
});

describe('with the sizes of one topic of two', () => {
  const partitions = [...topic('t', times(2, '1,2 4,3')), ...topic('u', '1,2')];
  const sizes = new Map([0, 1, 2, 3].map((number) => [`t-${number}`, 100]));
  const options = { ...on('abba'), remove: [4], include: ['t'], sizes };
  const capacity = new Map([[null, 10_000]]);

  it('a plan cannot check a capacity', () => {
    expect(() => planOf(partitions, { ...options, capacity })).toThrow('cannot be checked for broker 1');
  });

  it('nor if the listing has only that topic too', () => {
    const text = `$ kafka-topics --describe --topic t\n${describeText(partitions.slice(0, 4))}`;
    expect(() => planOf(text, { ...options, capacity })).toThrow('have only some topics');
  });

  it('a note says so if the listing may have only that topic', () => {
    const { notes } = planOf(partitions.slice(0, 4), { ...options, capacity }).summary;
    expect(notes.map(({ detail }) => detail)).toContainEqual(expect.stringContaining('--capacity may miss'));
  });

  it('a plan cannot keep to a budget of bytes', () => {
    const grows = { ...on('abbaa'), sizes: new Map(), copyBudgetBytes: 1 };
    expect(() => planOf(partitions, grows)).toThrow('--copy-budget-bytes cannot be kept');
  });

  it('plan, assign and levels name what is missing', () => {
    const listing = readTopics(describeText(partitions), 'topics.txt');
    const all = [
      planOf(partitions, { ...options, remove: [] }).summary.notes,
      assignTopic(listing, { ...NEW, ...on('abba'), sizes }).notes,
      reportOn(listing, { ...on('abba'), sizes }).notes,
    ];
    expect(all.map((notes) => namesOf(notes, 'sizes_missing'))).toEqual([['u-0'], ['u-0'], ['u-0']]);
  });
});

it.each([
  ['Isr: 3\tElr: \tLastKnownElr: ', 'broker 3'],
  ['Isr: \tElr: 3,4\tLastKnownElr: 5', 'brokers 3, 4'],
  ['Isr: \tElr: \tLastKnownElr: 5', 'broker 5'],
  ['Isr: \n\tElr: N/A\tLastKnownElr: 4', 'broker 4'],
  ['Isr: \tElr: N/A\tLastKnownElr: N/A', 'brokers 3, 4, 5'],
])('for an offline partition with %j, plan and levels say to start %s', (fields, brokers) => {
  const text = `${describeText(topic('t', '1,2'))}\tTopic: u\tPartition: 0\tLeader: none\tReplicas: 3,4,5\t${fields}\n`;
  const all = [
    planOf(text, on('ab')).summary.notes,
    reportOn(readTopics(text, 'topics.txt'), on('ab')).notes,
  ];
  for (const notes of all)
    expect(notes.find(({ code }) => code === 'offline')?.detail).toMatch(
      new RegExp(`Start ${brokers}\\b.*: u-0$`),
    );
});

it('a listing that cannot show min.insync.replicas says what is assumed, unless the option gives it', () => {
  const json = JSON.stringify({ version: 1, partitions: [{ topic: 't', partition: 0, replicas: [1, 2] }] });
  expect(planOf(json, on('ab')).notes).toHaveProperty('min_isr_unknown');
  expect(planOf(json, { ...on('ab'), minInsyncReplicas: 2 }).notes).not.toHaveProperty('min_isr_unknown');
});

it("a plan's cluster file has the min.insync.replicas of each topic", () => {
  const { files } = planOf(describeText(topic('t', '1,2,3'), 'min.insync.replicas=2'), on('abc'));
  expect(JSON.parse(new Map(files).get('cluster.json')!).resources[0].minInSync).toBe(2);
});
