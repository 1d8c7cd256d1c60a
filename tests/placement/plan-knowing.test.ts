import { expect, it } from 'vitest';
import { plan, planKnowing } from '../../placement/plan/index.ts';
import { runWholePass } from '../../placement/planner.ts';
import { Solver } from '../../placement/solver.ts';
import { Cluster, Pass } from '../../placement/walk/index.ts';
import { cluster, place, racks } from './layout/support.ts';
import { broker, NO_REPORTS } from './support/rows.ts';

/** A balanced cluster with its layout stored. It has too few brokers for three copies, which the layout finds. */
function settled() {
  const { end } = place(cluster(racks('AB'), [{ name: 's', shards: 30, factor: 3 }]));
  return { ...end, layout: plan(end, NO_REPORTS).layout };
}

/** Returns the rows, and what the planner of their passes remembers. */
function planned() {
  const rows = new Cluster(settled());
  const solver = new Solver();
  runWholePass(new Pass(rows, 0, NO_REPORTS), solver);
  return { rows, memo: structuredClone(solver.memo) };
}

it('repeats the findings of the stored layout, and computes no other', () => {
  const { rows, memo } = planned();
  const made = planKnowing(rows, 0, NO_REPORTS, memo);
  expect(made).toEqual(plan(rows.snapshotAt(0), NO_REPORTS));
  expect([made.waiting, made.conflicts, made.unspread].flat()).not.toEqual([]);
  // Every layout makes lists of its own.
  expect(made.conflicts).toBe(memo.findings.conflicts);
});

it('shows the moves of an event that waits for its layout', () => {
  const { rows, memo } = planned();
  rows.setBroker('b3', broker('b3', { zone: 'B' }));
  const event = { cause: { event: 'broker_joined', broker: 'b3' }, atMs: 0, serial: 1 };
  rows.facts = { ...rows.facts, events: [event] };
  const made = plan(rows.snapshotAt(0), NO_REPORTS);
  expect(made.moves).not.toEqual([]);
  expect(planKnowing(rows, 0, NO_REPORTS, memo)).toEqual(made);
});

it('does not repeat the findings of an earlier layout', () => {
  const { rows, memo } = planned();
  const { layout } = rows.facts;
  rows.facts = { ...rows.facts, layout: { ...layout, id: layout.id + 1 } };
  expect(planKnowing(rows, 0, NO_REPORTS, memo).conflicts).not.toBe(memo.findings.conflicts);
});

it('leaves out only the rivals of each move if asked to', () => {
  const { rows } = planned();
  rows.setBroker('b3', broker('b3', { zone: 'B' }));
  const events = [{ cause: { event: 'broker_joined', broker: 'b3' }, atMs: 0, serial: 1 }];
  rows.facts = { ...rows.facts, events };
  const full = planKnowing(rows, 0, NO_REPORTS, null).moves;
  expect(full.flatMap(({ why }) => why.rejected)).not.toEqual([]);
  expect(planKnowing(rows, 0, NO_REPORTS, null, { omitRivals: true }).moves).toEqual(
    full.map((move) => ({ ...move, why: { ...move.why, rejected: [], runnerUp: null } })),
  );
});
