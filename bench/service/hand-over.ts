/**
 * The time in which nobody owns a shard while it goes from one worker to another, on three nodes.
 *   npm run bench -- hand-over [--moves 300]
 */
import { parseArgs } from 'node:util';
import type * as Client from '../../src/client/index.ts';
import { Cluster, until } from '../../tests/support/processes/cluster.ts';
import { built } from '../support/built.ts';

const WARM_UP = 20;

const { AdminClient, joinCluster } = await built<typeof Client>('src/client/index.js');
const moves = Number(parseArgs({ options: { moves: { type: 'string', default: '300' } } }).values.moves);

const cluster = await Cluster.start();
try {
  const { endpoints } = cluster;
  const admin = new AdminClient({ endpoints });
  let abortedAtMs = 0;
  let onOwned = (_gapMs: number): void => {};
  const join = (id: string): Promise<Client.Worker> =>
    joinCluster({
      endpoints,
      id,
      resources: { jobs: { shards: 1 } },
      onShard({ signal }) {
        onOwned(performance.now() - abortedAtMs);
        signal.addEventListener('abort', () => (abortedAtMs = performance.now()));
      },
    });
  const first = await join('w0');
  await until('the shard', async () => first.shards().length === 1);
  const second = await join('w1');
  const gapsMs: number[] = [];
  for (let move = 1; move <= WARM_UP + moves; move++) {
    const owned = new Promise<number>((resolve) => (onOwned = resolve));
    await admin.call('move.start', { shard: 'jobs/0', role: 'leader', to: `w${move % 2}` });
    gapsMs.push(await owned);
  }
  const sorted = gapsMs.slice(WARM_UP).sort((a, b) => a - b);
  const at = (part: number): number => Number(sorted[Math.floor(part * (sorted.length - 1))]?.toFixed(1));
  console.log({ moves, p50Ms: at(0.5), p99Ms: at(0.99), maxMs: at(1) });
  admin.close();
  await first.close();
  await second.close();
} finally {
  await cluster.stop();
}
