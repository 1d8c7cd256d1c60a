import { describe, expect, it } from 'vitest';
import type { Assignment } from '../../../placement/model/index.ts';
import { Cluster } from '../../../placement/walk/index.ts';
import { broker, resource, staged } from '../../support/rows.ts';
import { brokers } from '../support/rows.ts';
import { aimAt, DOWN, DRAINING, other, passOver, rowOf, SHARD, snapshotOf } from '../support/scene.ts';

const shardsOf = (rows: Iterable<Assignment>) => [...rows].map(({ shard }) => shard);

describe('the indexes of a cluster', () => {
  const start = () =>
    passOver({ others: [other(1, ['b2', 'b3'], { aim: aimAt(['b3', 'b2']) })] }).pass.cluster;

  it('count the copies of a row that is replaced or removed', () => {
    const cluster = start();
    cluster.setAssignment(SHARD, rowOf({ replicas: ['b3', 'b4'] }));
    cluster.setAssignment('stream:s/1', undefined);
    expect(['b1', 'b2', 'b3', 'b4'].map((id) => cluster.copiesOn(id))).toEqual([0, 0, 1, 1]);
  });

  it('count the unplaced shards of resources that grow and go', () => {
    const cluster = start();
    cluster.setResource('stream:s', resource('s', 5));
    cluster.setResource('stream:t', resource('t', 7));
    expect(cluster.unplaced).toBe(10);
    cluster.setResource('stream:t', undefined);
    expect(cluster.unplaced).toBe(3);
  });

  it('list the moves in flight in shard order, until they end', () => {
    const cluster = start();
    for (const n of [10, 2, 0])
      cluster.setAssignment(`stream:s/${n}`, other(n, ['b1', 'b2'], { move: staged() }));
    cluster.setAssignment(SHARD, rowOf());
    expect(shardsOf(cluster.moving)).toEqual(['stream:s/2', 'stream:s/10']);
  });

  it('know the shards without a serving leader after each change of a broker or row', () => {
    const cluster = start();
    const after = (change: () => void) => (change(), shardsOf(cluster.unserved.values()));
    expect(after(() => cluster.setBroker('b1', broker('b1', DRAINING)))).toEqual([]);
    expect(after(() => cluster.setBroker('b1', broker('b1', DOWN)))).toEqual([SHARD]);
    expect(after(() => cluster.setAssignment(SHARD, rowOf({ leader: 'b2' })))).toEqual([]);
    expect(after(() => cluster.setAssignment(SHARD, rowOf({ leader: 'b2', inSync: [] })))).toEqual([SHARD]);
    expect(after(() => cluster.setAssignment(SHARD, undefined))).toEqual([]);
  });

  it('queue a move again when its broker, its resource or its row changes', () => {
    const cluster = start();
    const queued = () => cluster.queue.list().map(({ reason, copied }) => `${reason} ${copied}`);
    cluster.setAssignment('stream:s/1', other(1, ['b2'], { aim: aimAt(['b3']) }));
    expect(queued()).toEqual(['balance true']);
    cluster.setBroker('b2', broker('b2', DRAINING));
    expect(queued()).toEqual(['drain true']);
    cluster.setResource('stream:s', resource('s', 2, { durable: false }));
    expect(queued()).toEqual(['drain false']);
    cluster.setAssignment('stream:s/1', other(1, ['b3']));
    expect(queued()).toEqual([]);
    cluster.setBroker('b2', undefined);
    expect(queued()).toEqual([]);
  });

  it('keep one queue while few aims change between passes', () => {
    const cluster = start();
    const { queue } = cluster;
    const row = rowOf({ aim: aimAt(['b1', 'b2']) });
    for (let n = 0; n < 2_100; n++) {
      cluster.setAssignment(SHARD, row);
      if (n % 1_000 === 0) expect(cluster.queue).toBe(queue);
    }
    expect(cluster.queue).toBe(queue);
  });

  it('have a new version after a change of a broker or resource, but not of a row', () => {
    const cluster = start();
    const { version } = cluster;
    cluster.setBroker('b1', broker('b1'));
    cluster.setResource('stream:s', resource('s', 2));
    cluster.setAssignment(SHARD, rowOf());
    expect(cluster.version).toBe(version + 2);
  });
});

it('a cluster has exactly the shards from 0 to below the number of its resource', () => {
  const { cluster } = passOver().pass;
  const names = ['s/0', 's/1', 's/-1', 's/0.5', 't/0'];
  expect(names.filter((name) => cluster.hasShard(`stream:${name}`))).toEqual(['s/0']);
});

it('a cluster follows a snapshot: it keeps equal rows, writes others and removes those that are gone', () => {
  const first = snapshotOf({ others: [other(1, ['b3'])] });
  const cluster = new Cluster(first);
  const { version } = cluster;
  cluster.follow(first);
  expect(cluster.version).toBe(version);
  const next = { ...snapshotOf({ policy: { paused: true } }), brokers: brokers('b1', 'b2') };
  cluster.follow(next);
  expect(cluster.snapshotAt(0)).toEqual(next);
  expect(() => cluster.follow({ ...next, brokers: brokers('b1', 'b2', 'b1') })).toThrow('twice');
});
