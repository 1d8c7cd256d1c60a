// Pins which of the equally good layouts a large flow chooses, so that work on the solver's speed changes no decision.
// After an intended change, run this with --update and explain the difference.
import { createHash } from 'node:crypto';
import { expect, it } from 'vitest';
import type { PlacementSnapshot } from '../../../placement/index.ts';
import { layout } from '../../../placement/layout/index.ts';
import { assignment, broker } from '../support/rows.ts';
import { cluster, place, racks, withRows } from './support.ts';

const streams = (sizes: number[], count: number) =>
  Array.from({ length: count }, (_, r) => ({ name: `r${r}`, shards: sizes[r % sizes.length]!, factor: 3 }));

/** Places the copies of each shard on neighbouring brokers, which ties those brokers together. */
function roundRobin(empty: PlacementSnapshot): PlacementSnapshot {
  const idAt = (n: number) => empty.brokers[n % empty.brokers.length]!.id;
  const rows = empty.resources.flatMap(({ name, shards }, r) =>
    Array.from({ length: shards }, (_, n) =>
      assignment(
        `stream:${name}/${n}`,
        [0, 1, 2].map((i) => idAt(7 * r + n + i)),
      ),
    ),
  );
  return withRows(empty, rows);
}

function decisionsOf(rows: PlacementSnapshot): string {
  const { aims, copies, leaderMoves } = layout(rows);
  const decisions = aims.map(({ shard, replicas, reason }) => [shard, replicas, reason]);
  const digest = createHash('sha256').update(JSON.stringify(decisions)).digest('hex').slice(0, 8);
  return `${copies} copies, ${leaderMoves} hand-overs, ${digest}`;
}

it.each([
  ['large streams', () => place(cluster(racks('ABC'.repeat(8)), streams([100], 20))).end],
  ['small streams', () => place(cluster(racks('ABC'.repeat(8)), streams([3, 10], 300))).end],
  ['uneven zones', () => place(cluster(racks('ABCAB'.repeat(5)), streams([25], 80))).end],
  ['no zones', () => place(cluster(racks('-'.repeat(20)), streams([6, 50], 70))).end],
  ['tied brokers', () => roundRobin(cluster(racks('ABC'.repeat(8)), streams([6, 12, 100], 50)))],
])('joins and a drain keep their decisions in a cluster with %s', (_, start) => {
  const rows = start();
  const { brokers } = rows;
  const added = brokers.slice(0, 3).map(({ zone }, i) => broker(`n${i}`, { zone }));
  expect({
    'one joins': decisionsOf({ ...rows, brokers: [...brokers, added[2]!] }),
    'three join': decisionsOf({ ...rows, brokers: [...brokers, ...added] }),
    'one drains': decisionsOf({ ...rows, brokers: brokers.with(0, { ...brokers[0]!, drain: true }) }),
  }).toMatchSnapshot();
});
