// Fetches what the other views begin with, so that they still open once the node is lost.
import { useEffect } from 'preact/hooks';
import { sum } from '../../../src/platform/sum.ts';
import { LEADER_TOTALS } from '../brokers/reads.ts';
import { lastAnswer, read } from '../data/last-answers.ts';
import { session } from '../data/session.ts';
import { pause, useStore } from '../data/store.ts';
import { PLAN } from '../pages/plan.tsx';
import { VIEWS } from './views.ts';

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
  const isConnected = identity?.file === null && identity.scope === undefined && link !== 'lost';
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

/** Views share some reads. The plan is the most costly, and comes last. */
const READS = new Set([...VIEWS.values()].flatMap(({ reads = [] }) => reads));
const STEPS: readonly (() => Promise<unknown>)[] = [
  () => import('../pages/guide-html.ts'),
  ...Array.from(READS, (one) => () => read(...one)),
  readSmallPlan,
];

async function readSmallPlan(): Promise<void> {
  const shards = sum(lastAnswer(...LEADER_TOTALS)?.data.total.counts ?? [Infinity]);
  if (shards <= MAX_PLANNED_SHARDS) await read(...PLAN);
}
