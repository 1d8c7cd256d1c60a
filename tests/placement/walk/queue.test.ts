import { expect, it } from 'vitest';
import type { Assignment, Resource } from '../../../placement/model/index.ts';
import type { MoveQueue } from '../../../placement/walk/index.ts';
import { staged } from '../../support/rows.ts';
import { aimAt, DRAINING, joining, other, passOver } from '../support/scene.ts';

const BROKERS = { b4: DRAINING, b5: { zone: 'x' } };
const queueOf = (others: Assignment[], rules: Partial<Resource> = {}) =>
  passOver({ others, brokers: BROKERS, rules: { constraints: { notZones: ['x'] }, ...rules } }).pass.cluster
    .queue;
const SWAP = aimAt(['b2', 'b1']);

it('the queue orders moves by urgency, totals last, then by failures, leaders first, and by shard number', () => {
  const rows = [
    other(20, ['b4', 'b2'], { aim: aimAt(['b3', 'b2'], 'drain') }),
    other(19, ['b1', 'b4'], { aim: aimAt(['b1', 'b3'], 'drain') }),
    other(16, ['b1', 'b2'], { aim: aimAt(['b1'], 'surplus') }),
    other(17, ['b1'], { aim: aimAt(['b1', 'b2'], 'restore') }),
    other(18, ['b1', 'b2'], { aim: aimAt(['b1'], 'surplus') }),
    other(15, ['b1', 'b5'], { aim: aimAt(['b1', 'b3'], 'constraint') }),
    other(9, ['b1', 'b2'], { aim: SWAP }),
    other(10, ['b1', 'b2'], { aim: SWAP }),
    other(4, ['b1', 'b2'], { aim: SWAP, failedMoves: 1 }),
    other(3, ['b1', 'b2'], { aim: { ...SWAP, forTotals: true } }),
    other(2, ['b1', 'b2'], { aim: aimAt(['b1', 'b3'], 'zone') }),
    other(1, ['b1', 'b2'], { aim: aimAt(['b1', 'b3'], 'level') }),
  ];
  expect(
    queueOf(rows.toReversed())
      .list()
      .map(({ row }) => row),
  ).toEqual(rows);
});

const MIXED = [
  other(1, ['b1', 'b2', 'b3'], { move: staged({ to: 'b3', copied: true, drops: 'b1' }) }),
  other(2, ['b1', 'b2'], { aim: aimAt(['b1'], 'surplus') }),
  other(3, ['b1', 'b2'], { aim: SWAP }),
  other(4, ['b1', 'b2'], { aim: aimAt(['b1', 'b3']) }),
  other(5, ['b1', 'b2'], { aim: aimAt(['b2']), inSync: ['b1'] }),
];
const numbersIn = ({ lanes }: MoveQueue) =>
  Object.values(lanes).map((lane) => lane.map(({ number }) => number));

it('each move is in the lane of its slot, and the copy that a failed attempt left needs a copy slot again', () => {
  const queue = queueOf(MIXED);
  expect(numbersIn(queue)).toEqual([[1], [2], [3], [5, 4]]);
  expect(queue.left).toEqual({ leaderMoves: 3, copies: 3, optional: 3, needed: 1 });
});

it('no move of an ephemeral shard waits for a copy slot', () => {
  expect(numbersIn(queueOf(MIXED.slice(1), { durable: false }))).toEqual([[], [2], [3, 5, 4], []]);
});

it('a queue that is updated row by row equals one that is built at once, and ends empty', () => {
  const rows = [...MIXED, other(6, ['b1', 'b2', 'b3'], { aim: aimAt(['b1'], 'surplus') })];
  const queue = queueOf([]);
  const built = queueOf(rows);
  for (const row of [...rows.toReversed(), ...rows]) queue.update(row.shard, row);
  expect([numbersIn(queue), queue.left]).toEqual([numbersIn(built), built.left]);
  expect(queue.lanes.drops).toEqual(built.lanes.drops);
  for (const [i, row] of rows.entries()) {
    expect(queue.isEmpty).toBe(false);
    queue.update(row.shard, i % 2 === 0 ? undefined : other(i + 1, ['b1'], { aim: aimAt(['b1']) }));
  }
  expect([queue.isEmpty, numbersIn(queue).flat(), Object.values(queue.left)]).toEqual([
    true,
    [],
    [0, 0, 0, 0],
  ]);
});

it.each<[string, Partial<Assignment>, boolean]>([
  ['a missing copy', { replicas: ['b1'], aim: aimAt(['b1', 'b2'], 'restore') }, true],
  ['a hand-over that drops a copy', { aim: aimAt(['b2']) }, false],
  [
    'a hand-over to a copy that is still joining',
    { inSync: ['b1'], move: joining({ from: null, to: 'b2', drops: null }), aim: aimAt(['b2']) },
    false,
  ],
])('whether %s needs a copy slot', (_, fields, copied) => {
  expect(queueOf([other(1, ['b1', 'b2'], fields)]).list()).toMatchObject([{ copied }]);
});
