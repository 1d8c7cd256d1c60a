import { expect, it } from 'vitest';
import { planFile } from '../../../placement/index.ts';
import { readClusterFile } from '../../../src/cluster-file/index.ts';
import { layoutHeader } from '../../support/rows.ts';

const file = (leader: string, replicas: readonly string[]) => ({
  version: 1,
  brokers: [{ id: 'b1' }, { id: 'b2' }, { id: 'b3' }, { id: 'b4', drain: true }],
  resources: [{ name: 's', shards: 1, replicationFactor: 2 }],
  assignments: [
    {
      shard: 'stream:s/0',
      leader: 'b1',
      replicas: ['b1', 'b2'],
      aim: { leader, replicas, reason: 'balance' },
    },
  ],
  layout: { id: 7, objective: layoutHeader().objective },
});

it('a cluster file is planned by its own layout, or by a new one on request', () => {
  const given = file('b3', ['b3', 'b2']);
  expect(planFile(readClusterFile(given))).toMatchObject({
    layout: { id: 7 },
    moves: [{ to: 'b3', drops: 'b1' }],
  });
  expect(planFile(readClusterFile(given, 'c.json', { fresh: true }))).toMatchObject({
    layout: { id: 1 },
    moves: [],
  });
});

it.each([
  ['the file has no layout', { ...file('b2', ['b1', 'b2']), layout: undefined }],
  ['has already reached that aim', file('b1', ['b2', 'b1'])],
  ['gives the leader b3 no copy', file('b3', ['b1', 'b2'])],
  ['gives a broker two copies', file('b2', ['b2', 'b2'])],
  ['names "b9", which is not among the brokers', file('b1', ['b1', 'b9'])],
  ['sends it to b4, which is draining', file('b1', ['b1', 'b4'])],
  ['but its replicationFactor is 2', file('b1', ['b1'])],
])('an aim that contradicts its file is refused by name: %s', (message, given) => {
  expect(() => readClusterFile(given)).toThrow(new RegExp(`assignment stream:s/0.*${message}`));
  expect(readClusterFile(given, 'c.json', { fresh: true }).assignments).toHaveLength(1);
});
