/**
 * The CPU of three nodes whose workers only renew their leases, beside as many leases of etcd.
 *   npm run bench -- leases [--workers 200,1000] [--seconds 20] [--release DIR]
 * Every client has its own connection, and renews once a second. `--release` names another built checkout to measure too.
 */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { parseArgs } from 'node:util';
import type * as Client from '../../src/client/index.ts';
import { Cluster } from '../../tests/support/processes/cluster.ts';
import { EtcdGroup, etcdIsInstalled } from '../support/etcd-group.ts';
import { GrpcLine, protobufOfNumbers } from '../support/grpc-line.ts';
import { cpuSeconds } from '../support/load.ts';

const RENEW_EVERY_MS = 1_000;
const ETCD_LEASE_SECONDS = 10;
/** V8 compiles and collects within this time, ms. */
const SETTLE_MS = 15_000;

const { values } = parseArgs({
  options: {
    workers: { type: 'string', default: '200,1000' },
    seconds: { type: 'string', default: '20' },
    release: { type: 'string' },
    // The clients of each measurement have a process of their own, and end with it.
    child: { type: 'string' },
  },
});

/** Starts the clients at even steps of a renewal's period, as in a fleet that has grown over time. */
async function startSpread(count: number, start: (n: number) => Promise<unknown>): Promise<void> {
  const perSecond = 100;
  const started: Promise<unknown>[] = [];
  for (let n = 0; n < count; n++) {
    started.push(start(n));
    await sleep(RENEW_EVERY_MS / perSecond);
  }
  await Promise.all(started);
}

async function coresOf(pids: readonly number[]): Promise<number[]> {
  const seconds = Number(values.seconds);
  await sleep(SETTLE_MS);
  const before = pids.map((pid) => cpuSeconds(pid));
  await sleep(seconds * 1_000);
  return pids.map((pid, at) => (cpuSeconds(pid) - (before[at] ?? 0)) / seconds);
}

async function measureEvenkeel(checkout: string, count: number): Promise<number[]> {
  const dist = resolve(checkout, 'dist', 'src');
  const { joinCluster } = (await import(
    pathToFileURL(join(dist, 'client', 'index.js')).href
  )) as typeof Client;
  const cluster = await Cluster.start({ main: join(dist, 'main.js') });
  try {
    await cluster.leader();
    const options = {
      endpoints: cluster.endpoints,
      resources: { jobs: { shards: count } },
      onError(): void {},
    };
    await startSpread(count, (n) => joinCluster({ ...options, timeoutMs: 60_000, id: `w${n}` }));
    return await coresOf(cluster.nodes.map((node) => node?.child.pid ?? 0));
  } finally {
    await cluster.stop();
  }
}

async function measureEtcd(count: number): Promise<number[]> {
  const group = await EtcdGroup.start();
  try {
    const open = (node: number, method: string): Promise<GrpcLine> =>
      GrpcLine.open(group.clientPort(node), `/etcdserverpb.Lease/${method}`);
    const granter = await open(await group.leader(), 'LeaseGrant');
    let renewals = 0;
    await startSpread(count, async (n) => {
      await granter.call(protobufOfNumbers(ETCD_LEASE_SECONDS, n + 1));
      const line = await open(n % group.children.length, 'LeaseKeepAlive');
      const request = protobufOfNumbers(n + 1);
      const renew = line.stream(request, () => renewals++);
      setInterval(() => renew(request), RENEW_EVERY_MS);
    });
    const cores = await coresOf(group.children.map((child) => child.pid ?? 0));
    if (renewals < count * Number(values.seconds)) throw new Error(`etcd answered only ${renewals} renewals`);
    return cores;
  } finally {
    group.stop();
  }
}

async function inChild(what: string, count: string): Promise<string> {
  const child = fork(import.meta.filename, [
    '--child',
    what,
    '--workers',
    count,
    '--seconds',
    values.seconds,
  ]);
  const [cores] = (await once(child, 'message')) as [number[]];
  await once(child, 'exit');
  const total = cores.reduce((sum, each) => sum + each, 0);
  return `${total.toFixed(3)} cores, of them ${Math.max(...cores).toFixed(3)} on the busiest server`;
}

if (values.child === undefined) {
  const contenders = Object.entries({
    evenkeel: join(import.meta.dirname, '..', '..'),
    ...(values.release !== undefined && { 'the other build': values.release }),
    ...(etcdIsInstalled() && { etcd: 'etcd' }),
  });
  for (const count of values.workers.split(',')) {
    for (const [name, what] of contenders)
      console.log(`${count} leases, ${name}: ${await inChild(what, count)}`);
  }
} else {
  const count = Number(values.workers);
  const cores = await (values.child === 'etcd' ? measureEtcd(count) : measureEvenkeel(values.child, count));
  process.send?.(cores, () => process.exit());
}
