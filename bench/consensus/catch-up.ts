/**
 * A follower catches up over a slow link.
 *
 * A follower is down for a million writes, and then while the state grows to 200 MiB. It returns over a slow link, which
 * is cut near the end of the snapshot. Shows memory and disk of the leader, and what the transfer costs.
 *   npm run bench -- catch-up [--writes 1000000] [--state-mib 200] [--link-mib 5]
 */
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { createLevelDisk } from '../../src/platform/disk/leveldb-disk.ts';
import { Cluster, until } from '../../tests/support/processes/cluster.ts';
import { raftStatus } from '../../tests/support/processes/leaders.ts';
import { Link, throughLinks } from '../../tests/support/processes/link.ts';
import { percentile, RpcSocket } from '../support/load.ts';

const { values } = parseArgs({
  options: {
    writes: { type: 'string', default: '1000000' },
    'state-mib': { type: 'string', default: '200' },
    'link-mib': { type: 'string', default: '5' },
  },
});
const MIB = 2 ** 20;
const FOLLOWER = 2;
const IN_FLIGHT = 128;
const SAMPLES = 10;
const CUT_AT = 0.95;
const CUT_MS = 2_000;
const WRITE_EVERY_MS = 20;
const PATIENCE_MS = 600_000;
const WITH_MEMORY = {
  NODE_OPTIONS: `--import ${new URL('../support/live-memory.mjs', import.meta.url).href}`,
};
const LABELS = { text: 'x'.repeat(4_000) };
/** About what a resource with these labels has in a snapshot. */
const RESOURCE_BYTES = 4_130;

async function repeat(count: number, call: (n: number) => Promise<unknown>): Promise<void> {
  let next = 0;
  const caller = async (): Promise<void> => {
    while (next < count) await call(next++);
  };
  await Promise.all(Array.from({ length: IN_FLIGHT }, caller));
}

/** Returns the memory in use, the resident memory and the disk space of a node, in bytes. */
async function sizesOf(node: number, sample: number): Promise<number[]> {
  const running = cluster.nodes[node];
  running?.child.kill('SIGUSR2');
  const line = (await running?.line(new RegExp(`^memory ${sample} `))) ?? '';
  const disk = await createLevelDisk().usedBytes(join(cluster.directory, `n${node + 1}`));
  return [...line.split(' ').slice(2).map(Number), disk];
}

async function snapshotBytes(node: number): Promise<number> {
  const metrics = await (await fetch(`http://${cluster.address(node)}/metrics`)).text();
  return Number(/^evenkeel_\w*snapshot_bytes\S* (\d+)$/m.exec(metrics)?.[1]);
}

/** The follower asks for the chunks, so they come over its link to the leader. */
async function catchUp(leader: number, link: Link): Promise<void> {
  const bytes = await snapshotBytes(leader);
  const before = await raftStatus(cluster, leader);
  const startedAt = performance.now();
  const passedBefore = link.passedBytes;
  const passed = (): number => (link.passedBytes - passedBefore) / bytes;
  link.slowTo(Number(values['link-mib']) * MIB);
  await cluster.startNode(FOLLOWER);
  await until('most of the snapshot', async () => passed() >= CUT_AT, PATIENCE_MS);
  link.cut();
  link.reset();
  await sleep(CUT_MS);
  link.mend();
  link.slowTo(Number(values['link-mib']) * MIB);
  const { appliedIndex } = await raftStatus(cluster, leader);
  await until(
    'the rest',
    async () => (await raftStatus(cluster, FOLLOWER)).appliedIndex >= appliedIndex,
    PATIENCE_MS,
  );
  console.log(`snapshot: ${(bytes / MIB).toFixed(0)} MiB; sent: ${passed().toFixed(3)} times that`);
  console.log(`caught up in ${((performance.now() - startedAt) / 1_000).toFixed(0)} s`);
  console.log(`elections: ${(await raftStatus(cluster, leader)).term - before.term}`);
}

/** Writes one at a time until `work` is done, and prints how long the writes took. */
async function writeDuring(work: Promise<void>, write: (n: number) => Promise<unknown>): Promise<void> {
  const times: number[] = [];
  const done = work.then(() => true);
  while (!(await Promise.race([done, sleep(WRITE_EVERY_MS, false)]))) {
    const sentAt = performance.now();
    await write(times.length);
    times.push(performance.now() - sentAt);
  }
  times.sort((a, b) => a - b);
  const [p50, p99, most] = [0.5, 0.99, 1].map((share) => percentile(times, share).toFixed(0));
  console.log(`${times.length} writes meanwhile: p50 ${p50} ms, p99 ${p99} ms, longest ${most} ms`);
}

const links: Link[] = [];
const cluster: Cluster = new Cluster({
  env: (node) => (node === FOLLOWER ? throughLinks(links) : WITH_MEMORY),
});
try {
  await cluster.reservePorts();
  for (const node of [0, 1]) links.push(await Link.open(cluster.peerPort(node)));
  await Promise.all([0, 1, 2].map((node) => cluster.startNode(node)));
  await cluster.leader();
  await cluster.killNode(FOLLOWER);
  const leader = await cluster.leader();
  const socket = await RpcSocket.connect(cluster.address(leader));
  const write = (n: number): Promise<unknown> =>
    socket.call('resource.alter', { name: 'busy', labels: { n: String(n) } });
  await socket.call('resource.create', { name: 'busy', shards: 1 });
  console.log('| writes | memory in use | resident | disk |\n| ---: | ---: | ---: | ---: |');
  const step = Number(values.writes) / SAMPLES;
  for (let sample = 1; sample <= SAMPLES; sample++) {
    await repeat(step, write);
    const sizes = (await sizesOf(leader, sample)).map((bytes) => `${(bytes / MIB).toFixed(0)} MiB`);
    console.log(`| ${sample * step} | ${sizes.join(' | ')} |`);
  }
  await repeat((Number(values['state-mib']) * MIB) / RESOURCE_BYTES, (n) =>
    socket.call('resource.create', { name: `s${n}`, shards: 1, labels: LABELS }),
  );
  await socket.call('raft.snapshot', { deadlineMs: 60_000 });
  await writeDuring(catchUp(leader, links[leader] as Link), write);
  console.log(`all members have the state ${await cluster.sameHash()}`);
  socket.close();
} finally {
  await cluster.stop();
  for (const link of links) link.close();
}
