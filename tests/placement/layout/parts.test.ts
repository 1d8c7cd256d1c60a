import { describe, expect, it } from 'vitest';
import { layout, reasons } from '../../../placement/layout/index.ts';
import { partsOf } from '../../../placement/layout/input/parts.ts';
import { WhatIfCluster } from '../../../placement/what-if/cluster.ts';
import { parseClusterFile } from '../../../src/cluster-file/index.ts';

const labelsOf = (...names: string[]) =>
  Object.fromEntries(names.map((name) => [`evenkeel/worker/stream:${name}`, '4']));
const service = (name: string, durable = false) => ({
  ...{ name, shards: 4, durable, replicationFactor: 1 },
  constraints: { brokers: labelsOf(name) },
});
const worker = (id: string, ...names: string[]) => ({ id, labels: labelsOf(...names) });
const allOn = (name: string, leader: string) =>
  [0, 1, 2, 3].map((n) => ({ shard: `stream:${name}/${n}`, leader, replicas: [leader] }));

/** Every resource has its shards on the first of its two brokers. The services b and c share a worker. */
const FILE = {
  version: 1,
  brokers: [
    ...[{ id: 'b1' }, { id: 'b2' }],
    ...[worker('w1', 'a'), worker('w2', 'a'), worker('w3', 'b'), worker('w4', 'b', 'c'), worker('w5', 'c')],
  ],
  resources: [service('a'), service('b'), service('c'), { name: 'log', shards: 4, replicationFactor: 1 }],
  assignments: [...allOn('a', 'w1'), ...allOn('b', 'w3'), ...allOn('c', 'w5'), ...allOn('log', 'b1')],
};

const snapshotOf = (changes = {}) =>
  new WhatIfCluster(parseClusterFile(JSON.stringify({ ...FILE, ...changes }))).snapshot();
const namesIn = (changes = {}) =>
  partsOf(snapshotOf(changes)).map(({ resources, brokers }) =>
    [...resources.map(({ name }) => name), ...brokers.map(({ id }) => id)].sort().join(' '),
  );

describe('the parts of a cluster', () => {
  it('are the streams, and each group of services that share workers', () => {
    expect(namesIn()).toEqual(['b1 b2 log', 'a w1 w2', 'b c w3 w4 w5']);
  });

  it('are one while a worker has a shard of another part', () => {
    const assignments = [...allOn('a', 'w3'), ...allOn('log', 'w1')];
    expect(namesIn({ assignments })).toEqual(['a b b1 b2 c log w1 w2 w3 w4 w5']);
  });

  it('keep a durable service with the streams, whose budget it shares', () => {
    const resources = [service('a', true), ...FILE.resources.slice(1)];
    expect(namesIn({ resources })).toEqual(['a b1 b2 log w1 w2', 'b c w3 w4 w5']);
  });
});

describe('the layout of several parts', () => {
  const made = layout(snapshotOf());

  it('balances every part, and lists the aims in the order of the shards', () => {
    const resources = made.aims.map(({ shard }) => shard.slice('stream:'.length, -2));
    expect(resources).toEqual(['a', 'a', 'b', 'b', 'c', 'c', 'log', 'log']);
  });

  it('puts off no copy of a stream while a worker is in maintenance', () => {
    const brokers = FILE.brokers.map((row) =>
      row.id === 'w1' ? { ...row, maintenance: { untilMs: 60_000 } } : row,
    );
    expect(layout(snapshotOf({ brokers }))).toMatchObject({ skipBalancingCopies: undefined, copies: 2 });
  });

  it('adds up the figures of the parts', () => {
    expect(made).toMatchObject({ leaderMoves: 8, minimumLeaderMoves: 8, copies: 2, minimumCopies: 2 });
    expect(made.objective.before.leadersPerResource).toBe(16);
    expect(made.objectiveOfStreams?.before.leadersPerResource).toBe(4);
  });

  it('explains the shards of every part', () => {
    for (const explainer of [made.reasons, reasons(snapshotOf())])
      for (const { shard, leader } of FILE.assignments) expect(explainer.place(shard)?.[0]).toContain(leader);
  });
});
