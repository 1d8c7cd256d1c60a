import { expect, it } from 'vitest';
import { withPulses } from '../../placement/layout/index.ts';
import { plan, planAgain } from '../../placement/plan/index.ts';
import { Cluster } from '../../placement/walk/index.ts';
import { cluster, place, racks } from './layout/support.ts';
import { broker, NO_REPORTS } from './support/rows.ts';

/** A balanced cluster with its layout stored. Two zones cannot keep its policy, which the layout finds. */
function settled() {
  const { end } = place(cluster(racks('AAAAB'), [{ name: 's', shards: 30, factor: 3, policy: 'majority' }]));
  return { ...end, layout: plan(end, NO_REPORTS).layout };
}

/** Returns a plan, and whether a layout was computed for it. */
function read(rows) {
  let isLaidOut = false;
  const made = withPulses(
    () => (isLaidOut = true),
    () => planAgain(rows, 0, NO_REPORTS),
  );
  return { made, isLaidOut };
}

it('computes a layout only for the first reading of a stored one', () => {
  const snapshot = settled();
  const rows = new Cluster(snapshot);
  const made = plan(rows.snapshotAt(0), NO_REPORTS);
  expect(made.unspread).not.toEqual([]);
  expect(read(rows)).toEqual({ made, isLaidOut: true });
  expect(read(rows)).toEqual({ made, isLaidOut: false });
});

it('shows the moves of an event that waits for its layout', () => {
  const rows = new Cluster(settled());
  read(rows);
  rows.setBroker('b6', broker('b6', { zone: 'B' }));
  rows.facts = {
    ...rows.facts,
    events: [{ cause: { event: 'broker_joined', broker: 'b6' }, atMs: 0, serial: 1 }],
  };
  const made = plan(rows.snapshotAt(0), NO_REPORTS);
  expect(made.moves).not.toEqual([]);
  expect([read(rows).made, read(rows).made]).toEqual([made, made]);
});
