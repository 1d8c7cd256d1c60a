import { appendFileSync, statfsSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { inDays, TestAuthority, writeKeys } from '../support/certificates.ts';
import { Cluster, until } from '../support/processes/cluster.ts';
import { SmallDisk } from '../support/processes/small-disk.ts';

const uses = ['serverAuth', 'clientAuth'] as const;
const DAY_MS = 86_400_000;
let cluster: Cluster;
let disk: SmallDisk | null = null;

beforeEach(async () => void (cluster = await Cluster.start({ nodes: 1 })));
afterEach(async () => {
  disk?.unmount();
  disk = null;
  await cluster.stop();
});

const cli = (line: string) => cluster.cli(...line.split(' '));
const metrics = async () => (await fetch(`http://${cluster.address(0)}/metrics`)).text();

async function startBroker(...flags: string[]) {
  const place = [
    '--cluster-id',
    cluster.clusterId,
    '--data-dir',
    join(cluster.directory, 'b1', 'data'),
    '--listen',
    '127.0.0.1:0',
  ];
  const broker = cluster.run(['broker', 'run', '--id', 'b1', ...place, ...flags]);
  await broker.line(/^ready /);
  return broker;
}

const failing = (name: string): Promise<string> =>
  until(`the check ${name} to fail`, async () => {
    const { checks } = JSON.parse((await cli('cluster health -o json')).stdout);
    return checks.find((check: { name: string; ok: boolean }) => check.name === name && !check.ok)?.detail;
  });

it('a broker whose disk fills is named, refuses appends, and takes them again after a trim', async ({
  skip,
}) => {
  disk = SmallDisk.mount(join(cluster.directory, 'b1'), 160);
  if (disk === null) return skip('only a user that may mount a file system can test a full disk');
  const broker = await startBroker('--seed-records', '700000');
  await cli('stream create s --shards 1 --replication-factor 1 --wait');
  await until('the records', async () =>
    (await cli('broker read s/0 --from 699999')).stdout.includes('699999'),
  );
  // The records take over 30 MiB, so the reserve is about 60. The ballast leaves less than that, but enough for a compaction.
  // It is topped up, because a compaction under way gives space back.
  const mounted = join(cluster.directory, 'b1');
  await until('a full disk', async () => {
    const { bavail, bsize } = statfsSync(mounted);
    appendFileSync(join(mounted, 'ballast'), new Uint8Array(Math.max(0, bavail * bsize - 42 * 2 ** 20)));
    return (await cli('broker show b1')).stdout.includes('it is full');
  });
  expect(await failing('appends')).toMatch(/the disk is full: .*broker maintenance b1 on --wait/);
  expect(await failing('space')).toContain('the disk of b1 is full');
  expect((await cli('broker append s/0 x --timeout 1s')).stderr).toContain('the disk of broker b1 is full');
  expect((await cli('broker show b1')).stdout).toContain('disk: 0 B free for new copies; it is full');
  expect(await metrics()).toMatch(/^evenkeel_broker_disk_space\{.*broker="b1".*\} 2$/m);
  expect(broker.running).toBe(true);

  await broker.kill('SIGTERM');
  await startBroker('--max-shard-size', '100KiB');
  await until('an append', async () => (await cli('broker append s/0 x --timeout 1s')).code === 0);
  expect(await cli('cluster health --wait')).toMatchObject({ code: 0 });
});

it("health names a broker's certificate in the last tenth of its life, until it is renewed", async () => {
  const [authority, tlsDir] = [await TestAuthority.create(), join(cluster.directory, 'tls')];
  const endMs = Math.floor(Date.now() / 1_000) * 1_000 + DAY_MS;
  writeKeys(
    tlsDir,
    await authority.issue('broker/b1', { uses, notBefore: inDays(-30), notAfter: new Date(endMs) }),
  );
  await startBroker('--tls-dir', tlsDir);
  const end = new Date(endMs).toISOString();
  expect(await failing('certificates')).toContain(`broker b1: the certificate is valid only until ${end}`);
  expect((await cli('broker show b1')).stdout).toContain(`certificate: valid until ${end}`);
  expect(await metrics()).toMatch(
    new RegExp(`^evenkeel_broker_certificate_expiry_timestamp_seconds\\{.*\\} ${endMs / 1_000}$`, 'm'),
  );

  writeKeys(tlsDir, await authority.issue('broker/b1', { uses }));
  expect(await cli('cluster health --wait')).toMatchObject({ code: 0 });
});
