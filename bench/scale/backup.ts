/** Backs up 100,000 shards from the Raft leader while a client writes, and restores them. Fails if an election happens. */
import { statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Cluster, rpc } from '../../tests/support/processes/cluster.ts';

const SHARDS = 100_000;
const BROKERS = Array.from({ length: 30 }, (_, n) => `b${n}`);

function clusterFile(): string {
  const assignments = Array.from({ length: SHARDS }, (_, n) => {
    const replicas = [0, 1, 2].map((k) => BROKERS[(n + k) % BROKERS.length]);
    return { shard: `stream:s/${n}`, leader: replicas[0], replicas };
  });
  const resources = [{ name: 's', shards: SHARDS, replicationFactor: 3 }];
  const brokers = BROKERS.map((id) => ({ id }));
  return JSON.stringify({ version: 1, brokers, resources, assignments, policy: { paused: true } });
}

const cluster = await Cluster.start();
const path = (name: string): string => join(cluster.directory, name);

/** Runs a command, and returns how long it took, ms. */
async function timed(...args: string[]): Promise<number> {
  const beganAtMs = performance.now();
  const { code, stderr } = await cluster.cli(...args);
  if (code !== 0) throw new Error(`${args.join(' ')}: ${stderr}`);
  return Math.round(performance.now() - beganAtMs);
}

try {
  writeFileSync(path('cluster.json'), clusterFile());
  await timed('import', '-f', path('cluster.json'));
  await cluster.sameHash();
  const leader = cluster.address(await cluster.leader());
  const { term } = await cluster.status();
  const progress = { isDone: false, longestWriteMs: 0 };
  const backup = timed('backup', path('backup'), '--endpoints', leader).finally(
    () => (progress.isDone = true),
  );
  while (!progress.isDone) {
    const beganAtMs = performance.now();
    await rpc(leader, 'session.open');
    progress.longestWriteMs = Math.max(progress.longestWriteMs, Math.round(performance.now() - beganAtMs));
  }
  const backupMs = await backup;
  const elections = (await cluster.status()).term - term;
  const restoreMs = await timed('restore', path('backup'), '--data-dir', path('restored'), '--force');
  const { longestWriteMs } = progress;
  console.log({
    shards: SHARDS,
    bytes: statSync(path('backup')).size,
    backupMs,
    longestWriteMs,
    elections,
    restoreMs,
  });
  if (elections > 0) process.exitCode = 1;
} finally {
  await cluster.stop();
}
