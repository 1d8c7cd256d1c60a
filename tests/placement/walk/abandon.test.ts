import { expect, it } from 'vitest';
import type { StepName } from '../../../placement/model/index.ts';
import type { Pass } from '../../../placement/walk/index.ts';
import { advanceMove } from '../../../placement/walk/moves.ts';
import { staged } from '../../support/rows.ts';
import { DOWN, DRAINING, joining, MODE, passOver, type Scene } from '../support/scene.ts';

const THREE = ['b1', 'b2', 'b3'];
const MOVE = staged({ to: 'b3', copied: true, drops: 'b1', startedAtMs: 0, progressAtMs: 0 });
const COPYING = { replicas: THREE, inSync: ['b1', 'b2'], move: MOVE };
const FENCED = { ...COPYING, state: 'draining', move: { ...MOVE, step: 'fenced' } } as const;
const RESTORING = { ...COPYING, move: joining({ reason: 'restore' }) };
const LATE = { nowMs: 3_000_000 };
const NOT_X = { constraints: { notZones: ['x'] } };

function advanced(scene: Scene): Pass {
  const { pass, row } = passOver({ row: COPYING, ...scene });
  advanceMove(pass, row);
  return pass;
}

it.each<[string, Scene, string, number, boolean]>([
  [
    'its destination breaks a constraint',
    { brokers: { b3: { zone: 'x' } }, rules: NOT_X },
    'constraint',
    0,
    false,
  ],
  [
    'its next leader is in maintenance',
    { brokers: { b3: { maintenance: MODE } } },
    'destination_gone',
    0,
    false,
  ],
  ['its destination is down', { brokers: { b3: DOWN } }, 'destination_gone', 0, false],
  ['the copy that it restores is back', { row: RESTORING }, 'copy_returned', 0, false],
  [
    'its leader does not confirm',
    { row: { ...COPYING, inSync: THREE, state: 'assigning' }, unconfirmed: 'leader' },
    'leader_unconfirmed',
    1,
    false,
  ],
  ['it stalls', { facts: { nowMs: 120_000 } }, 'stall', 1, true],
  ['it takes too long', { facts: LATE }, 'timeout', 1, true],
  ['its fence takes too long', { row: FENCED, facts: LATE }, 'fence_timeout', 1, true],
])(
  'a move is abandoned, and only the side at fault is blamed, if %s',
  (_, scene, rule, failedMoves, blamesDestination) => {
    const [step] = advanced(scene).steps;
    expect(step).toMatchObject({ step: 'abandon', drops: 'b3', why: { rule }, next: { failedMoves } });
    expect(step?.next.failures).toEqual(
      blamesDestination ? [{ to: 'b3', times: 1, atMs: scene.facts?.nowMs }] : undefined,
    );
  },
);

it('a fence ends at once if its destination leaves the in-sync set, and the destination keeps its copy', () => {
  const [step] = advanced({ row: FENCED, report: { destinationFellBehind: true } }).steps;
  expect(step).toMatchObject({ step: 'abandon', why: { rule: 'destination_behind' } });
  expect(step?.next).toMatchObject({ leader: 'b1', replicas: THREE, failures: [{ to: 'b3', times: 1 }] });
});

it.each<[string, Scene, StepName | undefined]>([
  [
    'its destination leaves the in-sync set while its fenced leader is down',
    { row: FENCED, report: { destinationFellBehind: true }, brokers: { b1: DOWN } },
    undefined,
  ],
  [
    'only a copy goes to a broker in maintenance',
    { row: { ...COPYING, move: joining() }, brokers: { b3: { maintenance: MODE } } },
    undefined,
  ],
  ['its next leader is only cordoned', { brokers: { b3: { cordon: MODE } } }, undefined],
  ['maintenance begins after the fence', { row: FENCED, brokers: { b3: { maintenance: MODE } } }, undefined],
  ['its destination registers again before the fence', { report: { destinationRenewed: true } }, undefined],
  ['the copy that it restores is back but stale', { row: { ...RESTORING, inSync: ['b1'] } }, undefined],
  [
    'the copy that it restores is back but draining',
    { row: RESTORING, brokers: { b2: DRAINING } },
    undefined,
  ],
  [
    'it restores by a move of the leadership',
    { row: { ...COPYING, move: { ...MOVE, reason: 'restore' } } },
    undefined,
  ],
  ['it is late but in sync', { row: { ...COPYING, inSync: THREE }, facts: LATE }, 'fence'],
  [
    'it is late but drained',
    { row: { ...FENCED, inSync: THREE }, facts: LATE, report: { drained: true } },
    'cutOver',
  ],
  [
    'a copy is ready under an unconfirmed leader',
    { row: { replicas: THREE, move: joining() }, unconfirmed: 'leader' },
    'seat',
  ],
  [
    'its successor is ready but the leader is down',
    { row: { ...COPYING, inSync: THREE }, brokers: { b1: DOWN } },
    undefined,
  ],
])('a move is not abandoned if %s', (_, scene, step) => {
  expect(advanced(scene).steps[0]?.step).toBe(step);
});

it('a copying move is looked at again when it would stall or time out, whichever is first', () => {
  const policy = { moveStallMs: 100, moveTimeoutMs: 1_000 };
  const due = (progressAtMs: number) =>
    advanced({ policy, report: { progressAtMs }, facts: { nowMs: progressAtMs } }).nextDeadlineMs;
  expect([due(50), due(999)]).toEqual([150, 1_000]);
});

it('a stall counts from the last progress in the row, and the time-out from the start', () => {
  const row = { ...COPYING, move: { ...MOVE, startedAtMs: 10, progressAtMs: 950 } };
  const pass = advanced({
    row,
    policy: { moveStallMs: 100, moveTimeoutMs: 1_000 },
    facts: { nowMs: 960 },
    report: { progressAtMs: 20 },
  });
  expect([pass.steps, pass.nextDeadlineMs]).toEqual([[], 1_010]);
});

it('a copy that is nearly complete is dropped if its move is abandoned before the fence', () => {
  expect(advanced({ facts: LATE, report: { lagRecords: 1 } }).steps).toMatchObject([
    { drops: 'b3', requires: [], next: { state: 'active' } },
  ]);
});

it('a complete copy is dropped after the fence if its broker may no longer have it', () => {
  expect(advanced({ row: { ...FENCED, inSync: THREE }, brokers: { b3: DRAINING } }).steps).toMatchObject([
    { drops: 'b3' },
  ]);
});
