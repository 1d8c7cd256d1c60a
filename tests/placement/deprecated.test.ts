// What programs written for release 0.0.0 rely on.
import { expect, it } from 'vitest';
import {
  abandonRefusal,
  clusterFile,
  DEFAULT_POLICY,
  explainShard,
  moveRow,
  NO_CAP,
  operator,
  PhaseMark,
  plan,
  planAndFollow,
  planFile,
  shares,
  simulate,
  writeStep,
} from '../../placement/index.ts';
import { assignment, importedBroker, replicated } from '../support/rows.ts';

const { approval: _approval, copyTolerance: _tolerance, rejoinLost: _rejoinLost, ...older } = DEFAULT_POLICY;
const SHARD = 'stream:s/0';
const ROWS = {
  brokers: [importedBroker('b1'), importedBroker('b2')],
  resources: [replicated('s', 2)],
  assignments: [assignment(SHARD, ['b1', 'b2']), assignment('stream:s/1', ['b1', 'b2'])],
  policy: { ...older, settleMs: 0 },
};
const SNAPSHOT = { ...ROWS, nowMs: 60_000, firstRegisteredAtMs: 0, phase: 1 };
const REPORTS = { shards: new Map(), leasedUntilMs: new Map() };

it('plans and explains rows that have no layout, events or newer keys', () => {
  const made = plan(SNAPSHOT, REPORTS);
  expect(made.steps).toMatchObject([{ role: 'leader', from: 'b1', to: 'b2' }]);
  expect(planAndFollow(SNAPSHOT, REPORTS)).toEqual({ plan: made, quiet: null });
  const [{ shard }] = made.steps;
  expect(explainShard(SNAPSHOT, REPORTS, shard)?.next).toEqual(made.steps);
  expect(explainShard(SNAPSHOT, REPORTS, shard, { ...made, steps: [] })?.next).toEqual([]);
  expect(abandonRefusal(SNAPSHOT, REPORTS, SHARD)).toContain('b1');
});

it('operator starts and cancels a move, and moveRow keeps only its fields', () => {
  expect(operator.cancelMove(SNAPSHOT, REPORTS, SHARD)).toHaveProperty('refused');
  const step = operator.startMove(SNAPSHOT, REPORTS, { shard: SHARD, role: 'leader', from: null, to: 'b2' });
  const row = writeStep(ROWS.assignments[0], step, { maxGeneration: 1, phase: 1 });
  expect(row.move).toMatchObject({ from: 'b1', to: 'b2' });
  expect(moveRow({ ...row.move, more: 1 })).toEqual(row.move);
  const moving = { ...SNAPSHOT, assignments: [row, ROWS.assignments[1]] };
  expect(operator.cancelMove(moving, REPORTS, SHARD)).toMatchObject({ step: 'abandon' });
});

it('simulate and planFile take the planner of the package as an object, and refuse another', () => {
  const file = { version: 1, ...ROWS };
  const current = clusterFile({ ...ROWS, policy: { ...DEFAULT_POLICY, settleMs: 0 } });
  const options = { events: [], maxPasses: 100 };
  expect(simulate(file, options, { plan, ...operator })).toEqual(simulate(current, options));
  expect(planFile(file, { plan })).toEqual(planFile(current));
  const own = { plan: (...args) => plan(...args) };
  expect(() => simulate(file, options, own)).toThrow('of your own');
  expect(() => planFile(file, own)).toThrow('of your own');
});

it('shares sums the floors, counts the open brokers and says whether a cap binds', () => {
  const brokers = { live: Uint8Array.of(1, 1, 1, 0), weight: Int32Array.of(1, 1, 1, 1) };
  const capped = (cap: number) => shares(10, { ...brokers, cap: Int32Array.of(cap, NO_CAP, NO_CAP, 0) });
  expect(capped(4)).toMatchObject({ whole: 9, open: 3, capped: false });
  expect(capped(3)).toMatchObject({ whole: 9, open: 2, capped: true });
});

it('PhaseMark tells different rows apart', () => {
  const markOf = (id: string) => {
    const mark = new PhaseMark(older);
    mark.add(importedBroker(id));
    return mark.text;
  };
  expect(markOf('b1')).toMatch(/^[\da-f]{16}$/);
  expect(markOf('b1')).toBe(markOf('b1'));
  expect(markOf('b1')).not.toBe(markOf('b2'));
});
