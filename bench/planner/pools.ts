/**
 * The CPU time of layouts under constraints, leader zones and modes: 100 brokers in 4 zones, 3 copies a shard.
 *   npm run bench -- pools [shards]
 */
import type { Broker, Resource, PlacementSnapshot } from '../../placement/index.ts';
import { layout } from '../../placement/layout/index.ts';
import { assignment, broker, resource, snapshot } from '../../tests/placement/support/rows.ts';

const SHARDS = Number(process.argv[2] ?? 100_000);
const MODE = { untilMs: 1, reason: '' };
const ON_SSD = { constraints: { brokers: { disk: 'ssd' } } };

/** Prints the figures of a layout, and returns the cluster once it has arrived. */
function measure(name: string, start: PlacementSnapshot): PlacementSnapshot {
  const before = process.cpuUsage();
  const { aims, skipBalancingCopies, ...made } = layout(start);
  const ms = Math.round(process.cpuUsage(before).user / 1_000);
  console.log(
    `${name}: ${ms} ms, ${made.leaderMoves} leaderships, ${made.copies} copies, objective ${JSON.stringify(made.objective.after)}`,
  );
  const rows = new Map(start.assignments.map((row) => [row.shard, row]));
  for (const { shard, replicas } of aims) rows.set(shard, assignment(shard, replicas));
  const header = { ...made, id: 1, revision: 0, madeAtMs: 0, because: [], approved: true, discarded: false };
  const objective = { before: [], after: [] };
  return {
    ...start,
    assignments: [...rows.values()],
    layout: { ...header, objective, ...(skipBalancingCopies && { sparesCopies: skipBalancingCopies }) },
  };
}

function withFirst(of: PlacementSnapshot, patch: Partial<Broker>): PlacementSnapshot {
  return { ...of, brokers: of.brokers.map((row, b) => (b === 0 ? { ...row, ...patch } : row)) };
}

function withHalf(of: PlacementSnapshot, patch: Partial<Resource>): PlacementSnapshot {
  return { ...of, resources: of.resources.map((row, r) => (r % 2 === 0 ? { ...row, ...patch } : row)) };
}

const empty = snapshot({
  brokers: Array.from({ length: 100 }, (_, b) =>
    broker(`b${b}`, { zone: `z${b % 4}`, labels: { disk: b < 60 ? 'ssd' : 'hdd' } }),
  ),
  resources: Array.from({ length: SHARDS / 100 }, (_, r) => resource(`r${r}`, 100, { replicationFactor: 3 })),
});
const level = measure('first placement, no rules', empty);
measure('drain, no rules', withFirst(level, { drain: true }));
measure('cordon', withFirst(level, { cordon: MODE }));
const away = measure('maintenance on', withFirst(level, { maintenance: MODE }));
const lent = away.assignments.map((row, s) =>
  level.assignments[s]?.leader === 'b0' ? { ...row, home: 'b0' } : row,
);
measure('join during maintenance', {
  ...away,
  assignments: lent,
  brokers: [...away.brokers, broker('new', { zone: 'z1' })],
});
measure('maintenance off', { ...away, assignments: lent, brokers: level.brokers });
for (const [name, rules] of Object.entries({
  constraints: ON_SSD,
  'leader zones': { leaderZones: ['z0'] },
})) {
  const placed = measure(`first placement, ${name} on half`, withHalf(empty, rules));
  measure(`drain, ${name} on half`, withFirst(placed, { drain: true }));
  measure(`${name} set on half`, withHalf(level, rules));
}
