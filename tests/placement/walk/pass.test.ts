import { expect, it } from 'vitest';
import { byRule } from '../../../placement/walk/index.ts';
import { startMove } from '../../../placement/walk/moves.ts';
import { staged } from '../../support/rows.ts';
import { DOWN, joining, other, passOver, type Scene } from '../support/scene.ts';

const WHY = byRule('test', '');
const failure = (to: string, atMs: number) => ({ to, times: 1, atMs });

it('a pass asks to be repeated at the earliest time that is still ahead', () => {
  const { pass } = passOver({ facts: { nowMs: 100 } });
  for (const atMs of [100, 99, Infinity]) pass.wakeAt(atMs);
  expect(pass.nextDeadlineMs).toBeNull();
  for (const atMs of [300, 101, 200]) pass.wakeAt(atMs);
  expect(pass.nextDeadlineMs).toBe(101);
});

it('a shard is listed with the first thing that it waits for', () => {
  const { pass, row } = passOver();
  for (const reason of ['first', 'second']) pass.wait(row, reason, '');
  expect([...pass.waiting.values()]).toMatchObject([{ reason: 'first' }]);
});

it('a pass takes a broker with a drain as draining and an unknown one as left', () => {
  const { pass } = passOver({ brokers: { b2: { drain: true }, b3: { ...DOWN, drain: true } } });
  expect(['b1', 'b2', 'b3', 'b9'].map((id) => pass.lifecycle(id))).toEqual([
    'live',
    'draining',
    'down',
    'left',
  ]);
});

it('a step takes and frees capacity and slots for the rest of its pass', () => {
  const cap = { maxShards: 2 };
  const moving = other(1, ['b1', 'b2', 'b3'], { move: joining() });
  const { pass, row } = passOver({ brokers: { b1: cap, b2: cap, b4: cap }, others: [moving] });
  const left = () => [...['b1', 'b2', 'b4'].map((id) => pass.freeCapacity(id)), pass.slots.copies];
  expect(left()).toEqual([0, 0, 2, 1]);
  pass.write(moving, joining(), { move: null }, { step: 'seat', why: WHY });
  expect(left()).toEqual([0, 1, 2, 0]);
  startMove(pass, row, joining({ to: 'b4' }), WHY);
  expect(left()).toEqual([0, 1, 1, 1]);
});

it('a shard gets at most one step in a pass', () => {
  const { pass, row } = passOver();
  startMove(pass, row, staged(), WHY);
  expect(() => startMove(pass, row, staged(), WHY)).toThrow('two steps');
});

it('any step forgets the failures that no longer count', () => {
  const row = { failures: [failure('b3', 4), failure('b4', 4)] };
  const made = passOver({ row, brokers: { b3: { registeredAtMs: 5 } } });
  expect(startMove(made.pass, made.row, staged(), WHY).next.failures).toEqual([failure('b4', 4)]);
});

it('a copy may be dropped only if another one in sync was heard, or the shard is ephemeral', () => {
  const mayDrop = (scene: Scene) => {
    const { pass, row } = passOver(scene);
    return pass.mayDrop(row, 'b2');
  };
  const silent = { unheard: ['b1'] };
  expect(
    [{}, silent, { brokers: { b1: DOWN } }, { ...silent, rules: { durable: false } }].map(mayDrop),
  ).toEqual([true, false, false, true]);
});

it('a move starts its clocks now, and depends on the process of its destination', () => {
  const { pass, row } = passOver({ facts: { nowMs: 77 }, brokers: { b3: { incarnation: 4 } } });
  expect(startMove(pass, row, joining(), WHY)).toMatchObject({
    step: 'join',
    copies: true,
    drops: null,
    opensEpoch: false,
    requires: [{ broker: 'b3', incarnation: 4, allowDraining: false }],
    next: {
      replicas: ['b1', 'b2', 'b3'],
      inSync: ['b1', 'b2'],
      move: joining({ startedAtMs: 77, progressAtMs: 77 }),
    },
  });
});
