// Fetches what the other views begin with, so that they still open once the node is lost.
import { useEffect } from 'preact/hooks';
import { lastAnswer, read } from '../data/last-answers.ts';
import { session } from '../data/session.ts';
import { pause, useStore } from '../data/store.ts';
import { PAGE_ROWS as HEAT_ROWS } from '../heat/count-map.tsx';
import { PAGE_EVENTS } from '../pages/history.tsx';
import { WORST_STREAMS } from '../pages/overview.tsx';
import { PAGE_ROWS as SHARD_ROWS } from '../pages/shards.tsx';
import { COMPARED_STREAMS } from '../plan/comparison.tsx';

/** The view that is open comes first. */
const DELAY_MS = 2_000;
const REPEAT_MS = 60_000;
/** The rest after a step, as a multiple of its time. */
const REST_FACTOR = 4;
const MAX_REST_MS = 2_000;
/** The plan of a larger cluster takes the leader seconds, so it is made only for somebody who looks at it. */
const MAX_PLANNED_SHARDS = 10_000;

/** Reads ahead for as long as the page is connected to a node of a cluster. */
export function useReadAhead(): void {
  const { identity, link } = useStore(session);
  const isConnected = identity?.file === null && link !== 'lost';
  useEffect(() => {
    const controller = new AbortController();
    if (isConnected) repeat(controller.signal).catch(reportError);
    return () => controller.abort();
  }, [isConnected]);
}

async function repeat(signal: AbortSignal): Promise<void> {
  await pause(DELAY_MS);
  for (let isFirst = true; !signal.aborted; isFirst = false) {
    if (isFirst || !document.hidden) await takeSteps(signal);
    await pause(REPEAT_MS);
  }
}

/** One at a time, and slowly if the node is slow. A view that needs a step that has failed says so itself. */
async function takeSteps(signal: AbortSignal): Promise<void> {
  for (const step of STEPS) {
    if (signal.aborted) return;
    const beganAtMs = performance.now();
    await step().catch(() => {});
    await pause(Math.min(MAX_REST_MS, REST_FACTOR * (performance.now() - beganAtMs)));
  }
}

/** The params are those of each view without settings. The reads that need a Raft leader come last. */
const STEPS: readonly (() => Promise<unknown>)[] = [
  () => import('../pages/guide-html.ts'),
  () => read('broker.list', {}),
  () => read('placement.policy.get', {}),
  () => read('placement.shares', { limit: WORST_STREAMS }),
  () => read('placement.shares', { limit: COMPARED_STREAMS }),
  () => read('placement.shares', { limit: 0 }),
  () => read('placement.shares', { by: 'copies', limit: 0 }),
  () => read('placement.shares', { by: 'leaders', offset: 0, limit: HEAT_ROWS }),
  () => read('placement.shares', { by: 'copies', offset: 0, limit: HEAT_ROWS }),
  () => read('shard.list', { unhealthy: false, limit: SHARD_ROWS }),
  () => read('shard.list', { unhealthy: true, limit: SHARD_ROWS }),
  () => read('history.list', { limit: PAGE_EVENTS }),
  () => read('history.list', { event: 'leader_elected', limit: PAGE_EVENTS }),
  () => read('cluster.health', {}),
  () => read('placement.status', {}),
  readSmallPlan,
];

async function readSmallPlan(): Promise<void> {
  const leaders = lastAnswer('placement.shares', { limit: 0 })?.data.total.counts ?? [Infinity];
  const shards = leaders.reduce((sum, count) => sum + count, 0);
  if (shards <= MAX_PLANNED_SHARDS) await read('placement.plan', { omitZeros: true });
}
