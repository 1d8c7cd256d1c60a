/**
 * How long a reference broker with many records takes to start, beside one with none.
 *   npm run bench -- restart [--mib 1024] [--record-bytes 500] [--shards 12] [--rounds 3] [--release DIR]
 * Producers append before each stop, and the broker is killed while they do. The start after the third kill
 * in a row checks all records, as in a crash loop.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { until } from '../../tests/support/processes/cluster.ts';
import { Producers } from '../support/streams/producers.ts';
import { Site } from '../support/streams/site.ts';

const APPEND_BYTES = 400_000;

const { values } = parseArgs({
  options: {
    mib: { type: 'string', default: '1024' },
    'record-bytes': { type: 'string', default: '500' },
    shards: { type: 'string', default: '12' },
    rounds: { type: 'string', default: '3' },
    release: { type: 'string', default: '.' },
  },
});
const [recordBytes, shards] = [Number(values['record-bytes']), Number(values.shards)];

async function timeStart(site: Site, id: string): Promise<number> {
  const beganMs = performance.now();
  await site.start(id);
  return Math.round(performance.now() - beganMs);
}

function summarize(times: number[]): string {
  times.sort((a, b) => a - b);
  return `${times[times.length >> 1]} ms (${times[0]} to ${times.at(-1)})`;
}

await Site.with(values.release, async (site) => {
  await site.start('full');
  await site.call('resource.create', { name: 's', shards, replicationFactor: 1 });
  await until('the shards', async () => site.isCalm && site.watcher.rows.size === shards);
  await site.start('empty');
  await site.call('broker.cordon', { id: 'empty' });
  await site.stop('empty', 'SIGTERM');
  const producers = new Producers(site, [...site.watcher.rows.keys()], {
    producers: shards,
    recordsPerAppend: Math.min(1_000, Math.ceil(APPEND_BYTES / recordBytes)),
    recordBytes,
  });
  const produce = async (mib: number): Promise<void> => {
    const goal = producers.count + (mib * 2 ** 20) / recordBytes;
    producers.start();
    while (producers.count < goal) await sleep(20);
  };
  await produce(Number(values.mib));
  await producers.stop();
  console.log(`| after | start with no records | with ${values.mib} MiB |\n| --- | ---: | ---: |`);
  for (const signal of ['SIGTERM', 'SIGKILL'] as const) {
    const times = { empty: [] as number[], full: [] as number[] };
    for (let round = 0; round < Number(values.rounds); round++) {
      // The amounts differ, so that the stops fall at different distances from a checkpoint.
      await produce(5 + 5 * round);
      await Promise.all([site.stop('full', signal), producers.stop()]);
      times.empty.push(await timeStart(site, 'empty'));
      await site.stop('empty', signal);
      times.full.push(await timeStart(site, 'full'));
    }
    console.log(`| ${signal} | ${summarize(times.empty)} | ${summarize(times.full)} |`);
  }
});
