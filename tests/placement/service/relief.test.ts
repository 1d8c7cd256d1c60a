import { expect, it } from 'vitest';
import { NEWEST_CLUSTER_VERSION } from '../../../placement/model/features.ts';
import type { Broker } from '../../../placement/model/index.ts';
import { Planner } from '../../../placement/planner.ts';
import { Cluster, Pass } from '../../../placement/walk/index.ts';
import { Walker, type LayoutProgress } from '../../../placement/walker.ts';
import { WhatIfCluster } from '../../../placement/what-if/cluster.ts';
import { layoutHeader } from '../../support/rows.ts';
import { assignment, broker, NO_REPORTS, policy, resource, snapshot } from '../support/rows.ts';
import { aimAt, MODE, pending } from '../support/scene.ts';

const NOW_MS = 1_000_000;
const LAYOUT = layoutHeader();
const LABELS = { 'evenkeel/worker/stream:jobs': '12' };
const WORKERS = ['w1', 'w2', 'w3', 'w4'];
const JOBS = resource('jobs', 12, { durable: false, constraints: { brokers: LABELS } });
const ON_FIRST = Array.from({ length: 12 }, (_, n) => assignment(`stream:jobs/${n}`, ['w1']));

/** Counts the hand-overs of one pass, while w1 owns all shards and a join waits for its layout. */
function countHandOvers(
  progress: LayoutProgress,
  first: Partial<Broker> = {},
  event = pending('broker_joined', NOW_MS),
): number {
  const rows = snapshot({
    brokers: WORKERS.map((id) => broker(id, { labels: LABELS, ...(id === 'w1' && first) })),
    resources: [JOBS],
    assignments: ON_FIRST,
    clusterVersion: NEWEST_CLUSTER_VERSION,
    layout: LAYOUT,
    events: [event],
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

it.each([{}, { answers: 1 }, { delay: 'late', answers: 1 }, { delay: 'writing', answers: 1 }] as const)(
  'ready workers wait for the layout that is under way, since no other would follow: %o',
  (delay) => {
    expect(countHandOvers({ last: null, ...delay })).toBe(0);
  },
);

it('a join that a late layout has not read brings relief at once', () => {
  expect(countHandOvers({ last: null, delay: 'late', answers: 0 })).toBe(6);
});

it('an event after which the layout may stay brings no relief', () => {
  expect(countHandOvers({ last: null, delay: 'postponed' }, {}, pending('in_sync_changed', NOW_MS))).toBe(0);
});

it.each([
  ['stream:jobs', 6],
  ['stream:other', 0],
])('a change of %s brings %i hand-overs, since its layout may cover it alone', (resource, handOvers) => {
  const event = { serial: 1, atMs: NOW_MS, cause: { event: 'resource_changed', resource } } as const;
  expect(countHandOvers({ last: null, delay: 'postponed' }, {}, event)).toBe(handOvers);
});

it('while the event of a stream settles, a relief starts the moves of the stored layout', () => {
  const aim = aimAt(['w2']);
  const rows = snapshot({
    brokers: WORKERS.map((id) => broker(id, { labels: LABELS })),
    resources: [JOBS],
    assignments: ON_FIRST.map((row, n) => (n < 2 ? { ...row, aim } : row)),
    clusterVersion: NEWEST_CLUSTER_VERSION,
    layout: LAYOUT,
    events: [{ serial: 1, atMs: NOW_MS, cause: { event: 'resource_changed', resource: 'stream:other' } }],
  });
  const pass = new Pass(new Cluster(rows), NOW_MS, NO_REPORTS);
  expect(new Walker().walk(pass, { last: null, delay: 'postponed' }).result.steps).toMatchObject([
    { shard: 'stream:jobs/1', to: 'w2' },
    { shard: 'stream:jobs/0', to: 'w2' },
  ]);
});

it('a service with a long settle time is relieved early, and still ends even', () => {
  const cluster = new WhatIfCluster({
    timeMs: NOW_MS,
    policy: policy(),
    brokers: [broker('w1', { labels: LABELS })],
    resources: [{ ...JOBS, settleMs: 8_000 }],
    assignments: ON_FIRST,
  });
  const planner = new Planner(cluster);
  const countsAfter = (ms: number): number[] => {
    for (const endMs = cluster.nowMs + ms; cluster.nowMs < endMs; cluster.nowMs += 250) {
      cluster.beginPass();
      const { decided, steps } = planner.pass(cluster.nowMs, cluster.reports());
      if (decided !== null) cluster.adopt(decided);
      for (const step of steps) cluster.carryOut(step);
    }
    return WORKERS.map((id) => cluster.leadershipsOf(id));
  };
  countsAfter(1_000);
  for (const id of WORKERS.slice(1))
    cluster.putBroker(broker(id, { labels: LABELS, registeredAtMs: cluster.nowMs }));
  expect(countsAfter(5_000)[0]).toBe(6);
  expect(countsAfter(30_000)).toEqual([3, 3, 3, 3]);
});

it('a damped worker is relieved even beside a late layout', () => {
  expect(countHandOvers({ last: null, delay: 'late' }, { damping: MODE })).toBe(9);
});
