/**
 * Balances, restarts, drains and kills reference brokers under producers that never pause, and compares rates with JetStream.
 *   npm run bench -- streams [--scenes rates,balance,restart,join,drain,kill] [--release DIR]
 *                            [--producers 64] [--batch 1] [--record-bytes 100] [--busy-shards 12]
 *   npm run bench -- streams --scenes large [--large-mib 2048]
 *   npm run bench -- streams --scenes rates --max-shard-size 16MiB --record-bytes 16384 --rate-s 20
 * Nodes and brokers are processes with default settings. The cluster is that of `examples/lopsided.json`, and the producers
 * append to its lopsided stream. `--release` names another built checkout to measure. The exit code is 1 if a scene does not
 * end, or loses a record.
 *
 * `--max-shard-size` makes the brokers trim, and leaves JetStream out. It works only with the scene `rates`, because the others
 * read every record back. Keep the records large and the measurements long: a broker compacts only once deletions have added up.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { until } from '../../tests/support/processes/cluster.ts';
import { THIS_BUILD } from '../support/built.ts';
import { jetStreamRate, natsVersion, withJetStream } from '../support/streams/jetstream.ts';
import { Producers, type Traffic } from '../support/streams/producers.ts';
import { BUSY_STREAM, measureScene, SCENES, type Scene } from '../support/streams/scenes.ts';
import { Site } from '../support/streams/site.ts';

const PRODUCERS = [1, 8, 64];
const FILLING: Traffic = { producers: 4, recordsPerAppend: 100, recordBytes: 4_096 };
const SCENE_COLUMNS = [
  'scene',
  'until done',
  'records/s before',
  'meanwhile',
  'while shards move or copy',
  'longest append',
  'peak memory',
  'lost',
];

const { values } = parseArgs({
  options: {
    scenes: { type: 'string', default: ['rates', ...Object.keys(SCENES)].join() },
    producers: { type: 'string', default: '64' },
    batch: { type: 'string', default: '1' },
    'record-bytes': { type: 'string', default: '100' },
    'busy-shards': { type: 'string', default: '12' },
    'large-mib': { type: 'string', default: '2048' },
    'rate-s': { type: 'string', default: '5' },
    'limit-s': { type: 'string', default: '300' },
    'max-shard-size': { type: 'string' },
    release: { type: 'string', default: THIS_BUILD },
  },
});
const wanted = values.scenes.split(',');
const maxShardSize = values['max-shard-size'];
const rateMs = 1_000 * Number(values['rate-s']);
const traffic: Traffic = {
  producers: Number(values.producers),
  recordsPerAppend: Number(values.batch),
  recordBytes: Number(values['record-bytes']),
};

const figure = (value: number): string => Math.round(value).toLocaleString('en-US');
const printRow = (cells: readonly string[]): void => console.log(`| ${cells.join(' | ')} |`);

function printHead(columns: readonly string[]): void {
  console.log();
  printRow(columns);
  printRow(columns.map((_, n) => (n === 0 ? '---' : '---:')));
}

async function printRates(system: string, rateWith: (producers: number) => Promise<number>): Promise<void> {
  // The first run warms the code up.
  await rateWith(8);
  const cells = [system];
  for (const producers of PRODUCERS) cells.push(figure(await rateWith(producers)));
  printRow(cells);
}

async function rates(): Promise<void> {
  printHead(['single records a second to one shard, by producers', ...PRODUCERS.map(String)]);
  await Site.with(values.release, async (site) => {
    if (maxShardSize !== undefined) site.brokerFlags = ['--max-shard-size', maxShardSize];
    const shard = await site.oneShard();
    await printRates('evenkeel', async (count) => {
      const producers = new Producers(site, [shard], { ...traffic, producers: count, recordsPerAppend: 1 });
      producers.start();
      const rate = await producers.rateOver(rateMs);
      await producers.stop();
      return rate;
    });
  });
  if (maxShardSize !== undefined) return;
  const version = natsVersion();
  if (version === null) return console.error('JetStream is not measured: `apt-get install nats-server`');
  await withJetStream((client) =>
    printRates(`NATS JetStream ${version}`, (count) =>
      jetStreamRate(client, count, traffic.recordBytes, rateMs),
    ),
  );
}

/** @param earlier - other producers, whose records must be there too */
async function play(site: Site, producers: Producers, scene: Scene, earlier?: Producers): Promise<void> {
  producers.start();
  await producers.rateOver(rateMs / 2);
  const before = await producers.rateOver(rateMs);
  const { seconds, rate, rateAtWork, longestMs, peakMib } = await measureScene(
    site,
    producers,
    scene,
    1_000 * Number(values['limit-s']),
  );
  await producers.stop();
  const lost = (await producers.lost()) + ((await earlier?.lost()) ?? 0);
  if (seconds === null || lost > 0) process.exitCode = 1;
  printRow([
    scene.title,
    seconds === null ? `over ${values['limit-s']} s` : `${seconds.toFixed(1)} s`,
    figure(before),
    ...[rate, rateAtWork].map((each) => `${figure((100 * each) / before)} %`),
    `${figure(longestMs)} ms`,
    `${figure(peakMib)} MiB`,
    `${figure(lost)} of ${figure(producers.count + (earlier?.count ?? 0))}`,
  ]);
}

async function lopsided(site: Site, scenes: readonly Scene[]): Promise<void> {
  const file = JSON.parse(readFileSync(join(THIS_BUILD, 'examples', 'lopsided.json'), 'utf8')) as object;
  await site.cluster.import({ ...file, policy: { paused: true } });
  await site.start('b1', 'b2', 'b3');
  await until('the shards', async () => site.isCalm);
  if (!scenes.includes(SCENES.balance)) {
    await site.call('placement.resume');
    await until('balance', () => site.isLevel());
  }
  const shards = Array.from({ length: Number(values['busy-shards']) }, (_, n) => `${BUSY_STREAM}/${n}`);
  const producers = new Producers(site, shards, traffic);
  for (const scene of scenes) await play(site, producers, scene);
}

async function large(site: Site): Promise<void> {
  const [shard, mib] = [await site.oneShard(), Number(values['large-mib'])];
  const filling = new Producers(site, [shard], FILLING);
  filling.start();
  await until('a full shard', async () => filling.count * FILLING.recordBytes >= mib * 2 ** 20, Infinity);
  await filling.stop();
  await site.start('b4');
  // The new copy becomes the leader, so the records are read back from it.
  const move: Scene = {
    title: `a shard of ${figure(mib)} MiB moves`,
    async play(_site, wait) {
      await site.call('move.start', { shard, to: 'b4', role: 'leader' });
      await wait(() => site.watcher.rows.get(shard)?.leader === 'b4' && site.isCalm);
    },
  };
  await play(site, new Producers(site, [shard], traffic), move, filling);
}

const names = ['rates', ...Object.keys(SCENES), 'large'];
if (!wanted.every((name) => names.includes(name))) throw new Error(`--scenes takes ${names.join(', ')}`);
if (maxShardSize !== undefined && values.scenes !== 'rates')
  throw new Error('--max-shard-size needs --scenes rates, because the other scenes read every record back');
const scenes = Object.entries(SCENES).flatMap(([name, scene]) => (wanted.includes(name) ? [scene] : []));
if (wanted.includes('rates')) await rates();
if (wanted.some((name) => name !== 'rates')) printHead(SCENE_COLUMNS);
if (scenes.length > 0) await Site.with(values.release, (site) => lopsided(site, scenes));
if (wanted.includes('large')) await Site.with(values.release, large);
