import { expect, it } from 'vitest';
import { byRule } from '../../../placement/walk/index.ts';
import { mayLead, place, promote, vacancies } from '../../../placement/walk/promote.ts';
import { staged } from '../../support/rows.ts';
import { aimAt, brokersOf, DOWN, DRAINING, joining, passOver, SHARD, type Scene } from '../support/scene.ts';

const THREE = ['b1', 'b2', 'b3'];
const LOST = { brokers: { b1: DOWN } };
const FENCED = { state: 'draining', move: staged({ step: 'fenced' }) } as const;
const WHY = byRule('test', '');

it.each<[string, Scene, boolean, string?]>([
  ['its leader is down', LOST, true],
  ['its leader is only silent', { unheard: ['b1'] }, false],
  [
    'the lease of its leader has just ended',
    { ...LOST, leasedUntilMs: { b1: 5 }, facts: { nowMs: 5 } },
    true,
  ],
  [
    'the lease of its leader is about to end',
    { ...LOST, leasedUntilMs: { b1: 5 }, facts: { nowMs: 4 } },
    false,
    'leased',
  ],
  ['its drained leader can hand over', { ...LOST, row: FENCED, report: { drained: true } }, false],
  [
    'a leased leader claims to have drained without a fence',
    { ...LOST, row: { move: staged() }, report: { drained: true }, leasedUntilMs: { b1: 5 } },
    false,
    'leased',
  ],
  ['a new process does not confirm it', { unconfirmed: 'before' }, true, 'leader_unconfirmed'],
  [
    'a process that has served it does not confirm it',
    { unconfirmed: 'leader' },
    false,
    'leader_unconfirmed',
  ],
  [
    'it is ephemeral and not confirmed',
    { unconfirmed: 'never', rules: { durable: false } },
    false,
    'leader_unconfirmed',
  ],
])('whether a shard needs a new leader if %s', (_, scene, isVacant, reason) => {
  const { pass } = passOver(scene);
  expect([vacancies(pass).has(SHARD), pass.waiting.get(SHARD)?.reason]).toEqual([isVacant, reason]);
});

it('a durable shard may be led only by another copy in sync that was heard', () => {
  const { pass, row } = passOver({ row: { replicas: [...THREE, 'b4'], inSync: THREE }, unheard: ['b3'] });
  expect([...brokersOf().keys()].filter((id) => mayLead(pass, row, id))).toEqual(['b2']);
});

it('an ephemeral shard may be led by any copy, or by a broker with capacity that meets its constraints', () => {
  const { pass, row } = passOver({
    brokers: { b1: DOWN, b2: { maxShards: 1, zone: 'x' }, b3: { maxShards: 0 }, b4: { zone: 'x' } },
    rules: { durable: false, constraints: { notZones: ['x'] } },
    row: { inSync: [] },
  });
  expect([...brokersOf().keys()].filter((id) => mayLead(pass, row, id))).toEqual(['b2', 'b5']);
});

const COPYING = { replicas: [...THREE, 'b4'], inSync: THREE };
const TO_B4 = joining({ from: 'b3', to: 'b4', drops: 'b3' });
const LEADER_TO_B4 = staged({ to: 'b4', copied: true });

it.each<[string, Scene, object]>([
  [
    'leaves the dead leader in sync for a comparison, and blames nobody',
    {},
    {
      drops: null,
      opensEpoch: true,
      requires: [{ broker: 'b2', allowDraining: false }],
      next: { replicas: ['b1', 'b2'], inSync: ['b1', 'b2'], state: 'assigning', failedMoves: 0 },
    },
  ],
  [
    'may go to a draining broker',
    { brokers: { b1: DOWN, b2: DRAINING } },
    { requires: [{ allowDraining: true }] },
  ],
  [
    'keeps the shard from a leader that hangs',
    { brokers: {}, facts: { nowMs: 7 } },
    { next: { inSync: ['b1', 'b2'], failedMoves: 1, failures: [{ to: 'b1', times: 1, atMs: 7 }] } },
  ],
  [
    'lets a copy between two others go on',
    { row: { ...COPYING, move: TO_B4 } },
    { drops: null, next: { move: TO_B4 } },
  ],
  [
    'ends and drops a copy to a draining broker',
    { row: { ...COPYING, move: TO_B4 }, brokers: { b1: DOWN, b4: DRAINING } },
    { drops: 'b4', next: { move: null } },
  ],
  [
    'drops the incomplete copy of a leader move',
    { row: { ...COPYING, move: LEADER_TO_B4 } },
    { drops: 'b4', next: { move: null } },
  ],
  [
    'keeps the complete copy of a leader move',
    { row: { replicas: COPYING.replicas, move: LEADER_TO_B4 } },
    { drops: null, next: { move: null } },
  ],
  [
    'keeps a stale copy that was there before the move',
    { row: { ...COPYING, move: { ...LEADER_TO_B4, copied: false } } },
    { drops: null },
  ],
  [
    "of an ephemeral shard replaces the old leader's copy",
    { row: { replicas: ['b1', 'b3'] }, rules: { durable: false } },
    { drops: 'b1', next: { replicas: ['b2', 'b3'], inSync: ['b3', 'b2'] } },
  ],
])('a promotion %s', (_, scene, step) => {
  const { pass, row } = passOver({ ...LOST, ...scene });
  promote(pass, row, { to: 'b2', keeps: [] }, WHY);
  expect(pass.steps).toMatchObject([step]);
});

it("a promotion of an ephemeral shard keeps the old leader's copy if the layout does", () => {
  const { pass, row } = passOver({ ...LOST, rules: { durable: false } });
  promote(pass, row, { to: 'b3', keeps: ['b1'] }, WHY);
  expect(pass.steps[0]?.next.replicas).toEqual(['b3', 'b1', 'b2']);
});

it('a new shard depends on all its brokers, takes their capacity, and has an aim only if it is not in its place', () => {
  const { pass } = passOver({ brokers: { b4: { maxShards: 2 } } });
  place(pass, { shard: 'stream:s/1', ...aimAt(['b3', 'b4'], 'new') }, ['b3', 'b4'], WHY);
  place(pass, { shard: 'stream:s/2', ...aimAt(['b5', 'b4']) }, ['b3', 'b4'], WHY);
  expect(pass.steps.map(({ aim }) => aim)).toEqual([undefined, aimAt(['b5', 'b4'])]);
  expect(pass.steps[0]?.requires.map(({ broker }) => broker)).toEqual(['b3', 'b4']);
  expect([pass.freeCapacity('b4'), [...pass.written.keys()]]).toEqual([0, ['stream:s/2']]);
});

it('a promotion of the destination of a move keeps its new copy', () => {
  const row = { inSync: ['b1'], move: staged({ copied: true }) };
  const made = passOver({ ...LOST, row, rules: { durable: false } });
  promote(made.pass, made.row, { to: 'b2', keeps: [] }, WHY);
  expect(made.pass.steps).toMatchObject([{ drops: null, next: { inSync: ['b2'] } }]);
});
