import { expect, it } from 'vitest';
import { NEWEST_CLUSTER_VERSION } from '../../../placement/model/features.ts';
import type { Broker } from '../../../placement/model/index.ts';
import { Cluster, Pass } from '../../../placement/walk/index.ts';
import { Walker, type LayoutProgress } from '../../../placement/walker.ts';
import { layoutHeader } from '../../support/rows.ts';
import { assignment, broker, NO_REPORTS, resource, snapshot } from '../support/rows.ts';
import { MODE, pending } from '../support/scene.ts';

const NOW_MS = 1_000_000;
const LAYOUT = layoutHeader();
const LABELS = { 'evenkeel/worker/stream:jobs': '12' };

/** Counts the hand-overs of one pass, while w1 owns all shards and a join waits for its layout. */
function countHandOvers(progress: LayoutProgress, first: Partial<Broker> = {}): number {
  const rows = snapshot({
    brokers: ['w1', 'w2', 'w3', 'w4'].map((id) => broker(id, { labels: LABELS, ...(id === 'w1' && first) })),
    resources: [resource('jobs', 12, { durable: false, constraints: { brokers: LABELS } })],
    assignments: Array.from({ length: 12 }, (_, n) => assignment(`stream:jobs/${n}`, ['w1'])),
    clusterVersion: NEWEST_CLUSTER_VERSION,
    layout: LAYOUT,
    events: [pending('broker_joined', NOW_MS)],
  });
  return new Walker().walk(new Pass(new Cluster(rows), NOW_MS, NO_REPORTS), progress).result.steps.length;
}

it('a worker gives up what exceeds twice its share while events settle', () => {
  const last = {
    layoutId: LAYOUT.id,
    vacancyKey: null,
    expiresAtMs: Infinity,
    awaitsWorkers: false,
    firstUnanswered: 1,
  };
  expect(countHandOvers({ last })).toBe(6);
  expect(countHandOvers({ last: null, delay: 'postponed' })).toBe(6);
});

it.each([{}, { delay: 'late' }, { delay: 'writing' }] as const)(
  'ready workers wait for the layout that is under way, since no other would follow: %o',
  (delay) => {
    expect(countHandOvers({ last: null, ...delay })).toBe(0);
  },
);

it('a damped worker is relieved even beside a late layout', () => {
  expect(countHandOvers({ last: null, delay: 'late' }, { damping: MODE })).toBe(9);
});
