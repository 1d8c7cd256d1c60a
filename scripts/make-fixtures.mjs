// Makes tests/fixtures/RELEASE with the code of that release: `node scripts/make-fixtures.mjs RELEASE [CHECKOUT]`.
// RELEASE is a commit. CHECKOUT is a built tree of it; without one, the script takes it from git history.
// `make-fixtures.mjs unreleased .` makes only the scenes of the newest formats, for formats that no release has yet.
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { gzipSync } from 'node:zlib';
import { buildRelease } from './build-release.mjs';
import { afterRestore } from './fixtures/after-restore.mjs';
import { checkpointed } from './fixtures/checkpointed.mjs';
import { compacted } from './fixtures/compacted.mjs';
import { everyField } from './fixtures/every-field.mjs';
import { kafkaRun } from './fixtures/kafka-run.mjs';
import { managedCopies } from './fixtures/managed-copies.mjs';
import { midDeploy } from './fixtures/mid-deploy.mjs';
import { randomLogs } from './fixtures/random-logs.mjs';
import { BROKERS, NODES, ReleaseCluster, until } from './fixtures/release-cluster.mjs';
import { stranded } from './fixtures/stranded.mjs';
import { trimmed } from './fixtures/trimmed.mjs';

const ROOT = join(import.meta.dirname, '..');
const ORDERS = ['stream:orders/0', 'stream:orders/1', 'stream:orders/2'];
/** LevelDB's own diary, and the locks. */
const LEFT_OUT = /(^|\/)(LOG|LOG\.old|LOCK|lock\/.*)$/;
/** A Kafka run lowers a throttle of this many bytes a second, and records the old rate in `throttles.json`. */
const HIGH_FOREIGN_RATE = '9000000000';

const [release, given] = process.argv.slice(2);
if (release === undefined) throw new Error('usage: make-fixtures.mjs RELEASE [CHECKOUT]');
const scratch = mkdtempSync(join(tmpdir(), 'evenkeel-fixtures-'));
const target = join(ROOT, 'tests', 'fixtures', release);
const data = join(scratch, 'data');

function write(name, value) {
  writeFileSync(join(target, `${name}.json.gz`), gzipSync(JSON.stringify(value), { level: 9 }));
}

/** Stops the cluster, and writes its directories with the rows and records that they must open with. */
async function save(name, cluster, more = {}) {
  const rows = await cluster.stop();
  const paths = readdirSync(data, { recursive: true }).filter(
    (path) => !LEFT_OUT.test(path) && statSync(join(data, path)).isFile(),
  );
  const files = Object.fromEntries(paths.map((path) => [path, readFileSync(join(data, path), 'base64')]));
  if (cluster.canRestore && existsSync(join(data, BROKERS[0]))) rows.dropped = await droppedCopies(cluster);
  write(name, { ...rows, ...more, records: cluster.records, files });
}

/** Returns, by broker, the copies that the release's own `doctor` lists as dropped or set aside. */
async function droppedCopies(cluster) {
  const dropped = {};
  for (const id of BROKERS)
    dropped[id] = JSON.parse(await cluster.cli('doctor', join(data, id), '-o', 'json')).content.dropped;
  return dropped;
}

async function logOnly(cluster) {
  await cluster.startNodes(NODES);
  await cluster.call('placement.policy.set', {
    settleMs: 300,
    maxConcurrentMoves: 2,
    restoreAfterMs: 3_600_000,
  });
  for (const id of BROKERS) await cluster.startBroker(id);
  await cluster.call('resource.create', { name: 'orders', shards: 1 });
  await cluster.call('resource.delete', { name: 'orders' });
  await cluster.call('resource.create', {
    name: 'orders',
    shards: 3,
    replicationFactor: 2,
    labels: { team: 'büro' },
  });
  await cluster.call('resource.create', { kind: 'cache', name: 'web/carts', shards: 1, durable: false });
  await cluster.settle(4);
  for (const shard of ORDERS) await cluster.append(shard, 5);
}

