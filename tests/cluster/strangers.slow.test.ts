import { execFileSync, spawnSync } from 'node:child_process';
import { readdirSync, statSync } from 'node:fs';
import { get } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, expect, it } from 'vitest';
import { Cluster, MAIN, until } from '../support/processes/cluster.ts';
import { Dice } from '../support/fuzz/dice.ts';
import { adminOf, credentialsIn, initSecrets, securedEnv } from '../support/processes/secured-cluster.ts';
import { visit } from '../support/fuzz/stranger.ts';

/** The long run: `TEST_FUZZ_FRAMES=100000`. Each input has a connection of its own. */
const INPUTS = Number(process.env.TEST_FUZZ_FRAMES ?? 600);
const SEED = Number(process.env.TEST_FUZZ_SEED ?? 1);
const MAX_GROWTH_MIB = 150;

const cluster: Cluster = new Cluster({
  nodes: 1,
  env: () => ({ ...securedEnv(secrets, 0), NODE_OPTIONS: '--inspect=127.0.0.1:0' }),
});
const secrets = join(cluster.directory, 'secrets');
await initSecrets(secrets);
await cluster.reservePorts();
const node = await cluster.startNode(0);
const admin = adminOf(secrets, [cluster.address(0)]);
await admin.call('resource.list');
afterAll(() => {
  admin.close();
  return cluster.stop();
});

it('a node closes the inspector that NODE_OPTIONS has opened, and SIGUSR1 opens none', async () => {
  const opened = (): string[] => node.stderr.match(/(?<=Debugger listening on ws:\/\/)[^/]+/g) ?? [];
  node.child.kill('SIGUSR1');
  node.child.kill('SIGHUP');
  await until('the signals to arrive', async () => node.stderr.includes('loaded the TLS files'));
  expect(opened()).toHaveLength(1);
  await expect(fetch(`http://${opened()[0]}/json`)).rejects.toMatchObject({
    cause: { code: 'ECONNREFUSED' },
  });
});

it('the binary passes NODE_OPTIONS on, so that an operator can raise the heap', () => {
  const probe = "console.log(process.getBuiltinModule('v8').getHeapStatistics().heap_size_limit>8e9)";
  const env = {
    ...process.env,
    NODE_OPTIONS: `--max-old-space-size=8192 --import=data:text/javascript,${probe}`,
  };
  expect(spawnSync(MAIN, ['--version'], { env, encoding: 'utf8' }).stdout).toMatch(/^true\n/);
});

it('the metrics show when the certificate expires, and count a refusal', async () => {
  expect((await fetch(`http://${cluster.address(0)}/metrics`)).status).toBe(426);
  const { ca, token } = credentialsIn(secrets);
  const metrics = await new Promise<string>((resolve) => {
    const options = { ca, headers: { authorization: `Bearer ${token}` } };
    get(`https://${cluster.address(0)}/metrics`, options, (response) => resolve(text(response)));
  });
  const expiresAtS = Number(/^evenkeel_certificate_expiry\S* (.*)/m.exec(metrics)?.[1]);
  expect(Math.round((expiresAtS - Date.now() / 1_000) / 86_400)).toBe(365);
  expect(metrics).toMatch(/^evenkeel_connections_refused_total.*port="client",reason="plain".* 1$/m);
});

it('no other user has access to any file of the node or its secrets', () => {
  const files = readdirSync(cluster.directory, { recursive: true, encoding: 'utf8' });
  expect(files).toContainEqual(expect.stringMatching(/CURRENT$/));
  expect(files.filter((file) => (statSync(join(cluster.directory, file)).mode & 0o077) !== 0)).toEqual([]);
});

it(
  `${INPUTS} damaged handshakes, headers and frames change nothing, in bounded memory (seed ${SEED})`,
  { timeout: 120_000 + 30 * INPUTS },
  async ({ annotate }) => {
    const ports = { client: Number(cluster.address(0).split(':')[1]), peer: cluster.peerPort(0) };
    const residentMiB = (): number =>
      Math.round(Number(execFileSync('ps', ['-o', 'rss=', '-p', String(node.child.pid)]).toString()) / 1024);
    const dice = new Dice(SEED);
    const before = residentMiB();
    const samples: number[] = [];
    const statuses: Record<string, number> = {};
    let sent = 0;
    const stranger = async (): Promise<void> => {
      while ((sent += 1) <= INPUTS) {
        if (sent % Math.ceil(INPUTS / 10) === 0) samples.push(residentMiB());
        const heard = await visit(dice, ports);
        const status = /^HTTP\/1.1 (\d+)/.exec(heard)?.[1] ?? 'none';
        statuses[status] = (statuses[status] ?? 0) + 1;
        expect(heard).not.toMatch(/"result"|"items"|# HELP|"internal"/);
      }
    };
    await Promise.all(Array.from({ length: 48 }, stranger));
    await annotate(
      `resident MiB: ${before}, then ${samples.join(' ')}; statuses: ${JSON.stringify(statuses)}`,
    );

    expect(Object.keys(statuses)).toEqual(expect.arrayContaining(['101', '400', '403', '426']));
    expect(Math.max(...samples) - before).toBeLessThan(MAX_GROWTH_MIB);
    expect(node.stderr).not.toMatch(/"level":"(?:error|fatal)"|Warning|1{64}/);
    admin.close();
    expect((await admin.call('resource.list')).items).toEqual([]);
    expect((await admin.call('broker.list')).items).toEqual([]);
  },
);
