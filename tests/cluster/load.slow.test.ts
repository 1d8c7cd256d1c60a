import { join } from 'node:path';
import { afterEach, expect, it } from 'vitest';
import type { Assignment } from '../../placement/index.ts';
import type { LoadFigures } from '../../src/views/index.ts';
import { ShardClient } from '../chaos/client.ts';
import { Ledger } from '../chaos/ledger.ts';
import { Load } from '../chaos/load.ts';
import { Cluster, rpc, until } from '../support/processes/cluster.ts';

const BROKERS = ['b1', 'b2', 'b3'];
const SHARDS = Array.from({ length: 9 }, (_, n) => `stream:s/${n}`);

let cluster: Cluster;
afterEach(() => cluster.stop());

it('real brokers under skewed writers level their load without a copy, and lose no record', async () => {
  cluster = await Cluster.start({ nodes: 1, flags: ['--load-window-ms', '3s'] });
  const call = <T>(method: string, params = {}) => rpc<T>(cluster.address(0), method, params);
  const rows = async () => (await call<{ items: Assignment[] }>('shard.list')).items;
  const figures = async () => (await call<{ load: LoadFigures }>('placement.levels', { by: 'load' })).load;
  await cluster.import({
    version: 1,
    brokers: BROKERS.map((id) => ({ id })),
    resources: [{ kind: 'stream', name: 's', shards: SHARDS.length, replicationFactor: 3 }],
    assignments: SHARDS.map((shard, n) => ({ shard, leader: BROKERS[n % 3], replicas: BROKERS })),
    policy: { settleMs: 200 },
  });
  for (const id of BROKERS) {
    const directory = join(cluster.directory, id);
    cluster.run(['broker', 'run', '--id', id, '--cluster-id', cluster.clusterId, '--data-dir', directory]);
  }
  const failures: string[] = [];
  const fail = (text: string) => void failures.push(text);
  const client = new ShardClient(cluster);
  const ledger = new Ledger(fail);
  // Only the three shards of b1 have writers.
  const hot = SHARDS.filter((_, n) => n % 3 === 0);
  const writers = new Load({ client, ledger, shards: hot, seed: 1, fail });
  writers.start();
  try {
    await until('the load of the hot shards', async () => (await figures()).hottest.length === 3, 60_000);
    expect((await figures()).brokers.map(({ load }) => load > 0)).toEqual([true, false, false]);
    expect((await cluster.cli('cluster', 'health')).stdout).toMatch(/b1 has \S+ times its bound of load/);

    await call('placement.policy.set', { loadTolerance: 10 });
    await until(
      'a hot shard on each broker',
      async () =>
        (await call<{ level: boolean }>('placement.status')).level &&
        (await figures()).brokers.every(({ load }) => load > 0),
      60_000,
    );
    await writers.progress(10);
    await writers.stop();
    await writers.verify();
  } finally {
    await writers.stop();
    client.close();
  }
  expect(failures).toEqual([]);
  expect(await call('placement.levels')).toMatchObject({ leadersTotal: { b1: 3, b2: 3, b3: 3 } });
  expect(await call('placement.status')).toMatchObject({ copies: { total: 0 } });
  const sized = (await rows()).filter(({ sizeBytes = 0 }) => sizeBytes > 0);
  expect(sized.map(({ shard }) => shard)).toEqual(hot);
});
