import { expect, it } from 'vitest';
import { MAX_COUNTER, type Assignment, type Broker } from '../../../placement/model/index.ts';
import { clusterProblem, MAX_BROKERS, type ClusterRows } from '../../../src/command/index.ts';
import { aimAt } from '../../placement/support/scene.ts';
import { assignment, broker, resource } from '../../support/rows.ts';

function problem(rows: Partial<ClusterRows>): string | undefined {
  return clusterProblem({
    brokers: [broker('b1'), broker('b2')],
    resources: [resource('s')],
    assignments: [],
    ...rows,
  })?.message;
}

const b1 = (fields: Partial<Broker>) => ({ brokers: [broker('b1', fields)] });
const row = (fields: Partial<Assignment>) => ({ assignments: [assignment('stream:s/0', ['b1'], fields)] });
const wide = (count: number) => Array.from({ length: count }, (_, n) => resource(`r${n}`, 100_000));

it.each<[string, Partial<ClusterRows>]>([
  ['broker b1 is listed twice', { brokers: [broker('b1'), broker('b1')] }],
  ['weight 0', b1({ weight: 0 })],
  ['its lifecycle must be "left"', b1({ evicted: 'operator', lifecycle: 'down' })],
  ['both stopping and down', b1({ shutdown: 'stopping', lifecycle: 'down' })],
  ['both stopped and live', b1({ shutdown: 'stopped' })],
  ['draining without "drain"', b1({ lifecycle: 'draining' })],
  ['has "drain": true and lifecycle "live"', b1({ drain: true })],
  ['stream:s is listed twice', { resources: [resource('s'), resource('s', 1, { id: 'stream:t' })] }],
  ['0 shards', { resources: [resource('s', 0)] }],
  ['must be like stream:orders', { resources: [resource('s', 1, { id: 'stream:a@b' })] }],
  ['1000001 shards in all', { resources: [...wide(10), resource('s')] }],
  ['is not a shard', row({ shard: 's/0' })],
  ['no resource named cache:s', row({ shard: 'cache:s/0' })],
  ['the last is 0', row({ shard: 'stream:s/1' })],
  ['names "b9"', row({ replicas: ['b1', 'b9'] })],
  ['names "b8"', row({ aim: aimAt(['b1', 'b8']) })],
  ['leader b2 holds no copy', row({ leader: 'b2' })],
  ['epoch 0 must be', row({ epoch: 0 })],
  ['epoch 2 must be', row({ epoch: 2 })],
  ['failedMoves', row({ failedMoves: MAX_COUNTER + 1 })],
  ['is assigned twice', { assignments: [...row({}).assignments, ...row({}).assignments] }],
])('the rows of a cluster are refused: %s', (message, rows) => {
  expect(problem(rows)).toContain(message);
});

it('a cluster may have exactly the most shards, and brokers that stop or have stopped', () => {
  const brokers = [
    broker('b1', { shutdown: 'stopping', lifecycle: 'draining', drain: true }),
    broker('b3', { evicted: 'operator', lifecycle: 'left' }),
    broker('b2', { shutdown: 'stopped', lifecycle: 'down', drain: true }),
  ];
  expect(problem({ brokers, resources: wide(10) })).toBeUndefined();
});

it('a cluster file with more than the most brokers is refused', () => {
  const one = broker('b');
  const brokers = Array.from({ length: MAX_BROKERS + 1 }, (_, n) => ({ ...one, id: `b${n}` }));
  expect(problem({ brokers })).toContain('4097 brokers');
});
