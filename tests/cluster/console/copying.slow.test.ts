import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { Cluster, until } from '../../support/processes/cluster.ts';
import { expectAccessible, PATIENT, useBrowser } from './tab.ts';

let cluster: Cluster;

const open = useBrowser(async () => {
  cluster = await Cluster.start({ nodes: 1, flags: ['--expiry-ms', '120000', '--lease-ms', '100000'] });
  await cluster.import({
    version: 1,
    brokers: [{ id: 'b1' }, { id: 'b2' }],
    resources: [{ kind: 'stream', name: 's', shards: 1, replicationFactor: 1 }],
    assignments: [{ shard: 'stream:s/0', leader: 'b1', replicas: ['b1'] }],
  });
  for (const id of ['b1', 'b2']) {
    const own = ['--id', id, '--cluster-id', cluster.clusterId, '--data-dir', join(cluster.directory, id)];
    await cluster
      .run(['broker', 'run', ...own, '--seed-records', '9000', '--copy-rate', '10'])
      .line(/^ready /);
  }
  const cli = (line: string) => cluster.cli(...line.split(' '));
  await until('the records', async () => (await cli('broker read s/0 --from 8999')).stdout.includes('8999'));
  await until('the move', async () => (await cli('move start s/0 --to b2')).code === 0);
});
afterAll(() => cluster?.stop());

it.each(['plan', 'shard/stream:s/0'])(
  '%s shows what is left of a copy, its rates and its time',
  async (view) => {
    const page = await open(`http://${cluster.address(0)}/#/${view}`);
    const row = page.getByRole('table', { name: 'Progress of copying' }).getByRole('row').last();
    await expect.poll(() => row.innerText(), PATIENT).toMatch(/s\/0\s+b2\s+[\d,]+\s+\d+\s+0\s+\d+ [mh]/);
    await expectAccessible(page);
  },
);
