/**
 * How long producers wait when a broker is killed or frozen, beside JetStream, and what the quick failover costs a sound cluster.
 *   npm run bench -- failures [--scenes gaps,reads,pause,overload] [--release DIR] [--rounds 3] [--overload-s 600]
 * Nodes and brokers are processes with default settings, and every shard has three copies and `minInSync` 2. `--release` names
 * another built checkout to measure, and leaves JetStream out. The default scenes are `gaps` and `reads`.
 */
import { fork } from 'node:child_process';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { connect } from 'nats';
import { until } from '../../tests/support/processes/cluster.ts';
import { THIS_BUILD } from '../support/built.ts';
import { stripedCluster } from '../support/empty-brokers.ts';
import { median } from '../support/load.ts';
import { natsVersion, withNats } from '../support/streams/jetstream.ts';
import { PATIENCE_MS, Pulses } from '../support/streams/pulses.ts';
import { Site } from '../support/streams/site.ts';

const SHARDS = 12;
/** The gaps are measured for this long after a fault, so that they include the end of the lease, ms. */
const WATCHED_MS = 9_000;
const PAUSE_MS = 1_500;
const HOGS = 4;

const { values } = parseArgs({
  options: {
    scenes: { type: 'string', default: 'gaps,reads' },
    release: { type: 'string', default: THIS_BUILD },
    rounds: { type: 'string', default: '3' },
    'pause-shards': { type: 'string', default: '20000' },
    'overload-s': { type: 'string', default: '600' },
  },
});

/** The longest gap of any shard that the victim led, and of any that it followed, in seconds. */
type Gaps = readonly [led: number, followed: number];

function split(gaps: ReadonlyMap<string, number>, led: ReadonlySet<string>): Gaps {
  const longest = (isLed: boolean): number =>
    Math.max(...[...gaps].flatMap(([shard, gap]) => (led.has(shard) === isLed ? gap : [])));
  return [longest(true), longest(false)];
}

async function startStream(site: Site): Promise<string[]> {
  await site.start('b1', 'b2', 'b3');
  await site.call('resource.create', { name: 's', shards: SHARDS, replicationFactor: 3, minInSync: 2 });
  await until('the stream', async () => site.watcher.rows.size === SHARDS && site.isLevel());
  return [...site.watcher.rows.keys()];
}

function pulsesOn(site: Site, shards: readonly string[]): Pulses {
  return new Pulses(
    shards,
    async (shard) => (await site.request('append', shard, { records: ['x'] })) !== null,
  );
}

function ownGaps(signal: NodeJS.Signals): Promise<Gaps> {
  return Site.with(values.release, async (site) => {
    const shards = await startStream(site);
    // A new Raft leader is slower to give a broker up, until any lease of an earlier one would have ended.
    await sleep(5_000);
    const led = new Set(shards.filter((shard) => site.watcher.rows.get(shard)?.leader === 'b1'));
    const pulses = pulsesOn(site, shards);
    const gaps = await pulses.gapsAfter(() => site.signal('b1', signal), WATCHED_MS);
    await pulses.stop();
    return split(gaps, led);
  });
}

/** The producers are connected to a server that stays up, which passes their records to each stream's leader. */
function jetStreamGaps(signal: NodeJS.Signals): Promise<Gaps> {
  return withNats(async (servers) => {
    const streams = Array.from({ length: SHARDS }, (_, n) => `s${n}`);
    const leaders: number[] = [];
    for (const stream of streams) leaders.push(await servers.leaderOf(stream));
    const [victim = 0] = leaders;
    const connection = await connect({ port: servers.ports[(victim + 1) % 3]! });
    const client = connection.jetstream();
    const pulses = new Pulses(streams, (stream) =>
      client.publish(stream, 'x', { timeout: PATIENCE_MS }).then(
        () => true,
        () => false,
      ),
    );
    const gaps = await pulses.gapsAfter(() => void servers.processes[victim]?.kill(signal), WATCHED_MS);
    await pulses.stop();
    await connection.close();
    return split(gaps, new Set(streams.filter((_, n) => leaders[n] === victim)));
  });
}

