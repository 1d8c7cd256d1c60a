// Follows "Change the nodes" of docs/guides/deploy.md, until no client has the endpoint of any node.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';
import { SecurityDirectory } from '../../src/cli/commands/security/directory.ts';
import { AdminWatch } from '../../src/client/admin/admin-watch.ts';
import { joinCluster } from '../../src/client/index.ts';
import { Cluster, freePorts, Process, until } from '../support/processes/cluster.ts';
import { adminOf, credentialsIn, initSecrets, securedEnv } from '../support/processes/secured-cluster.ts';
import { runCli } from '../support/worlds/cli.ts';

const BROKERS = ['b1', 'b2', 'b3'];
const SHARDS = ['s/0', 's/1', 's/2'];
/** A busy machine must not cost a lease. */
const LONG_LEASE = ['--lease-ms=11000', '--expiry-ms=12000'];

async function startSecured(nodes: number, flags: string[] = []) {
  const membersOf = (node: number) => (node < 3 ? [0, 1, 2] : [node - 1, node]).filter((n) => n < nodes);
  const cluster: Cluster = new Cluster({ nodes, membersOf, flags, env: (node) => securedEnv(secrets, node) });
  onTestFinished(() => cluster.stop());
  const secrets = join(cluster.directory, 'secrets');
  await initSecrets(secrets);
  await cluster.reservePorts();
  const first = [0, 1, 2].filter((n) => n < nodes);
  await Promise.all(first.map((node) => cluster.startNode(node)));
  const endpoints = first.map((node) => cluster.address(node));
  const admin = adminOf(secrets, endpoints);
  onTestFinished(() => admin.close());
  return { cluster, secrets, endpoints, admin, ca: join(secrets, 'ca.crt') };
}

it(
  'all three nodes are replaced under traffic, and no lease or record is lost',
  { timeout: 600_000 },
  async () => {
    const { cluster, secrets, endpoints, admin, ca } = await startSecured(6, LONG_LEASE);
    const asAdmin = ['--ca', ca, '--token-file', join(secrets, 'admin.token')];
    const cli = (line: string, flags = asAdmin) =>
      runCli([...line.split(' '), ...flags], { env: { EVENKEEL_ENDPOINTS: cluster.endpoints } });
    const issue = async (what: string): Promise<string[]> => {
      const { cert, key } = JSON.parse((await cli(`security issue ${what} -o json`, ['--dir', secrets])).out);
      return ['--ca', ca, '--cert', cert, '--key', key];
    };
    const ports = await freePorts(BROKERS.length);
    for (const [at, id] of BROKERS.entries()) {
      const own = [
        '--id',
        id,
        '--data-dir',
        join(cluster.directory, id),
        '--listen',
        `127.0.0.1:${ports[at]}`,
      ];
      const keys = [...(await issue(`broker/${id} --copy-tls`)), '--tls-dir', join(secrets, 'broker', id)];
      await cluster.run(['broker', 'run', '--cluster-id', 'test', ...own, ...keys]).line(/^ready /);
    }
    await cli('placement policy settle=0s');
    await admin.call('resource.create', { name: 's', shards: 3, replicationFactor: 3 });
    await cli('stream create carts --shards 4 --workers');
    const { token } = await admin.call('security.token.create', {
      name: 'carts',
      role: 'broker:carts-*@carts',
    });
    const workers = await Promise.all(
      ['carts-1', 'carts-2'].map((id) =>
        joinCluster({ id, endpoints, ca, token, resources: { carts: { shards: 4 } }, onError() {} }),
      ),
    );
    onTestFinished(() => Promise.all(workers.map((worker) => worker.close())).then(() => {}));
    const seen: unknown[] = [];
    const watch = new AdminWatch({
      endpoints,
      ca,
      token: credentialsIn(secrets).token,
      onNotification: (each) => seen.push(each),
    });
    void watch.run();
    onTestFinished(() => watch.stop());

    const [writer, reader] = [await issue('operate/writer'), await issue('view/reader')];
    const acknowledged = SHARDS.map((): string[] => []);
    const writing = new AbortController();
    onTestFinished(() => writing.abort());
    const writers = SHARDS.map(async (shard, s) => {
      for (let n = 0; !writing.signal.aborted; n++, await sleep(100)) {
        const { code, out } = await cli(`broker append ${shard} v${n} -o json`, writer);
        if (code === 0) acknowledged[s]!.push(`${JSON.parse(out).offset} v${n}`);
      }
    });
    const flows = () => {
      const goals = acknowledged.map(({ length }) => length + 5);
      return until('appends', async () => acknowledged.every(({ length }, s) => length >= goals[s]!));
    };
    await until('a level cluster', async () => {
      const { placement } = await admin.call('cluster.status');
      return (
        placement.level &&
        placement.movesInFlight === 0 &&
        workers.every((worker) => worker.shards().length === 2)
      );
    });
    await flows();
    const epochs = async () =>
      (await admin.call('shard.list')).items.map(({ shard, leader, epoch }) => [shard, leader, epoch]);
    const before = await epochs();
    const signals = workers.flatMap((worker) => worker.shards().map(({ signal }) => signal));

    for (const old of [0, 1, 2]) {
      const [fresh, id] = [old + 3, `n${old + 4}`];
      await new SecurityDirectory(secrets).issueMember(id);
      const words = cluster.serveArguments(fresh).map((word) => (word === 'new' ? 'existing' : word));
      cluster.nodes[fresh] = new Process(words, securedEnv(secrets, fresh));
      expect((await cli(`member add ${id} --promote --wait`)).code).toBe(0);
      const removed = await cli(`member remove n${old + 1} --yes`);
      expect([removed.code, removed.note]).toEqual([0, expect.stringContaining('into the endpoints')]);
      await cluster.nodes[old]!.exited;
      await flows();
      await admin.call('resource.list');
    }
    await cluster.killNode(Number((await admin.call('cluster.status')).leaderId!.slice(1)) - 1);
    await sleep(13_000);
    await flows();
    writing.abort();
    await Promise.all(writers);

    expect([await epochs(), signals.filter(({ aborted }) => aborted)]).toEqual([before, []]);
    for (const [s, shard] of SHARDS.entries()) {
      const { records } = JSON.parse((await cli(`broker read ${shard} --limit 10000 -o json`, reader)).out);
      const stored = records.map(
        ({ offset, value }: { offset: number; value: string }) => `${offset} ${value}`,
      );
      expect(stored).toEqual(expect.arrayContaining(acknowledged[s]!));
    }
    await admin.call('resource.create', { name: 'last', shards: 1 });
    await until('the watch', async () => JSON.stringify(seen).includes('"last"'));
  },
);

