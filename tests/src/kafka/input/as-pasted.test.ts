import { expect, it } from 'vitest';
import { readLoads, readLogDirs, readTopics } from '../../../../src/kafka/index.ts';
import { readLiveDescribe } from '../../../../src/kafka/input/describe.ts';
import { brokersText, describeText, onRacks, topic } from '../support/clusters.ts';

it('tiered storage counts as no disk, and a note names it', () => {
  const logDirs = Object.entries({ 'C:/kafka': 10, 'remote://archive': 400 }).map(([logDir, size]) => ({
    logDir,
    partitions: [{ partition: 't-0', size }],
  }));
  const { sizes, replicas, notes } = readLogDirs(JSON.stringify({ brokers: [{ broker: 1, logDirs }] }), 'f');
  expect([sizes.get('t-0'), replicas.get(1)?.get('t-0')]).toEqual([10, 10]);
  expect(notes).toMatchObject([{ code: 'remote_ignored', names: ['remote://archive'] }]);
});

it('a leader that is not a replica is refused with its line, but stops no run', () => {
  const text = describeText(topic('t', '1,2')).replace('Leader: 1', 'Leader: 7');
  expect(() => readTopics(text, 'f')).toThrow('f, line 2: t-0 has the leader 7');
  expect(readLiveDescribe(text, 'f')).toHaveLength(1);
});

it.each(['t,0E+00,5E+00\nt,1.2E+01,6', 't;0,00E+00;5\nt;1,20E+01;6'])('reads the rates %j', (text) =>
  expect(Object.fromEntries(readLoads(text, 'f'))).toEqual({ 't-0': 5, 't-12': 6 }),
);

it.each([
  ['t,0,1\nt,1.5E+00,1', 'line 2'],
  [describeText(topic('t', '1,2,3')), 'f is a listing of topics: it is for --topics'],
  [brokersText(onRacks('ab')), 'it is for --brokers'],
])('refuses the rates %j', (text, message) => expect(() => readLoads(text, 'f')).toThrow(message));
