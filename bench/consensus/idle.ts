/**
 * The CPU of three nodes that have nothing to do, beside three of etcd.
 *   npm run bench -- idle [--seconds 60]
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { startEtcd, startEvenkeel, type Contender } from '../support/contenders.ts';
import { etcdIsInstalled } from '../support/etcd-group.ts';
import { cpuSeconds } from '../support/load.ts';

/** V8 collects the garbage of the start within this time. */
const SETTLE_MS = 20_000;

const { values } = parseArgs({ options: { seconds: { type: 'string', default: '60' } } });
const seconds = Number(values.seconds);

async function measure(name: string, start: () => Promise<Contender>): Promise<void> {
  const cluster = await start();
  try {
    const leader = await cluster.leader();
    await sleep(SETTLE_MS);
    const before = cluster.pids.map(cpuSeconds);
    await sleep(seconds * 1_000);
    for (const [node, pid] of cluster.pids.entries()) {
      const share = (cpuSeconds(pid) - (before[node] ?? 0)) / seconds;
      console.log(
        `${name}, ${node === leader ? 'leader' : 'follower'}: ${(100 * share).toFixed(2)} % of a core`,
      );
    }
  } finally {
    await cluster.stop();
  }
}

await Promise.all([measure('evenkeel', startEvenkeel), etcdIsInstalled() && measure('etcd', startEtcd)]);
