import { setTimeout as sleep } from 'node:timers/promises';
import type { Producers } from './producers.ts';
import type { Site } from './site.ts';

export const BUSY_STREAM = 'stream:perf-quorum';
const SAMPLE_MS = 50;
const POLL_MS = 200;

/** Waits for a condition. It throws once the scene's time is over. */
type Wait = (holds: () => boolean | Promise<boolean>) => Promise<void>;

export interface Scene {
  readonly title: string;
  play(site: Site, wait: Wait): Promise<void>;
}

function leadersOn({ watcher }: Site, id: string): number {
  return [...watcher.rows.values()].filter(
    ({ shard, leader }) => leader === id && shard.startsWith(BUSY_STREAM),
  ).length;
}

/** In the order in which they run on one cluster. */
export const SCENES = {
  balance: {
    title: '1/1/10 becomes 4/4/4',
    async play(site, wait) {
      await site.call('placement.resume');
      await wait(() => ['b1', 'b2', 'b3'].every((id) => leadersOn(site, id) === 4) && site.isLevel());
    },
  },
  restart: {
    title: 'rolling restart',
    async play(site, wait) {
      for (const id of ['b1', 'b2', 'b3']) {
        await site.stop(id, 'SIGTERM');
        await site.start(id);
        await wait(() => site.isCalm);
      }
      await wait(() => site.isLevel());
    },
  },
  join: {
    title: 'a fourth broker joins',
    async play(site, wait) {
      await site.start('b4');
      await wait(() => site.copiesOn('b4') > 0 && site.isLevel());
    },
  },
  drain: {
    title: 'a broker is drained',
    async play(site, wait) {
      if (site.copiesOn('b4') === 0) await site.start('b4');
      await site.call('broker.drain', { id: 'b1' });
      await wait(() => site.copiesOn('b1') === 0 && site.isCalm);
    },
  },
  kill: {
    title: 'kill -9, and a start after the failover',
    async play(site, wait) {
      await site.stop('b2', 'SIGKILL');
      await wait(() => leadersOn(site, 'b2') === 0);
      await sleep(5_000);
      await site.start('b2');
      await wait(() => site.isCalm);
    },
  },
} satisfies Record<string, Scene>;

export interface Outcome {
  /** `null` if the scene did not end in time. */
  readonly seconds: number | null;
  /** Records a second, over the whole scene. */
  readonly rate: number;
  /** The same, while some shard moved or had a copy out of sync. It leaves out the planner's waits. */
  readonly rateAtWork: number;
  readonly longestMs: number;
  readonly peakMib: number;
}

export async function measureScene(
  site: Site,
  producers: Producers,
  scene: Scene,
  limitMs: number,
): Promise<Outcome> {
  const now = (): { ms: number; count: number } => ({ ms: performance.now(), count: producers.count });
  const [first, atWork, limit] = [now(), { ms: 0, count: 0 }, AbortSignal.timeout(limitMs)];
  let [last, peakMib] = [first, 0];
  producers.longestMs = 0;
  const sampler = setInterval(() => {
    const before = last;
    last = now();
    peakMib = Math.max(peakMib, site.brokerMib);
    if (site.isCalm) return;
    atWork.ms += last.ms - before.ms;
    atWork.count += last.count - before.count;
  }, SAMPLE_MS);
  try {
    await scene.play(site, async (holds) => {
      while (!(await holds())) await sleep(POLL_MS, undefined, { signal: limit });
    });
  } catch (error) {
    if (!limit.aborted) throw error;
  } finally {
    clearInterval(sampler);
  }
  const seconds = (performance.now() - first.ms) / 1_000;
  const rate = (producers.count - first.count) / seconds;
  const hasEnded = !limit.aborted;
  // Appends that still wait belong to the scene.
  await sleep(500);
  const rateAtWork = atWork.ms === 0 ? rate : (1_000 * atWork.count) / atWork.ms;
  return { seconds: hasEnded ? seconds : null, rate, rateAtWork, longestMs: producers.longestMs, peakMib };
}