it('200 workers start at once with one token, and each counts by itself', { timeout: 300_000 }, async () => {
  const { cluster, secrets, endpoints, admin, ca } = await startSecured(1, LONG_LEASE);
  const asAdmin = ['--ca', ca, '--token-file', join(secrets, 'admin.token'), '--endpoints', endpoints[0]!];
  await runCli(['stream', 'create', 'carts', '--shards=200', '--workers', ...asAdmin]);
  const made = await runCli([
    'security',
    'token',
    'create',
    'carts',
    '--role=broker:carts-*',
    '--resources=carts',
    ...asAdmin,
  ]);
  const tokenFile = join(cluster.directory, 'carts.token');
  writeFileSync(tokenFile, made.out, { mode: 0o600 });
  const errors: string[] = [];
  const start = (id: string, n: number) =>
    joinCluster({
      ...{
        id,
        endpoints,
        ca,
        tokenFile,
        address: `127.0.0.1:${n + 1}`,
        resources: { carts: { shards: 200 } },
      },
      timeoutMs: 100_000,
      onCall: { carts: () => null },
      onError: ({ message }) => void errors.push(message),
    });
  const workers = await Promise.all(Array.from({ length: 200 }, (_, n) => start(`carts-${n}`, n)));
  await until(
    'a shard for each',
    async () => workers.every((worker) => worker.shards().length === 1),
    200_000,
  );
  const { token } = credentialsIn(secrets);
  expect(errors.filter((message) => /too often|already has|permission/.test(message))).toEqual([]);
  const audit = await runCli(['audit', 'tail', '--limit=1000', ...asAdmin]);
  expect([audit.out.includes('token:carts/broker:carts-199'), audit.out.includes(token)]).toEqual([
    true,
    false,
  ]);
  await expect(start('other-1', 200)).rejects.toMatchObject({ code: 'permission_denied' });
  await admin.call('security.token.revoke', { name: 'carts' });
  await until('the end of all leases', async () => workers.every((worker) => worker.shards().length === 0));
  await Promise.allSettled(workers.map((worker) => worker.close({ timeoutMs: 1_000 })));
});
