import { expect, it } from 'vitest';
import type { Assignment, Move } from '../../../placement/model/index.ts';
import { dropAtCutOver } from '../../../placement/walk/replica-to-remove.ts';
import { assignment } from '../../support/rows.ts';
import { aimAt, DOWN, DRAINING, other, passOver, type Scene } from '../support/scene.ts';

const zoned = (...zones: string[]) => Object.fromEntries(zones.map((zone, i) => [`b${i + 1}`, { zone }]));
const BUSY_B2 = [other(1, ['b2'])];

function dropped(scene: Scene, move: Partial<Move> = {}): string | null {
  const { pass, row } = passOver({ ...scene, row: { replicas: ['b1', 'b2', 'b3'], ...scene.row } });
  return dropAtCutOver(pass, row, { to: 'b3', drops: null, ...move });
}

it.each<[string, Scene, string | null]>([
  ['none within the replication factor', { rules: { replicationFactor: 3 } }, null],
  ["a follower's rather than the old leader's", {}, 'b2'],
  ['the first by id among equals', { row: { replicas: ['b1', 'b4', 'b2', 'b3'] } }, 'b2'],
  ['a stale one first', { row: { inSync: ['b2', 'b3'], aim: aimAt(['b3', 'b1']) } }, 'b1'],
  ['a draining one before a stale one', { brokers: { b1: DRAINING }, row: { inSync: ['b1', 'b3'] } }, 'b1'],
  ['a lost one before a draining one', { brokers: { b1: DOWN, b2: DRAINING } }, 'b1'],
  ['one that the aim gives up', { row: { aim: aimAt(['b3', 'b2']) }, brokers: zoned('x', 'y', 'y') }, 'b1'],
  ['one in the zone of the new leader', { brokers: zoned('y', 'x', 'y'), others: BUSY_B2 }, 'b1'],
  ['that on the broker with the most copies of the resource', { others: [other(1, ['b1'])] }, 'b1'],
  [
    'that on the broker with the most for its weight',
    { others: BUSY_B2, brokers: { b2: { weight: 3 } } },
    'b1',
  ],
])('the copy that a cut-over chooses to drop is %s', (_, scene, id) => {
  expect(dropped(scene)).toBe(id);
});

it('copies of other resources decide what a cut-over drops only if those of its own are level', () => {
  const drop = (others: Assignment[]) => {
    const { pass, row } = passOver({ row: { replicas: ['b1', 'b2', 'b3'] }, others });
    for (const n of [0, 1]) pass.cluster.setAssignment(`stream:t/${n}`, assignment(`stream:t/${n}`, ['b1']));
    return dropAtCutOver(pass, row, { to: 'b3', drops: null });
  };
  expect([drop([]), drop(BUSY_B2)]).toEqual(['b1', 'b2']);
});

it.each<[string, Scene, string]>([
  ['stands among fit copies', {}, 'b1'],
  ['stands if it is unfit itself', { brokers: { b1: DRAINING, b2: DOWN } }, 'b1'],
  ['gives way to a stale copy without an aim', { row: { inSync: ['b1', 'b3'] } }, 'b2'],
  [
    'stands beside a stale copy that the aim deals with',
    { row: { inSync: ['b1', 'b3'], aim: aimAt(['b3', 'b4']) } },
    'b1',
  ],
  [
    'gives way to a lost copy in spite of an aim',
    { brokers: { b2: DOWN }, row: { aim: aimAt(['b3', 'b2']) } },
    'b2',
  ],
])('the planned drop of a cut-over %s', (_, scene, id) => {
  expect(dropped(scene, { drops: 'b1' })).toBe(id);
});

it('a hand-over that made no copy leaves a surplus one to the layout, unless the shard is ephemeral', () => {
  expect([dropped({}, { copied: false }), dropped({ rules: { durable: false } }, { copied: false })]).toEqual(
    [null, 'b2'],
  );
});
