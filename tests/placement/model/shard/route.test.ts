import { expect, it } from 'vitest';
import {
  isOptional,
  REASONS,
  planRoute,
  withAim,
  withoutOptional,
  type Aim,
  type Assignment,
} from '../../../../placement/model/index.ts';
import { staged } from '../../../support/rows.ts';
import { aimAt, brokersOf, DOWN, DRAINING, MODE, rowOf, type Scene } from '../../support/scene.ts';

const THREE = ['b1', 'b2', 'b3'];
const NOT_X = { constraints: { notZones: ['x'] } };
const zoned = (...zones: string[]) => Object.fromEntries(zones.map((zone, i) => [`b${i + 1}`, { zone }]));

/** `+`: the destination gets a copy. `-b1`: the copy on b1 leaves. */
function route({ row, brokers: changes, rules = {} }: Scene): string {
  return planRoute(rowOf(row), brokersOf(changes), rules)
    .map(
      ({ role, from, to, drops, adds, reason }) =>
        `${role} ${from ?? ''}>${adds ? '+' : ''}${to ?? ''}${drops === null ? '' : ` -${drops}`} ${reason}`,
    )
    .join(', ');
}

it.each<[string, Scene, string]>([
  ['no aim', {}, ''],
  ['a hand-over', { row: { aim: aimAt(['b2', 'b1']) } }, 'leader b1>b2 balance'],
  [
    'a draining leader',
    { row: { aim: aimAt(['b2', 'b1']) }, brokers: { b1: DRAINING } },
    'leader b1>b2 drain',
  ],
  [
    'a leader in maintenance',
    { row: { aim: aimAt(['b2', 'b1']) }, brokers: { b1: { maintenance: MODE } } },
    'leader b1>b2 drain',
  ],
  [
    'a leader against the constraints',
    { row: { aim: aimAt(['b3', 'b2'], 'constraint') }, brokers: zoned('x'), rules: NOT_X },
    'leader b1>+b3 -b1 constraint',
  ],
  ['a copy for balance', { row: { aim: aimAt(['b1', 'b3']) } }, 'follower b2>+b3 -b2 level'],
  ['a copy for zones', { row: { aim: aimAt(['b1', 'b3'], 'zone') } }, 'follower b2>+b3 -b2 zone'],
  [
    'a lost copy',
    { row: { aim: aimAt(['b1', 'b3'], 'restore') }, brokers: { b2: DOWN } },
    'follower b2>+b3 -b2 restore',
  ],
  [
    'a silent copy that moves only for balance',
    { row: { aim: aimAt(['b1', 'b3']) }, brokers: { b2: DOWN } },
    'follower b2>+b3 -b2 level',
  ],
  [
    'a draining copy',
    { row: { aim: aimAt(['b1', 'b3'], 'drain') }, brokers: { b2: DRAINING } },
    'follower b2>+b3 -b2 drain',
  ],
  [
    'a missing copy, which comes first',
    { row: { aim: aimAt(['b1', 'b3', 'b4'], 'restore') } },
    'follower >+b4 restore, follower b2>+b3 -b2 level',
  ],
  [
    'a missing copy that is to lead, which waits for no approval',
    { row: { aim: aimAt(['b3', 'b1', 'b2'], 'restore') } },
    'follower >+b3 restore, leader b1>b3 balance',
  ],
  ['a surplus leader', { row: { aim: aimAt(['b2']) } }, 'leader b1>b2 -b1 balance'],
  [
    'a hand-over and a surplus follower',
    { row: { replicas: THREE, aim: aimAt(['b2', 'b1']) } },
    'leader b1>b2 balance, follower b3> -b3 surplus',
  ],
  [
    'the extra copy of a failed attempt',
    { row: { replicas: THREE, aim: aimAt(['b3', 'b1']), failedMoves: 1 } },
    'leader b1>b3 -b2 balance',
  ],
  [
    'surplus copies, the worst first',
    {
      row: { replicas: ['b1', 'b2', 'b3', 'b4', 'b5'], inSync: ['b1', 'b2', 'b3', 'b5'], aim: aimAt(['b1']) },
      brokers: { b3: DOWN, b5: DRAINING },
    },
    'follower b3> -b3 surplus, follower b5> -b5 surplus, follower b4> -b4 surplus, follower b2> -b2 surplus',
  ],
  [
    'a move in flight, which counts as finished',
    { row: { replicas: THREE, move: staged({ to: 'b3', drops: 'b1' }), aim: aimAt(['b3', 'b4']) } },
    'follower b2>+b4 -b2 level',
  ],
  [
    'two new copies, of which the leader replaces the leader',
    { row: { aim: { ...aimAt(['b4', 'b3']), leader: 'b3' } } },
    'leader b1>+b3 -b1 balance, follower b2>+b4 -b2 level',
  ],
  [
    'two new copies in one zone',
    { row: { aim: { ...aimAt(['b4', 'b3']), leader: 'b3' } }, brokers: zoned('x', 'x', 'x', 'x') },
    'leader b1>+b3 -b1 balance, follower b2>+b4 -b2 level',
  ],
  [
    'two new copies, each replacing that in its zone',
    { row: { aim: aimAt(['b3', 'b4']) }, brokers: zoned('x', 'y', 'y', 'x') },
    'leader b1>+b3 -b2 balance, follower b1>+b4 -b1 level',
  ],
])('the route of a shard with %s', (_, scene, legs) => {
  expect(route(scene)).toBe(legs);
});

