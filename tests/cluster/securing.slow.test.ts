import { once } from 'node:events';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { connect } from 'node:tls';
import { afterAll, expect, it } from 'vitest';
import { RpcLink } from '../../src/client/admin/admin-link.ts';
import { AdminClient, createSystemClock, createWebSocketNet } from '../../src/client/index.ts';
import { withTls } from '../../src/platform/tls/tls.ts';
import { readTlsFiles, tlsPathsIn } from '../../src/platform/tls/files.ts';
import { TestAuthority, writeKeys, type Keys } from '../support/certificates.ts';
import { Cluster, until } from '../support/processes/cluster.ts';
import { adminOf, credentialsIn, initSecrets, securedEnv } from '../support/processes/secured-cluster.ts';

const NODES = [0, 1, 2];
const PATIENT = { EVENKEEL_ELECTION_TIMEOUT_MS: '2000' };
/** Slow handshakes must not pass for a silent leader. A failed reconnect still starts an election at once. */
const VERY_PATIENT = { EVENKEEL_ELECTION_TIMEOUT_MS: '15000' };
const parts = { net: createWebSocketNet(), clock: createSystemClock() };
let envOf = (_node: number): Record<string, string> => PATIENT;
const cluster = await Cluster.start({ env: (node) => envOf(node) });
const secrets = join(cluster.directory, 'secrets');
const endpoints = cluster.endpoints.split(',');
afterAll(() => cluster.stop());

type Write = (params: { kind: 'cache'; name: string; shards: number }) => Promise<unknown>;
const through =
  (client: AdminClient): Write =>
  (params) =>
    client.call('resource.create', params);
let written = 0;

/** Runs a step while each writer creates one resource after the other. Rejects if any of them fails. */
async function underLoad(writers: readonly Write[], step: () => Promise<void>): Promise<void> {
  const state = { isDone: false };
  const load = writers.map(async (write) => {
    for (let isLast = false; !isLast; await pause(40)) {
      isLast = state.isDone;
      await write({ kind: 'cache', name: `c${(written += 1)}`, shards: 1 });
    }
  });
  await Promise.all([...load, step().finally(() => (state.isDone = true))]);
}

async function restartAll(more: Record<string, string>): Promise<void> {
  envOf = (node) => ({ ...securedEnv(secrets, node), ...PATIENT, ...more });
  for (const node of NODES) {
    await cluster.killNode(node, 'SIGTERM');
    await cluster.startNode(node);
    await until('a ready node', async () => (await fetch(`http://${cluster.address(node)}/readyz`)).ok);
  }
}

const linesOf = (node: number, text: string): number =>
  (cluster.nodes[node]?.stderr.split(text).length ?? 1) - 1;

/** Counts the connections between members whose handshake took longer than its second. */
const lateHandshakes = (): number =>
  NODES.reduce(
    (sum, node) =>
      sum + linesOf(node, 'handshake has timed out') + linesOf(node, 'did not respond to the hello'),
    0,
  );

/** Changes the files of all nodes, and waits until each has logged `text` once more. */
async function rotate(text: string, keysOf: (name: string) => Promise<Partial<Keys>>): Promise<void> {
  const waits = NODES.map(async (node) => {
    const [name, before] = [`member/n${node + 1}`, linesOf(node, text)];
    writeKeys(join(secrets, name), await keysOf(name));
    await until(`${name} to log ${text}`, async () => linesOf(node, text) > before);
  });
  await Promise.all(waits);
}

it('a running cluster moves to TLS and credentials without a failed call, and then refuses callers without them', async () => {
  await initSecrets(secrets);
  const plain = new AdminClient({ ...parts, endpoints, timeoutMs: 60_000 });
  const accept = { EVENKEEL_PEER_TLS: 'accept', EVENKEEL_CLIENT_TLS: 'accept', EVENKEEL_AUTH: 'accept' };
  await underLoad([through(plain)], () => restartAll(accept));
  const admin = adminOf(secrets, endpoints);
  await underLoad([through(admin)], () => restartAll(VERY_PATIENT));
  expect((await admin.call('resource.list')).items).toHaveLength(written);
  admin.close();

  await expect(plain.call('resource.list')).rejects.toThrow('this port needs TLS');
  const stranger = new AdminClient({ ...parts, net: withTls(parts.net, credentialsIn(secrets)), endpoints });
  await expect(stranger.call('resource.list')).rejects.toMatchObject({ code: 'unauthenticated' });
});

it('then it changes its CA and all certificates without a restart or a failed call, and elects only after a late handshake', async () => {
  const { ca: old, token } = credentialsIn(secrets);
  const stolen = readTlsFiles(tlsPathsIn(join(secrets, 'member/n2')));
  const next = await TestAuthority.create();
  const ca = old + next.own.cert;
  writeKeys(secrets, { ca });
  const clients = endpoints.map((each) => adminOf(secrets, [each]));
  const termOf = async () => (await clients[0]?.call('raft.status'))?.term;
  const term = await termOf();
  expect(term).toBeGreaterThan(0);
  // These never retry, and never connect again.
  const links = await Promise.all(
    endpoints.map((each) => RpcLink.open(withTls(parts.net, { ca }), parts.clock, each, 30_000, token)),
  );
  await underLoad(
    links.map((link) => (params) => link.request('resource.create', params, 30_000)),
    async () => {
      await rotate('"cas":2', async () => ({ ca }));
      await rotate('loaded the TLS files', async (name) => ({ ...(await next.issue(name)), ca }));
    },
  );

  expect(await termOf()).toBe(term);

  const lateBefore = lateHandshakes();
  await underLoad(clients.map(through), () =>
    rotate('no longer trusted', async () => ({ ca: next.own.cert })),
  );
  expect((await clients[0]?.call('resource.list'))?.items).toHaveLength(written);
  // The members have reconnected. Only a handshake that a starved machine has made late may cost an election.
  const outcome = { elected: (await termOf()) !== term, late: lateHandshakes() > lateBefore };
  expect(outcome).not.toEqual({ elected: true, late: false });
  for (const each of [...clients, ...links]) each.close();

  const thief = connect({ ...stolen, ca: next.own.cert, host: '127.0.0.1', port: cluster.peerPort(0) });
  expect(String(await once(thief, 'data'))).toContain('not signed by a trusted CA');
});

it('then SIGHUP makes a node read its files, and does not stop it', async () => {
  for (let round = 0; round < 2; round += 1) {
    const before = linesOf(0, 'loaded the TLS files');
    cluster.nodes[0]?.child.kill('SIGHUP');
    await until('the files to be read', async () => linesOf(0, 'loaded the TLS files') > before);
  }
  expect(linesOf(0, 'stopping')).toBe(0);
});
