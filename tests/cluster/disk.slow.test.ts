import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, describe, expect, it } from 'vitest';
import { Cluster, Process, rpc, until } from '../support/processes/cluster.ts';
import { SmallDisk } from '../support/processes/small-disk.ts';

const DISK_MEBIBYTES = 128;

describe('a full disk', () => {
  let cluster: Cluster | null = null;
  let disk: SmallDisk | null = null;
  afterEach(async () => {
    disk?.unmount();
    await cluster?.stop();
  });

  it('hazard 31: a node whose disk is full stops with exit code 70, loses nothing, and returns once it has room', async ({
    skip,
  }) => {
    const started = new Cluster({ flags: ['--disk-reserve', '0'] });
    cluster = started;
    disk = SmallDisk.mount(join(started.directory, 'n1'), DISK_MEBIBYTES);
    if (disk === null) return skip('only a user that may mount a file system can test a full disk');
    await started.reservePorts();
    await Promise.all([0, 1, 2].map((node) => started.startNode(node)));
    const [full] = started.nodes;
    const create = async (name: string): Promise<void> => {
      const params = { name, shards: 1, replicationFactor: 1, labels: { text: 'x'.repeat(4_000) } };
      await until('a write', async () => {
        await rpc(started.address(1), 'resource.create', params).catch((error: unknown) => {
          if (!String(error).startsWith('Error: already_exists')) throw error;
        });
        return true;
      });
    };
    await create('before');
    disk.fill();
    const names: string[] = [];
    while (started.nodes[0]?.running === true) {
      names.push(`r${names.length}`);
      await create(names.at(-1) ?? '');
    }
    expect(await full?.exited).toEqual({ code: 70, signal: null });
    expect(full?.stderr).toMatch(/No space left on device; free some space and start the process again/);

    // Without room it does not start, says why, and damages nothing.
    const early = new Process(started.serveArguments(0));
    expect(await early.exited).toEqual({ code: 70, signal: null });
    expect(early.stderr).toMatch(/"code":"disk_failed".*No space left on device; free some space/);

    disk.makeRoom();
    await started.startNode(0);
    await started.sameHash();
    const { items } = await rpc<{ items: { name: string }[] }>(started.address(0), 'resource.list');
    expect(items.map(({ name }) => name).sort()).toEqual(['before', ...names].sort());
  });
});

describe('a disk that is nearly full', () => {
  let cluster: Cluster | null = null;
  afterEach(() => cluster?.stop());

  it('keeps clients from adding resources, but not an operator from helping', async () => {
    const started = await Cluster.start({ nodes: 1, flags: ['--disk-reserve', '1000TiB'] });
    cluster = started;
    const created = await until('the refusal', async () => {
      const name = `s${performance.now()}`.replace('.', '-');
      const run = await started.cli('resource', 'create', name, '--shards', '1', '--timeout', '2s');
      return run.code !== 0 && run;
    });
    expect(created.code).toBe(5);
    expect(created.stderr).toMatch(/n1 has .* free, and its reserve is 1000 TiB.*\(no_space\)/);
    expect(await started.cli('placement', 'pause')).toMatchObject({ code: 0 });
    const { code, stdout } = await started.cli('cluster', 'health');
    expect(code).toBe(10);
    expect(stdout).toMatch(/^\[-\] disks: n1 has .* free, less than its reserve of 1000 TiB/m);
  });
});

describe('damage', () => {
  let cluster: Cluster | null = null;
  afterEach(() => cluster?.stop());

  it('hazard 32: one node with a flipped bit does not start and says why, and the others have lost nothing', async () => {
    const started = await Cluster.start();
    cluster = started;
    const create = (name: string) =>
      started.cli('resource', 'create', name, '--shards', '1', '--label', `text=${'x'.repeat(500)}`);
    expect(await create('before')).toMatchObject({ code: 0 });
    await started.sameHash();
    await started.killNode(0);
    const store = join(started.directory, 'n1', 'store');
    const log = readdirSync(store).find((name) => name.endsWith('.log')) ?? '';
    const bytes = readFileSync(join(store, log));
    const at = bytes.indexOf('x'.repeat(500));
    expect(at).toBeGreaterThan(0);
    bytes[at] = (bytes[at] ?? 0) ^ 1;
    writeFileSync(join(store, log), bytes);

    const damaged = new Process(started.serveArguments(0));
    expect(await damaged.exited).toEqual({ code: 70, signal: null });
    expect(damaged.stderr).toMatch(/"code":"corrupt".*n1 is damaged: .*The other members have everything/);
    const { code, stdout } = await started.cli('doctor', join(started.directory, 'n1'));
    expect(code).toBe(70);
    expect(stdout).toContain('is damaged: ');

    expect(await create('after')).toMatchObject({ code: 0 });
    const { items } = await rpc<{ items: { name: string }[] }>(started.address(1), 'resource.list');
    expect(items.map(({ name }) => name).sort()).toEqual(['after', 'before']);
  });
});

describe('evenkeel doctor', () => {
  let cluster: Cluster | null = null;
  afterEach(() => cluster?.stop());

  it('refuses the directory of a running node, and reads it once the node is killed', async () => {
    cluster = await Cluster.start({ nodes: 1 });
    const directory = join(cluster.directory, 'n1');
    const refused = await cluster.cli('doctor', directory);
    expect(refused).toMatchObject({ code: 4, stdout: '' });
    expect(refused.stderr).toContain(`${join(directory, 'store')} is in use by another process`);
    await cluster.killNode(0);
    const { code, stdout } = await cluster.cli('doctor', directory);
    expect(stdout).toMatch(/^the data directory of node n1 in cluster test\n[^]*no damage found\n$/);
    expect(code).toBe(0);
    await cluster.startNode(0);
  });
});
