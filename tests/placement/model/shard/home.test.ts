import { expect, it } from 'vitest';
import {
  decideHome,
  isTemporarilyAbsent,
  withHome,
  writeStep,
  type Broker,
  type DecidedAssignment,
} from '../../../../placement/model/index.ts';
import { broker, decided, staged } from '../../../support/rows.ts';
import { aimAt, brokersOf, DRAINING, joining, MODE, rowOf, SHARD, type Scene } from '../../support/scene.ts';

it.each<[Partial<Broker>, boolean]>([
  [{}, false],
  [{ maintenance: MODE }, true],
  [{ damping: MODE }, true],
  [{ disk: 'slow' }, true],
  [{ cordon: MODE }, false],
  [{ maintenance: MODE, ...DRAINING }, false],
])('a broker with %j is to get its leaderships back: %s', (fields, lends) => {
  expect(isTemporarilyAbsent(broker('b1', fields))).toBe(lends);
});

const LENDS = { b1: { maintenance: MODE } };
const AWAY = { leader: 'b2', home: 'b1' };
const aim = aimAt(['b2', 'b1']);

it.each<[string, Scene, string | undefined]>([
  ['none if its leader gives it up for good', { row: { aim } }, undefined],
  ['the leader that lends it', { brokers: LENDS, row: { aim } }, 'b1'],
  ['none while the lender still keeps it', { brokers: LENDS }, undefined],
  ['the lender once a hand-over is in flight', { brokers: LENDS, row: { move: staged() } }, 'b1'],
  [
    'none if an operator moves the leadership',
    { brokers: LENDS, row: { move: staged({ reason: 'operator' }) } },
    undefined,
  ],
  [
    'the lender if an operator moves only a copy',
    { brokers: LENDS, row: { aim, move: joining({ reason: 'operator' }) } },
    'b1',
  ],
  ['kept on the way back', { row: { ...AWAY, aim: aimAt(['b1', 'b2']) } }, 'b1'],
  ['kept while that broker lends', { brokers: LENDS, row: AWAY }, 'b1'],
  ['kept while that copy catches up', { row: { ...AWAY, inSync: ['b2'] } }, 'b1'],
  ['none once that broker could lead and is not chosen', { row: AWAY }, undefined],
])('the home of a shard is %s', (_, scene, home) => {
  expect(decideHome(rowOf(scene.row), brokersOf(scene.brokers), [])).toBe(home);
});

it('a shard keeps a home that the layout waits for', () => {
  expect(decideHome(rowOf(AWAY), brokersOf(), ['b1'])).toBe('b1');
});

it('a home must have a copy, and a row whose home stays is the same object', () => {
  const row = rowOf(AWAY);
  expect(withHome(row, 'b1')).toBe(row);
  expect(withHome(row, 'b2').home).toBe('b2');
  for (const home of ['b3', undefined]) expect(withHome(row, home)).not.toHaveProperty('home');
});

it.each<[string, Partial<DecidedAssignment>, string | undefined]>([
  ['keeps it while another broker leads', {}, 'b1'],
  ['ends it when that broker leads again', { leader: 'b1' }, undefined],
  ['ends it with its copy', { replicas: ['b2'] }, undefined],
  ['ends it if an operator moves the leadership', { move: staged({ reason: 'operator' }) }, undefined],
  ['keeps it if an operator moves a copy', { move: joining({ reason: 'operator' }) }, 'b1'],
])('a step of a shard with a home %s', (_, next, home) => {
  const step = { shard: SHARD, opensEpoch: false, next: decided(['b2', 'b1'], next) };
  expect(writeStep(rowOf(AWAY), step, { maxGeneration: 0 }).home).toBe(home);
});

it('a home outlasts the steps by which its broker hands the leadership over', () => {
  const step = { shard: SHARD, opensEpoch: false, next: decided(['b1', 'b2'], { move: staged() }) };
  expect(writeStep(rowOf({ home: 'b1' }), step, { maxGeneration: 0 }).home).toBe('b1');
});
