import { expect, it } from 'vitest';
import { plan, planAgain } from '../../placement/plan/index.ts';
import { workerLabel } from '../../placement/model/broker/workers.ts';
import { Cluster } from '../../placement/walk/index.ts';
import { cluster, place, racks } from './layout/support.ts';
import { broker, NO_REPORTS, resource } from './support/rows.ts';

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

it('finds out again after another layout, also beside a service that waits for workers', () => {
  const streams = cluster(racks('AAB'), [{ name: 's', shards: 1_200, factor: 3 }]);
  const labels = (name) => workerLabel(`stream:${name}`, 2);
  const services = ['jobs', 'idle'].map((name) =>
    resource(name, 2, { replicationFactor: 1, durable: false, constraints: { brokers: labels(name) } }),
  );
  const brokers = [...streams.brokers, broker('w1', { labels: labels('jobs') })];
  const { end } = place({ ...streams, brokers, resources: [...streams.resources, ...services] });
  const rows = new Cluster({ ...end, layout: plan(end, NO_REPORTS).layout });
  const before = read(rows).conflicts;
  const { layout } = rows.facts;
  const policy = { ...end.policy, zonePolicy: 'majority' };
  rows.facts = { ...rows.facts, policy, layout: { ...layout, id: layout.id + 1 } };
  const { conflicts } = plan(rows.snapshotAt(0), NO_REPORTS);
  expect(conflicts).not.toEqual(before);
  expect(read(rows).conflicts).toEqual(conflicts);
});
