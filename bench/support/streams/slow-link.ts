import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '../../../tests/support/processes/cluster.ts';
import { Link, throughLinks } from '../../../tests/support/processes/link.ts';
import { recordOf } from './producers.ts';
import type { Site } from './site.ts';

const LED_SHARDS = 80;
const RECORD_BYTES = 2 ** 19;
/** Each shard gets a record at this interval, which makes 6.7 MiB a second in all, ms. */
const EVERY_MS = 6_000;
const SLOW_BYTES_PER_S = 2_000_000;

/** Slows the link from a busy leader to one of its followers down to 16 Mbit/s. Returns the times of the appends, ms. */
export async function playSlowLink(site: Site): Promise<Record<string, number>> {
  await site.start('b1', 'b2');
  const link = await Link.open(site.portOf('b1'));
  site.brokerEnv = throughLinks([link]);
  await site.start('b3');
  await site.call('resource.create', {
    name: 's',
    shards: 3 * LED_SHARDS,
    replicationFactor: 3,
    minInSync: 2,
  });
  await until('the stream', async () => site.watcher.rows.size === 3 * LED_SHARDS && site.isLevel());

  const times: number[] = [];
  const stopped = new AbortController();
  const led = [...site.watcher.rows].filter(([, { leader }]) => leader === 'b1');
  const producers = led.map(async ([shard], n) => {
    for (await sleep((n * EVERY_MS) / led.length); !stopped.signal.aborted;) {
      const beganMs = performance.now();
      const records = [recordOf(n, RECORD_BYTES)];
      while ((await site.request('append', shard, { records })) === null && !stopped.signal.aborted)
        await sleep(50);
      times.push(Math.round(performance.now() - beganMs));
      await sleep(Math.max(0, beganMs + EVERY_MS - performance.now()));
    }
  });
  const medianOver = async (ms: number): Promise<number> => {
    const before = times.length;
    await sleep(ms);
    const sorted = times.slice(before).sort((a, b) => a - b);
    return sorted[sorted.length >> 1] ?? Infinity;
  };
  const calmMs = await medianOver(EVERY_MS);
  link.slowTo(SLOW_BYTES_PER_S);
  await sleep(45_000);
  const result = { calmMs, laterMs: await medianOver(10_000), gapMs: Math.max(...times) };
  stopped.abort();
  link.close();
  await Promise.all(producers);
  return result;
}
