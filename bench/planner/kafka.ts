/**
 * Reads, plans and writes a reassignment for a large Kafka cluster, as `evenkeel kafka plan --out` does.
 *   npm run bench -- kafka [--partitions 200000] [--brokers 200] [--new 20] [--removed 0] [--topic-sizes 6,12,24]
 *     [--only leaders|remove] [--placer zookeeper|kraft] [--log-dirs] [--release DIRECTORY]
 */
import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import type * as Kafka from '../../src/kafka/index.ts';
import { readTextFile } from '../../src/platform/encoding/text-file.ts';
import { built } from '../support/built.ts';

const RACKS = 3;

const { values } = parseArgs({
  options: {
    partitions: { type: 'string', default: '200000' },
    brokers: { type: 'string', default: '200' },
    new: { type: 'string', default: '20' },
    removed: { type: 'string', default: '0' },
    'topic-sizes': { type: 'string', default: '6,12,24,48,100,250' },
    only: { type: 'string' },
    placer: { type: 'string', default: 'zookeeper' },
    'log-dirs': { type: 'boolean' },
    release: { type: 'string' },
  },
});
/** The names under which 0.5.0 and earlier releases have two of the functions. */
interface EarlierNames {
  readonly filesOf?: typeof Kafka.renderFiles;
  readonly summaryOf?: typeof Kafka.summarisePlan;
}

const kafka = await built<typeof Kafka & EarlierNames>('src/kafka/index.js', values.release);
const { nameOf, ONLY, planReassignment, readLogDirs, readTopics, writePlan } = kafka;
const renderFiles = kafka.filesOf ?? kafka.renderFiles;
const summarisePlan = kafka.summaryOf ?? kafka.summarisePlan;
const brokers = Number(values.brokers);
const topicSizes = values['topic-sizes'].split(',').map(Number);
const only = ONLY.find((each) => each === values.only);

const oldBrokers = Math.floor((brokers - Number(values.new)) / RACKS) * RACKS;

let seed = 1;
function below(n: number): number {
  seed = (Math.imul(seed, 1_664_525) + 1_013_904_223) | 0;
  return Math.floor(((seed >>> 0) / 2 ** 32) * n);
}

function shuffled(ids: readonly number[]): number[] {
  const left = [...ids];
  return ids.map(() => left.splice(below(left.length), 1)[0]!);
}

/**
 * As Kafka with ZooKeeper places a topic. The leaders go round the brokers, whose racks alternate. The followers are
 * neighbours at a random distance, which grows after each round.
 */
function placedByZooKeeper(count: number): number[][] {
  const start = below(oldBrokers);
  const firstShift = below(oldBrokers);
  return Array.from({ length: count }, (_, partition) => {
    const leader = (start + partition) % oldBrokers;
    const replicas = [leader];
    for (let k = (firstShift + Math.floor(partition / oldBrokers)) * RACKS; replicas.length < RACKS; k++) {
      const id = (leader + 1 + (k % (oldBrokers - 1))) % oldBrokers;
      if (replicas.every((other) => other % RACKS !== id % RACKS)) replicas.push(id);
    }
    return replicas;
  });
}

/** As KRaft places a topic. Each partition takes the next broker of every rack, and the racks take turns to lead. */
function placedByKRaft(count: number): number[][] {
  const idsOf = (rack: number): number[] =>
    Array.from({ length: oldBrokers / RACKS }, (_, i) => i * RACKS + rack);
  let racks = Array.from({ length: RACKS }, (_, rack) => ({ ids: idsOf(rack), offset: below(oldBrokers) }));
  const firstRack = below(RACKS);
  return Array.from({ length: count }, (_, partition) => {
    if (partition > 0 && partition % oldBrokers === 0)
      racks = racks.map((rack) => ({ ...rack, ids: shuffled(rack.ids) }));
    return racks.map((_rack, i) => {
      const { ids, offset } = racks[(firstRack + partition + i) % RACKS]!;
      return ids[(offset + partition) % ids.length]!;
    });
  });
}

