// Follows "Switch running brokers" of docs/guides/secure.md, under appends.
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';
import { Cluster, freePorts, until, type Process } from '../support/processes/cluster.ts';
import { adminOf, initSecrets, securedEnv } from '../support/processes/secured-cluster.ts';
import { runCli } from '../support/worlds/cli.ts';

const BROKERS = ['b1', 'b2', 'b3'];
const SHARDS = ['s/0', 's/1', 's/2'];

it(
  'running brokers switch to TLS, get back in sync at each step, and lose nothing',
  { timeout: 600_000 },
  async () => {
    const cluster: Cluster = new Cluster({ nodes: 1, env: (node) => securedEnv(secrets, node) });
    onTestFinished(() => cluster.stop());
    const secrets = join(cluster.directory, 'secrets');
    await initSecrets(secrets);
    await cluster.reservePorts();
    await cluster.startNode(0);
    const admin = adminOf(secrets, [cluster.endpoints]);
    onTestFinished(() => admin.close());
    const cli = (line: string, flags: string[]) =>
      runCli([...line.split(' '), ...flags], { env: { EVENKEEL_ENDPOINTS: cluster.endpoints } });
    const issue = async (what: string): Promise<string[]> => {
      const { code, out, note } = await cli(`security issue ${what} -o json`, ['--dir', secrets]);
      expect(code, note).toBe(0);
      const { ca, cert, key } = JSON.parse(out);
      return ['--ca', ca, '--cert', cert, '--key', key];
    };
    const token = ['--ca', join(secrets, 'ca.crt'), '--token-file', join(secrets, 'admin.token')];
    const [writer, reader] = [await issue('operate/writer'), await issue('view/reader')];
    const ports = await freePorts(BROKERS.length);
    const running = new Map<string, Process>();

    async function restart(id: string, mode?: string): Promise<void> {
      const keys = await issue(mode ? `broker/${id} --copy-tls` : `broker/${id}`);
      await running.get(id)?.kill('SIGTERM');
      const broker = cluster.run([
        ...['broker', 'run', '--id', id, '--cluster-id', 'test', '--data-dir', join(cluster.directory, id)],
        ...['--listen', `127.0.0.1:${ports[BROKERS.indexOf(id)]}`, ...keys],
        ...(mode ? ['--tls-dir', join(secrets, 'broker', id), '--copy-tls', mode] : []),
      ]);
      running.set(id, broker);
      await broker.line(/^ready /);
    }

    for (const id of BROKERS) await restart(id);
    await cli('placement policy settle=0s', token);
    await admin.call('resource.create', { name: 's', shards: 3, replicationFactor: 3 });

    const acknowledged = SHARDS.map(() => new Map<number, string>());
    const writing = new AbortController();
    onTestFinished(() => writing.abort());
    const writers = SHARDS.map(async (shard, s) => {
      for (let n = 0; !writing.signal.aborted; n++) {
        const { code, out } = await cli(`broker append ${shard} v${n} -o json`, writer);
        if (code === 0) acknowledged[s]!.set(n, `${JSON.parse(out).offset} v${n}`);
        await sleep(50);
      }
    });

    /** Waits until each broker leads a shard and follows both others, and new records have reached all copies. */
    async function everyLinkCopies(): Promise<void> {
      let before = acknowledged.map(() => Infinity);
      let generations = '';
      await until(
        'appends with all copies in sync',
        async () => {
          const counts = acknowledged.map(({ size }) => size);
          const { items } = await admin.call('shard.list');
          const now = items.map(({ generation }) => generation).join();
          if (now !== generations) [generations, before] = [now, counts];
          const whole = items.filter(({ inSync }) => inSync.length === 3);
          return (
            new Set(whole.map(({ leader }) => leader)).size === 3 &&
            counts.every((n, s) => n > before[s]! + 2)
          );
        },
        180_000,
      );
    }

    await everyLinkCopies();
    for (const mode of ['accept', 'require']) {
      await until('a read with a token', async () => (await cli('broker read s/0', token)).code === 0);
      for (const id of BROKERS) {
        await restart(id, mode);
        await everyLinkCopies();
      }
    }
    writing.abort();
    await Promise.all(writers);

    for (const [s, shard] of SHARDS.entries()) {
      const records = await until<{ offset: number; value: string }[]>(
        'a read',
        async () =>
          JSON.parse((await cli(`broker read ${shard} --limit 100000 -o json`, reader)).out).records,
      );
      const found = new Set(records.map(({ offset, value }) => `${offset} ${value}`));
      expect([...acknowledged[s]!.values()].filter((record) => !found.has(record))).toEqual([]);
    }
    for (const { stderr } of cluster.others) expect(stderr).not.toContain('cannot copy from');
    expect(await cli('broker read s/0', token)).toMatchObject({
      code: 77,
      note: expect.stringContaining('--cert'),
    });
    await until('the refusal of a viewer', async () =>
      (await cli('broker append s/0 x', reader)).note.includes('may only read'),
    );
  },
);
