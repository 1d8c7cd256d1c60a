import { describe, expect, it } from 'vitest';
import { parseStoreReport, readClusterFile, recoverCluster } from '../../../src/cluster-file/index.ts';
import { assignment } from '../../support/rows.ts';

const file = readClusterFile({
  version: 1,
  brokers: [{ id: 'b1' }, { id: 'b2', lifecycle: 'down' }],
  resources: [{ name: 'new', id: 'stream:s', shards: 2, replicationFactor: 3 }],
  assignments: [{ shard: 'stream:new/0', leader: 'b1', replicas: ['b1', 'b2'] }],
});

function report(id: string, log = {}, lineage: number | null = 5) {
  const logs = [{ shard: 'stream:s/0', resourceRevision: 7, lastEpoch: 3, end: 10, ...log }];
  return { id, content: { storeId: `of ${id}`, starts: 2, lineage, logs } };
}

describe('a recovery', () => {
  it.each([
    ['one of two logs that end alike', {}, ['b1'], 4],
    ['the longer log', { end: 11 }, ['b2'], 4],
    ['the later epoch, even in a shorter log', { lastEpoch: 9, end: 2 }, ['b2'], 10],
    ['the later creation of the resource', { resourceRevision: 8, end: 1 }, ['b2'], 4],
  ])('counts as in sync: %s', (_what, log, inSync, epoch) => {
    const { assignments } = recoverCluster(file, [report('b2', log), report('b1')]);
    expect(assignments).toMatchObject([{ shard: 'stream:new/0', leader: inSync[0], inSync, epoch }]);
  });

  it('keeps the load and size of a shard', () => {
    const measures = { load: 2.5, sizeBytes: 4_096 };
    const assignments = file.assignments.map((row) => ({ ...row, ...measures }));
    expect(recoverCluster({ ...file, assignments }, [report('b2')], ['b1']).assignments).toMatchObject([
      measures,
    ]);
  });

  it('names the stores, the lineage and the creation, and adds brokers that the file lacks', () => {
    expect(recoverCluster(file, [report('b2', {}, null), report('b3')], ['b1'])).toMatchObject({
      recovers: 5,
      brokers: [{ id: 'b1' }, { storeId: 'of b2', starts: 2, lifecycle: 'live' }, { storeId: 'of b3' }],
      resources: [{ createdRevision: 7 }],
      assignments: [{ replicas: ['b2', 'b3'] }],
    });
  });

  it.each([
    ['give --lost b2', report('b3')],
    ['b1 is named twice', report('b1')],
    ['different clusters', report('b2', {}, 6)],
    ['stream:s (3 shards or more)', report('b2', { shard: 'stream:s/2' })],
    ['cache:kv (5 shards or more)', report('b2', { shard: 'cache:kv/4' })],
  ])('refuses reports that do not fit: %s', (message, second) => {
    expect(() => recoverCluster(file, [report('b1'), second])).toThrow(message);
  });

  it.each([
    [['b1', 'b2'], { leader: 'b2', replicas: ['b2'], inSync: ['b2'] }],
    [['b1'], { leader: 'b1', inSync: ['b1'] }],
  ])(
    'counts a lost broker as down, and lets another copy of %j lead if there is one',
    (replicas, expected) => {
      const empty = { id: 'b2', content: { ...report('b2').content, logs: [] } };
      const before = { ...file, assignments: [assignment('stream:s/0', replicas)] };
      expect(recoverCluster(before, [empty], ['b1'])).toMatchObject({
        brokers: [
          { id: 'b1', lifecycle: 'down' },
          { id: 'b2', lifecycle: 'live' },
        ],
        assignments: [expected],
      });
    },
  );

  it('refuses the report of a damaged directory, and any other file', () => {
    const damaged = JSON.stringify({ kind: 'broker', id: 'b1', content: null });
    expect(() => parseStoreReport(damaged, 'f')).toThrow('give --lost b1');
    expect(() => parseStoreReport('{}', 'f')).toThrow('is missing');
  });
});
