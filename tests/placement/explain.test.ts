import { expect, it } from 'vitest';
import { explainInFile, explainShard } from '../../placement/plan/explain.ts';
import { keptReasons } from '../../placement/plan/kept-reasons.ts';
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
import type { Assignment, PlacementSnapshot, Reports } from '../../placement/model/index.ts';
import { Cluster } from '../../placement/walk/index.ts';

const explain = (rows: PlacementSnapshot, reports: Reports) =>
  explainShard(new Cluster(rows), rows.nowMs, reports, SHARD);
const waitsOf = (scene: Scene) =>
  explain(snapshotOf(scene), reportsOf(scene))?.waiting.map(({ reason }) => reason);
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
  expect(explain(rows, NO_REPORTS)).toMatchObject({ moves: [], next: [], waiting: [] });
});

it('a move in flight is not said to wait for a pause', () => {
  expect(waitsOf({ row: { move: staged() }, facts: { stops: [paused('broker', 'b2')] } })).toEqual([]);
});

it('while an event settles, only a shard of a file is explained by the layout that would answer it', () => {
  const rows = snapshotOf({
    brokers: { b1: DRAINING },
    facts: { layout: layoutHeader(), events: [pending('broker_drained')] },
  });
  expect(explain(rows, NO_REPORTS)?.moves).toEqual([]);
  expect(explainInFile(rows, NO_REPORTS, SHARD)?.moves[0]).toMatchObject({
    reason: 'drain',
    state: 'settling',
  });
  expect(plan(rows, NO_REPORTS).layout?.id).toBe(2);
});

it('the explanation of a shard tells the move that starts from those behind it', () => {
  const states = (row: Partial<Assignment>) =>
    explain(snapshotOf({ row, facts: { layout: layoutHeader() } }), NO_REPORTS)?.moves.map(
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

it.each<[string, Scene]>([
  ['starts', { row: { aim: SWAP } }],
  ['in_flight', { row: { move: staged() } }],
  ['awaits_approval', { row: { aim: SWAP }, policy: { approval: 'rebalance' } }],
])('a move of the stored layout is explained as the plan shows it: %s', (state, scene) => {
  const rows = snapshotOf({ ...scene, facts: { layout: layoutHeader() } });
  const { moves, steps } = plan(rows, NO_REPORTS);
  expect(moves).toMatchObject([{ state }]);
  expect(explain(rows, NO_REPORTS)).toMatchObject({
    moves: moves.map((move) => ({ ...move, why: { rule: move.why.rule } })),
    next: steps.map(({ step }) => ({ step })),
  });
});

it('explanations share their counts until a row or a fact changes, or time passes', () => {
  const cluster = new Cluster(snapshotOf({}));
  let known = keptReasons(cluster, 0, NO_REPORTS);
  const isRenewed = (nowMs: number, reports = NO_REPORTS) =>
    known !== (known = keptReasons(cluster, nowMs, reports));
  cluster.facts = { ...cluster.facts };
  expect(isRenewed(1)).toBe(false);
  cluster.setAssignment(SHARD, { ...cluster.assignments.get(SHARD)!, leader: 'b2' });
  expect(isRenewed(1)).toBe(true);
  cluster.facts = { ...cluster.facts, layout: layoutHeader({ id: 9 }) };
  expect(isRenewed(1)).toBe(true);
  expect(isRenewed(60_000)).toBe(true);
  expect(isRenewed(60_000, { ...NO_REPORTS, late: new Set(['b1']) })).toBe(true);
});