function describeText(partitions: number): string {
  const placed = values.placer === 'kraft' ? placedByKRaft : placedByZooKeeper;
  const lines: string[] = [];
  for (let topic = 0, left = partitions; left > 0; topic++) {
    const count = Math.min(left, topicSizes[topic % topicSizes.length]!);
    lines.push(`Topic: topic-${topic}\tPartitionCount: ${count}\tReplicationFactor: ${RACKS}\tConfigs: `);
    for (const [partition, replicas] of placed(count).entries()) {
      const fields = `Leader: ${replicas[0]}\tReplicas: ${replicas.join()}\tIsr: ${replicas.join()}`;
      lines.push(`\tTopic: topic-${topic}\tPartition: ${partition}\t${fields}`);
    }
    left -= count;
  }
  return `${lines.join('\n')}\n`;
}

/** By partition, in bytes: from 100 MB to 15 GB, and most are small. */
function sizesOf({ topics }: Kafka.Listing): Kafka.Sizes {
  const partitions = topics.flatMap((topic) => topic.partitions);
  return new Map(partitions.map((each) => [nameOf(each), Math.round(1e8 * Math.exp(below(5_000) / 1_000))]));
}

/** What `kafka-log-dirs --describe` prints for these sizes. */
function logDirsText(listing: Kafka.Listing): string {
  const sizes = sizesOf(listing);
  const held = Array.from({ length: brokers }, (): object[] => []);
  for (const each of listing.topics.flatMap((topic) => topic.partitions)) {
    const replica = { partition: nameOf(each), size: sizes.get(nameOf(each)), offsetLag: 0, isFuture: false };
    for (const id of each.replicas) held[id]!.push(replica);
  }
  const listed = held.map((partitions, broker) => ({
    broker,
    logDirs: [{ logDir: '/data', error: null, partitions }],
  }));
  return JSON.stringify({ version: 1, brokers: listed });
}

async function timed<T>(name: string, work: () => T | Promise<T>): Promise<T> {
  const startMs = performance.now();
  const start = process.cpuUsage();
  const result = await work();
  const { user, system } = process.cpuUsage(start);
  const seconds = (ms: number): string => `${(ms / 1_000).toFixed(2).padStart(6)} s`;
  console.log(
    `${name.padEnd(9)}${seconds(performance.now() - startMs)} wall ${seconds((user + system) / 1_000)} CPU`,
  );
  return result;
}

using directory = mkdtempDisposableSync(join(tmpdir(), 'evenkeel-bench-'));
const path = join(directory.path, 'topics.txt');
const logDirs = join(directory.path, 'log-dirs.json');
const described = describeText(Number(values.partitions));
writeFileSync(path, described);
if (values['log-dirs'] === true) writeFileSync(logDirs, logDirsText(readTopics(described, path)));
const racks = new Map(Array.from({ length: brokers }, (_, id) => [id, `rack-${id % RACKS}`]));
const { partitions, changes, lowerBound, batches, after } = await timed('in all', async () => {
  const listing = await timed('read', async () => readTopics(await readTextFile(path), path));
  const { sizes } =
    values['log-dirs'] === true
      ? await timed('log dirs', async () => readLogDirs(await readTextFile(logDirs), logDirs))
      : {};
  const plan = await timed('plan', () =>
    planReassignment(listing, { racks, sizes, only, remove: [...Array(Number(values.removed)).keys()] }),
  );
  await timed('write', () => writePlan(join(directory.path, 'plan'), renderFiles(plan)));
  return timed('summary', () => summarisePlan(plan));
});
console.log(
  `${partitions} partitions on ${brokers} brokers: ${changes.copies} copies (at least ${lowerBound.copies}), ` +
    `${changes.leaderChanges} leader changes (at least ${lowerBound.leaderChanges}), ${batches.length} batches, ` +
    `leader spread of the worst topic ${after.topicLeaderSpread}`,
);
console.log(`peak memory: ${(process.resourceUsage().maxRSS / 1_024).toFixed(0)} MiB`);
