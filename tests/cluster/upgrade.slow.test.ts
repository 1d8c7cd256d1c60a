import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { BROKERS, NODES, readFixture, unpack } from '../support/fixtures.ts';
import { Cluster, until } from '../support/processes/cluster.ts';

test('nodes and brokers start on the directories of 0.0.0 in the middle of a move, and keep every record', async () => {
  const fixture = readFixture('0.0.0', 'mid-move');
  const cluster = new Cluster();
  onTestFinished(() => cluster.stop());
  await cluster.reservePorts();
  unpack(fixture, cluster.directory);
  for (const id of NODES) {
    const path = join(cluster.directory, id, 'group.json');
    const free = (_: string, n: string): string => `:${cluster.peerPort(Number(n) - 1)}`;
    writeFileSync(path, readFileSync(path, 'utf8').replace(/:948(\d)/g, free));
  }
  await Promise.all(NODES.map((_, node) => cluster.startNode(node)));
  for (const id of BROKERS) {
    const { zone, addresses } = fixture.brokers.find((row) => row.id === id) ?? {};
    const place = ['--zone', String(zone), '--listen', String(addresses?.['data'])];
    cluster.run([
      'broker',
      'run',
      '--id',
      id,
      '--cluster-id',
      'test',
      '--data-dir',
      join(cluster.directory, id),
      ...place,
    ]);
  }
  await Promise.all(cluster.others.map((broker) => broker.line(/^ready /)));
  await until('the end of the move', async () => (await cluster.status()).placement.level);

  for (const [shard, records] of Object.entries(fixture.records)) {
    const appended = await cluster.cli('broker', 'append', shard, 'more');
    expect(appended.code, appended.stderr).toBe(0);
    const { stdout } = await cluster.cli('broker', 'read', shard, '-o', 'json');
    expect(JSON.parse(stdout)).toMatchObject({ records: [...records, { value: 'more' }] });
  }
  await cluster.sameHash();
});