/** Two members have different snapshots. The third has an entry that was never committed, and lacks some that were. */
async function withSnapshot(cluster) {
  await cluster.startNodes(NODES);
  for (const id of BROKERS) await cluster.startBroker(id);
  await cluster.settle(4);
  for (const shard of ORDERS) await cluster.append(shard, 3);
  const leader = await cluster.leader();
  const followers = NODES.filter((id) => id !== leader);
  for (const member of followers) {
    await cluster.call('resource.alter', { name: 'orders', labels: { [`seen-by-${member}`]: 'yes' } });
    await cluster.call('raft.snapshot', { member });
  }
  const resource = { ...cluster.resource('stream:orders'), name: 'never-committed' };
  await cluster.proposeAlone(leader, { type: 'createResource', resource });
  await Promise.all(NODES.map((id) => cluster.stopNode(id)));
  await cluster.startNodes(followers);
  await cluster.call('resource.create', { name: 'late', shards: 1, replicationFactor: 2 });
  await cluster.settle(5);
  await cluster.append('stream:late/0', 2);
  await cluster.call('resource.alter', { name: 'late', labels: { last: 'entry' } });
}

/** The destination of a leader move has a part of the records. */
async function midMove(cluster) {
  const [shard] = ORDERS;
  await cluster.startNodes(NODES);
  for (const id of BROKERS) await cluster.startBroker(id, { copyRate: 5 });
  await cluster.settle(5);
  await cluster.append(shard, 100);
  const { replicas } = cluster.state.assignments.get(shard);
  const to = BROKERS.find((id) => !replicas.includes(id));
  await cluster.call('move.start', { shard, to });
  await until('the first copied records', () => cluster.brokers.get(to).offsets(shard)?.end > 0);
  const { cluster: file } = await cluster.call('export', {});
  writeFileSync(join(target, 'export.json'), `${JSON.stringify(file, null, 2)}\n`);
}

async function saveRelease(tree) {
  const cluster = await emptyCluster(tree);
  // Each scene continues on the directories of the one before.
  for (const [name, scene] of Object.entries({
    'log-only': logOnly,
    snapshot: withSnapshot,
    'mid-move': midMove,
  })) {
    await scene(cluster);
    await save(name, cluster);
  }
  if (cluster.canRestore)
    await save('restored', cluster, await afterRestore(cluster, { data, scratch, target }));
  if (cluster.canDeploy) {
    await midDeploy(cluster);
    await save('mid-deploy', cluster);
    write('kafka-run', await kafkaRun(tree));
  }
  if (cluster.canPark) {
    const fresh = await emptyCluster(tree);
    await save('stranded', fresh, await stranded(fresh, data));
  }
  if (cluster.canTrim) await saveNewestFormats(tree);
  if (cluster.canCompact) {
    const fresh = await emptyCluster(tree);
    await compacted(fresh, data);
    await save('compacted', fresh);
  }
  write('random-logs', await randomLogs(tree));
}

/** Saves the scenes in which each file has the highest format that the tree writes. */
async function saveNewestFormats(tree) {
  const full = await emptyCluster(tree);
  const more = await everyField(full, data);
  writeFileSync(join(target, 'every-field.json'), await full.cli('export'));
  await full.cli('backup', join(target, 'every-field.backup'));
  await save('every-field', full, more);

  const trimming = await emptyCluster(tree);
  await trimmed(trimming);
  await save('trimmed', trimming);

  if (full.canCheckpoint) {
    const fresh = await emptyCluster(tree);
    await checkpointed(fresh);
    await save('checkpointed', fresh);
  }
  if (full.canManageCopies) {
    const fresh = await emptyCluster(tree);
    await managedCopies(fresh);
    await save('managed-copies', fresh);
  }
  // Only 0.7.0 writes format 3 of `throttles.json`.
  if (existsSync(join(tree, 'src/kafka/run/sharing.ts')))
    write('kafka-shared-rate', await kafkaRun(tree, HIGH_FOREIGN_RATE, true));

  write('kafka-lowered-rate', await kafkaRun(tree, HIGH_FOREIGN_RATE));
}

function emptyCluster(tree) {
  rmSync(data, { recursive: true, force: true });
  return ReleaseCluster.load(tree, data);
}

try {
  const tree = given === undefined ? buildRelease(release) : resolve(given);
  rmSync(target, { recursive: true, force: true });
  mkdirSync(target, { recursive: true });
  await (release === 'unreleased' ? saveNewestFormats(tree) : saveRelease(tree));
} finally {
  rmSync(scratch, { recursive: true, force: true });
}
// A worker that was stopping in the last scene would wait for the nodes until its time is up.
process.exit();
