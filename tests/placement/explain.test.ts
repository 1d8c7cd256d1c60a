import { expect, it } from 'vitest';
import { explainShard } from '../../placement/plan/explain.ts';
import { plan } from '../../placement/plan/plan.ts';
import { layoutHeader, staged } from '../support/rows.ts';
import { NO_REPORTS } from './support/rows.ts';
import {
  aimAt,
  DOWN,
  DRAINING,
  other,
  paused,
  pending,
  reportsOf,
  SHARD,
  snapshotOf,
  type Scene,
} from './support/scene.ts';
import type { Assignment } from '../../placement/model/index.ts';

const waitsOf = (scene: Scene) =>
  explainShard(snapshotOf(scene), reportsOf(scene), SHARD)?.waiting.map(({ reason }) => reason);
const SWAP = aimAt(['b2', 'b1']);

it.each<[string, Scene]>([
  ['paused', { policy: { paused: true } }],
  ['too_few_in_sync', { row: { inSync: ['b1'] }, rules: { minInSync: 2 } }],
  [
    'awaits_approval',
    { row: { aim: SWAP }, policy: { approval: 'rebalance' }, facts: { layout: layoutHeader() } },
  ],
  [
    'broker_paused',
    { row: { aim: SWAP }, facts: { layout: layoutHeader(), stops: [paused('broker', 'b2')] } },
  ],
  ['leased', { brokers: { b1: DOWN }, leasedUntilMs: { b1: 9 } }],
])('the explanation of a shard says once that it waits: %s', (reason, scene) => {
  expect(waitsOf(scene)?.filter((each) => each === reason)).toEqual([reason]);
});

it('the explanation of a shard has nothing about other shards', () => {
  const others = [other(1, ['b1', 'b2'], { aim: SWAP }), other(2, ['b3'])];
  const rows = snapshotOf({ others, brokers: { b3: DOWN }, facts: { layout: layoutHeader() } });
  expect(explainShard(rows, NO_REPORTS, SHARD)).toMatchObject({ moves: [], next: [], waiting: [] });
});

it('a move in flight is not said to wait for a pause', () => {
  expect(waitsOf({ row: { move: staged() }, facts: { stops: [paused('broker', 'b2')] } })).toEqual([]);
});

it('while an event settles, a shard is explained by the layout that would answer it', () => {
  const rows = snapshotOf({
    brokers: { b1: DRAINING },
    facts: { layout: layoutHeader(), events: [pending('broker_drained')] },
  });
  expect(explainShard(rows, NO_REPORTS, SHARD)?.moves[0]).toMatchObject({
    reason: 'drain',
    state: 'settling',
  });
  expect(plan(rows, NO_REPORTS).layout?.id).toBe(2);
});

it('the explanation of a shard tells the move that starts from those behind it', () => {
  const states = (row: Partial<Assignment>) =>
    explainShard(snapshotOf({ row, facts: { layout: layoutHeader() } }), NO_REPORTS, SHARD)?.moves.map(
      ({ state }) => state,
    );
  expect(states({ replicas: ['b1', 'b2', 'b3', 'b4'], aim: aimAt(['b1', 'b2'], 'surplus') })).toEqual([
    'starts',
    'earlier_move',
  ]);
  expect(states({ replicas: ['b1'], aim: aimAt(['b2', 'b1'], 'restore') })).toEqual([
    'starts',
    'earlier_move',
  ]);
});
