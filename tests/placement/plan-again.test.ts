import { expect, it } from 'vitest';
import { plan, planAgain } from '../../placement/plan/index.ts';
import { Cluster } from '../../placement/walk/index.ts';
import { cluster, place, racks } from './layout/support.ts';
import { broker, NO_REPORTS } from './support/rows.ts';

/** A balanced cluster with its layout stored. It has too few brokers for three copies, which the layout finds. */
function settled() {
  const { end } = place(cluster(racks('AB'), [{ name: 's', shards: 30, factor: 3 }]));
  return { ...end, layout: plan(end, NO_REPORTS).layout };
}

const read = (rows) => planAgain(rows, 0, NO_REPORTS);

it('computes a layout only for the first reading of a stored one', () => {
  const snapshot = settled();
  const rows = new Cluster(snapshot);
  const made = plan(rows.snapshotAt(0), NO_REPORTS);
  expect([made.waiting, made.conflicts, made.unspread].flat()).not.toEqual([]);
  const [first, second] = [read(rows), read(rows)];
  expect([first, second]).toEqual([made, made]);
  // Every layout makes lists of its own.
  expect(second.conflicts).toBe(first.conflicts);
});

it('shows the moves of an event that waits for its layout', () => {
  const rows = new Cluster(settled());
  read(rows);
  rows.setBroker('b3', broker('b3', { zone: 'B' }));
  rows.facts = {
    ...rows.facts,
    events: [{ cause: { event: 'broker_joined', broker: 'b3' }, atMs: 0, serial: 1 }],
  };
  const made = plan(rows.snapshotAt(0), NO_REPORTS);
  expect(made.moves).not.toEqual([]);
  expect([read(rows), read(rows)]).toEqual([made, made]);
});