it('only moves for balance, zones, level copies and load are optional', () => {
  expect(REASONS.filter((reason) => isOptional(reason))).toEqual(['balance', 'zone', 'level', 'load']);
});

it.each<[Partial<Assignment>, string[], boolean]>([
  [{ replicas: ['b2', 'b1'], leader: 'b1' }, ['b1', 'b2'], false],
  [{}, ['b2', 'b1'], true],
  [{}, ['b1', 'b3'], true],
  [{}, THREE, true],
  [{ move: staged() }, ['b1', 'b2'], true],
])('a row with %j is still on its way to %j: %s', (row, replicas, isOnItsWay) => {
  expect('aim' in withAim(rowOf({ ...row, aim: aimAt(['b5']) }), aimAt(replicas))).toBe(isOnItsWay);
});

it.each<[string, Scene, Aim | undefined]>([
  ['ends an aim for balance', { row: { aim: aimAt(['b2', 'b3']) } }, undefined],
  [
    'keeps the drain of a leader to a follower',
    { row: { aim: aimAt(['b2', 'b1']) }, brokers: { b1: { maintenance: MODE } } },
    aimAt(['b2', 'b1']),
  ],
  [
    'keeps a needed hand-over without the copy for balance',
    { row: { replicas: THREE, aim: aimAt(['b2', 'b1', 'b4']) }, brokers: { b1: { maintenance: MODE } } },
    { leader: 'b2', replicas: THREE, reason: 'drain' },
  ],
  [
    'keeps a restore',
    { row: { aim: aimAt(['b3', 'b1'], 'restore') }, brokers: { b2: DOWN } },
    aimAt(['b1', 'b3'], 'restore'),
  ],
  [
    'keeps the drain of a leader',
    { row: { aim: aimAt(['b3', 'b4'], 'drain') }, brokers: { b1: DRAINING } },
    { leader: 'b3', replicas: ['b2', 'b3'], reason: 'drain' },
  ],
  [
    'keeps the drop of a surplus copy',
    { row: { replicas: THREE, aim: aimAt(['b2', 'b1']) } },
    aimAt(['b1', 'b2'], 'surplus'),
  ],
])('giving up optional moves %s', (_, scene, aim) => {
  expect(withoutOptional(rowOf(scene.row), brokersOf(scene.brokers), {}).aim).toEqual(aim);
});