async function gaps(): Promise<void> {
  const version = values.release === THIS_BUILD ? natsVersion() : null;
  const systems = new Map([['evenkeel', ownGaps]]);
  if (version !== null) systems.set(`NATS JetStream ${version}`, jetStreamGaps);
  console.log('| seconds without an append | kill -9: led | followed | frozen: led | followed |');
  console.log('| --- | ---: | ---: | ---: | ---: |');
  for (const [system, measure] of systems) {
    const cells = [system];
    for (const signal of ['SIGKILL', 'SIGSTOP'] as const) {
      const rounds: Gaps[] = [];
      for (let round = 0; round < Number(values.rounds); round++) rounds.push(await measure(signal));
      cells.push(...[0, 1].map((n) => median(rounds.map((each) => each[n]!)).toFixed(2)));
    }
    console.log(`| ${cells.join(' | ')} |`);
  }
}

/** Readers fetch the last ten records of their shard, again and again. */
async function reads(site: Site): Promise<void> {
  const shards = await startStream(site);
  const records = Array.from({ length: 100 }, () => 'x'.repeat(100));
  for (const shard of shards) await until('an append', () => site.request('append', shard, { records }));
  const rateOf = async (readers: number, spread: number): Promise<number> => {
    const untilMs = performance.now() + 3_000;
    let count = 0;
    const running = Array.from({ length: readers }, async (_, n) => {
      while (performance.now() < untilMs)
        if ((await site.request('read', shards[n % spread]!, { from: 90 })) !== null) count++;
    });
    await Promise.all(running);
    return count / 3;
  };
  await rateOf(64, SHARDS);
  for (const [readers, spread] of [
    [1, 1],
    [64, 1],
    [64, SHARDS],
  ] as const) {
    const rates: number[] = [];
    for (let round = 0; round < Number(values.rounds); round++) rates.push(await rateOf(readers, spread));
    console.log(`${readers} readers of ${spread} shards: ${Math.round(median(rates))} reads a second`);
  }
}

/** One of 30 brokers pauses, while producers append to some of the shards that it leads and follows. */
async function pause(site: Site): Promise<void> {
  const file = stripedCluster(Number(values['pause-shards']));
  await site.cluster.import({ ...file, policy: { paused: true } });
  for (const { id, zone } of file.brokers) {
    site.brokerFlags = ['--zone', zone];
    await site.start(id);
  }
  const { rows, leaderChanges } = site.watcher;
  await until('the shards', async () => rows.size === file.assignments.length && site.isCalm, 600_000);
  await sleep(10_000);
  const busy = [...rows.values()].filter(({ replicas }) => replicas.includes('b0')).slice(0, 24);
  const pulses = pulsesOn(
    site,
    busy.map(({ shard }) => shard),
  );
  await sleep(3_000);
  const before = leaderChanges.length;
  site.signal('b0', 'SIGSTOP');
  await sleep(PAUSE_MS);
  site.signal('b0', 'SIGCONT');
  const wokeMs = performance.now();
  let [healedMs, most] = [wokeMs, 0];
  for (; performance.now() < wokeMs + 30_000; await sleep(100)) {
    const short = busy.filter(({ shard }) => rows.get(shard)?.inSync.length !== 3).length;
    most = Math.max(most, short);
    if (short > 0 || !site.isCalm) healedMs = performance.now();
  }
  await pulses.stop();
  const healed = ((healedMs - wokeMs) / 1_000).toFixed(1);
  console.log(
    `${leaderChanges.length - before} leaderships moved, ${most} copies left the set, healed after ${healed} s`,
  );
}

/** Other processes take the cores and the disk. */
async function overload(site: Site): Promise<void> {
  const pulses = pulsesOn(site, await startStream(site));
  const before = site.watcher.leaderChanges.length;
  const hogs = Array.from({ length: HOGS }, (_, n) =>
    fork(join(import.meta.dirname, '../support/streams/hog.ts'), [join(site.cluster.directory, `hog${n}`)]),
  );
  await sleep(1_000 * Number(values['overload-s']));
  for (const hog of hogs) hog.kill('SIGKILL');
  await pulses.stop();
  console.log(`${site.watcher.leaderChanges.length - before} leaderships moved in ${values['overload-s']} s`);
}

const SCENES: Record<string, () => Promise<void>> = {
  gaps,
  reads: () => Site.with(values.release, reads),
  pause: () => Site.with(values.release, pause),
  overload: () => Site.with(values.release, overload),
};
const wanted = values.scenes.split(',').map((name) => SCENES[name]);
for (const scene of wanted) {
  if (scene === undefined) throw new Error(`--scenes takes ${Object.keys(SCENES).join(', ')}`);
  await scene();
}
