import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, it } from 'vitest';
import { Cluster, until } from '../support/processes/cluster.ts';

let cluster: Cluster;
afterEach(() => cluster.stop());

function empty(name: string): void {
  const directory = join(cluster.directory, name);
  for (const file of readdirSync(directory)) rmSync(join(directory, file), { recursive: true });
}

const create = (name: string, timeout = '60s') =>
  cluster.cli('stream', 'create', name, '--shards', '1', '--timeout', timeout);

/** Empties the directories of these nodes, and returns the failing check once it names them all. */
async function lose(...nodes: number[]) {
  for (const node of nodes) empty(`n${node + 1}`);
  return until('health to name the nodes', async () => {
    const { checks } = JSON.parse((await cluster.cli('cluster', 'health', '-o', 'json')).stdout);
    const disks = checks.find(({ name }: { name: string }) => name === 'disks');
    return (
      disks.findings?.filter(({ code }: { code: string }) => code === 'files_lost').length === nodes.length &&
      disks
    );
  });
}

it('a Raft leader that loses its files hands over, and is replaced while the cluster takes writes', async () => {
  cluster = await Cluster.start();
  const lost = await cluster.leader();
  expect((await lose(lost)).detail).toMatch(
    /stores nothing more, because .* is gone; make a backup.*member replace/,
  );
  await until('another leader', async () => (await cluster.leader()) !== lost);
  expect(await create('after')).toMatchObject({ code: 0 });

  expect(await cluster.cli('stream', 'delete', 'after', '--yes')).toMatchObject({ code: 0 });

  const { exited } = cluster.nodes[lost]!;
  await cluster.killNode(lost, 'SIGTERM');
  expect(await exited).toEqual({ code: 0, signal: null });
  cluster.run(cluster.serveArguments(lost));
  cluster.nodes[lost] = cluster.others.at(-1)!;
  expect(await cluster.cli('member', 'replace', `n${lost + 1}`, '--wait')).toMatchObject({ code: 0 });
  expect(await cluster.cli('cluster', 'health', '--wait')).toMatchObject({ code: 0 });
});

it('health passes over a node without files, unless the client knows no other', async () => {
  cluster = await Cluster.start();
  const lost = ((await cluster.leader()) + 1) % 3;
  await lose(lost);
  const health = (...nodes: number[]) =>
    cluster.cli('cluster', 'health', '--endpoints', nodes.map((node) => cluster.address(node)).join());

  const { stdout } = await health(lost, (lost + 1) % 3);
  expect(stdout).toContain('[+] leaders');
  expect(stdout).toContain(`members: n${lost + 1} has lost its files`);
  expect(await health(lost)).toMatchObject({
    code: 10,
    stdout: expect.stringContaining(`leaders: unknown, because n${lost + 1} has lost its files: ask another`),
  });
});

it.each([
  ['two', [0, 1]],
  ['all', [0, 1, 2]],
])(
  'if %s of three nodes lose their files, no write is acknowledged, and each node gives a backup',
  async (_, nodes) => {
    // An election would end the reads of a quorum, since nodes without files cannot vote.
    cluster = await Cluster.start({ flags: ['--election-timeout-ms', '5000'] });
    expect(await create('before')).toMatchObject({ code: 0 });
    await cluster.sameHash();
    const { revision } = await cluster.status('linearizable');
    expect((await lose(...nodes)).detail).toMatch(/no write can succeed.*stop no node/);

    const refusal = await until('the refusal', async () => {
      const { code, stderr } = await create('after', '2s');
      return (code === 0 || stderr.includes('disk_failed')) && stderr;
    });
    expect(refusal).toMatch(/the files of n1, n2.* are gone or replaced/);
    for (const node of [0, 1, 2]) {
      const file = join(cluster.directory, `${node}.backup`);
      const { code, stdout, stderr } = await cluster.cli(
        'backup',
        file,
        '--endpoints',
        cluster.address(node),
      );
      expect({ code, text: stdout + stderr }).toEqual({
        code: 0,
        text: expect.stringContaining(`backed up revision ${revision} of n${node + 1}`),
      });
    }
  },
);

it('a broker that loses its files stops and says why', async () => {
  cluster = await Cluster.start({ nodes: 1 });
  const place = [
    '--cluster-id',
    cluster.clusterId,
    '--data-dir',
    join(cluster.directory, 'b1'),
    '--listen',
    '127.0.0.1:0',
  ];
  const broker = cluster.run(['broker', 'run', '--id', 'b1', ...place]);
  await broker.line(/^ready /);
  expect(
    await cluster.cli('stream', 'create', 's', '--shards', '1', '--replication-factor', '1', '--wait'),
  ).toMatchObject({ code: 0 });
  empty('b1');
  expect(await broker.exited).toEqual({ code: 70, signal: null });
  expect(broker.stderr).toMatch(/is gone, so the broker can store no record.*only copy.*before any start/);
  await until('health to fail', async () => (await cluster.cli('cluster', 'health')).code === 10);
});
