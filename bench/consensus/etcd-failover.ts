/**
 * The time from kill -9 (or SIGSTOP) of etcd's leader to the next acknowledged put through another member. Uses etcd's defaults:
 * an election timeout of 1,000 ms and heartbeats every 100 ms.
 *   npm run bench -- etcd-failover [--rounds 10] [--signal SIGKILL,SIGSTOP]
 */
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { etcdIsInstalled, EtcdGroup, put } from '../support/etcd-group.ts';
import { median } from '../support/load.ts';

const { values } = parseArgs({
  options: {
    rounds: { type: 'string', default: '10' },
    signal: { type: 'string', default: 'SIGKILL,SIGSTOP' },
  },
});
const signals = values.signal.split(',') as NodeJS.Signals[];
const TRY_MS = 250;
/** A member that was stopped says that it leads until it has heard of the new term. */
const SETTLE_MS = 500;

if (!etcdIsInstalled()) process.exit(0);
const group = await EtcdGroup.start(['--election-timeout', '1000', '--heartbeat-interval', '100']);

async function measure(signal: NodeJS.Signals): Promise<void> {
  const times: number[] = [];
  for (let round = 0; round < Number(values.rounds); round++) {
    await group.ready();
    await sleep(SETTLE_MS);
    const leader = await group.leader();
    const session = group.connect((leader + 1) % 3);
    await put(session, 'probe', Buffer.from('before'), 10_000);
    const child = group.children[leader];
    child?.kill(signal);
    const killed = performance.now();
    let acknowledged = false;
    while (!acknowledged) {
      acknowledged = await put(session, 'probe', Buffer.from(String(round)), TRY_MS).then(
        () => true,
        () => false,
      );
    }
    times.push(performance.now() - killed);
    session.destroy();
    if (signal === 'SIGKILL') {
      if (child !== undefined && child.signalCode === null) await once(child, 'exit');
      group.startMember(leader);
    } else {
      child?.kill('SIGCONT');
    }
  }
  const sorted = [...times].sort((a, b) => a - b).map((ms) => Math.round(ms));
  console.log(`etcd, ${signal}: median ${Math.round(median(times))} ms, all ${sorted.join(' ')}`);
}

try {
  for (const signal of signals) await measure(signal);
} finally {
  group.stop();
}
