import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { everyField } from '../../../scripts/fixtures/every-field.mjs';
import { ReleaseCluster } from '../../../scripts/fixtures/release-cluster.mjs';
import { decodeBackup } from '../../../src/backup/index.ts';
import type * as client from '../../../src/client/index.ts';
import { ERRORS } from '../../../src/errors.ts';
import { temporaryDirectory } from '../../support/data-directories.ts';
import { Process, until } from '../../support/processes/cluster.ts';
import { earlier, PREVIOUS } from './upgrade.ts';

const READS = [
  'cluster status',
  'cluster version',
  'member list',
  'broker list -o wide',
  'broker show w2',
  'broker read orders/0',
  'resource list',
  'resource show jobs',
  'shard list -o wide',
  'shard show jobs/0',
  'shard explain jobs/0',
  'resolve orders key',
  'move list',
  'placement status',
  'placement levels',
  'placement levels --by load',
  'placement plan',
  'placement policy',
  'history',
  'security token list',
];

/** Defines the test that the previous release's CLI and library work against a cluster that uses every later field. */
export function testOldClients(): void {
  const release = earlier(PREVIOUS);
  test.skipIf(release.isMissing)(
    `the CLI and the library of ${release.title} work against a state with every new field`,
    async () => {
      const old = release.main();
      const { path, remove } = await temporaryDirectory();
      const cluster = await ReleaseCluster.load(join(import.meta.dirname, '../../..'), join(path, 'data'));
      onTestFinished(async () => {
        await cluster.stop();
        await remove();
      });
      await everyField(cluster, join(path, 'data'));
      const { endpoints } = cluster;
      const run = async (line: string, expected = 0): Promise<void> => {
        const words = line.split(' ').map((word) => word.replace('~', path));
        const process = new Process(words, { EVENKEEL_ENDPOINTS: endpoints }, old);
        expect.soft((await process.exited).code, `${line}: ${process.stderr}`).toBe(expected);
      };

      for (const line of READS) await run(line);
      await run('cluster health', 10);
      await run('export --out ~/cluster.json');
      await run('plan -f ~/cluster.json');

      // The old CLI stores a backup of a later cluster version, but cannot read it. So it deletes no other for it.
      const refusal = ERRORS.newer_format.exit;
      await cluster.cli('backup', join(path, 'backups'), '--keep', '1');
      await run('backup ~/backups --keep 1', refusal);
      await run('backup ~/one.backup');
      await run('backup verify ~/one.backup', refusal);
      await run('restore ~/one.backup --data-dir ~/by-old --force', refusal);
      expect(readdirSync(path)).not.toContain('by-old');
      await cluster.cli('restore', join(path, 'one.backup'), '--data-dir', join(path, 'restored'), '--force');
      expect(readdirSync(path)).toContain('restored');
      const stored = readdirSync(join(path, 'backups'));
      expect(stored).toHaveLength(1);
      const { state } = decodeBackup(readFileSync(join(path, 'backups', stored[0]!)), 'the backup');
      expect(state.origin).toEqual(cluster.state.origin);
      expect(state.assignments.get('stream:jobs/0')?.parked).toBeDefined();

      const sdk = await release.import<typeof client>('src/client/index.js');
      const options = { endpoints, onError: () => {} };
      const resources = { jobs: { shards: 4 } };
      const worker = await sdk.joinCluster({
        ...options,
        id: 'old',
        address: 'old',
        release: 'v1',
        resources,
      });
      const router = await sdk.connectRouter(options);
      const keys = Array.from({ length: 40 }, (_, n) => String(n));
      await until('a key of the old worker', async () =>
        keys.some((key) => worker.owns('jobs', key) && router.route('jobs', key)?.address === 'old'),
      );
      router.close();
      await worker.close();
    },
    600_000,
  );
}
