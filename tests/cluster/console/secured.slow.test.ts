import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { afterAll, expect, it } from 'vitest';
import { importCluster } from '../../../src/cli/commands/cluster/import-export.ts';
import type { AdminClient } from '../../../src/client/index.ts';
import { readClusterFile } from '../../../src/cluster-file/index.ts';
import { clusterFile, skewed } from '../../support/plans/layouts.ts';
import { Cluster } from '../../support/processes/cluster.ts';
import { adminOf, initSecrets, securedEnv } from '../../support/processes/secured-cluster.ts';
import { expectAccessible, loaded, PATIENT, useBrowser, visit } from './tab.ts';

const ACTIONS = /^(Approve|Discard|Rebalance|Pause|Resume|Drain|Maintenance|Cordon)\b/;
/** A toast goes away after a few seconds, so the page itself takes note of it. */
const NOTE_TOAST = `new MutationObserver(() => (globalThis.toast ??= document.querySelector('.toast')?.textContent))
  .observe(document.body, { childList: true, subtree: true })`;

let authMode = 'require';
const cluster: Cluster = new Cluster({
  nodes: 1,
  env: (node) => ({ ...securedEnv(secrets, node), EVENKEEL_AUTH: authMode }),
});
const secrets = join(cluster.directory, 'secrets');
let admin: AdminClient;

const open = useBrowser(async () => {
  await Promise.all([initSecrets(secrets), cluster.reservePorts()]);
  await cluster.startNode(0);
  admin = adminOf(secrets, [cluster.address(0)]);
  const brokers = ['b1', 'b2'];
  const stream = skewed({ name: 'orders', brokers, leaders: [4, 0], replicationFactor: 2 });
  const file = readClusterFile(clusterFile(brokers, [stream], { paused: true }), 'the test');
  await importCluster(admin, file, { overwrite: false });
});
afterAll(async () => {
  admin?.close();
  await cluster.stop();
});

const openConsole = () => open(`https://${cluster.address(0)}/#/brokers`, { ignoreHTTPSErrors: true });

async function signIn(page: Page, token: string): Promise<void> {
  await page.getByLabel('Token', { exact: true }).fill(token);
  await page.getByRole('button', { name: 'Sign in' }).click();
}

it('a view token sees the cluster but no action, and stays out of addresses and storage', async () => {
  const { token } = await admin.call('security.token.create', { name: 'ann', role: 'view' });
  const page = await openConsole();
  const addresses: string[] = [];
  page.on('request', (request) => addresses.push(request.url()));
  page.on('websocket', (socket) => addresses.push(socket.url()));
  await signIn(page, `${token}0`);
  await page.getByRole('alert').getByText('The token was refused').waitFor();
  await expectAccessible(page);

  await signIn(page, token);
  await page.getByRole('link', { name: 'b2', exact: true }).waitFor();
  expect(await page.getByRole('button', { name: ACTIONS }).count()).toBe(0);
  await visit(page, 'Plan');
  expect(await page.getByRole('button', { name: ACTIONS }).count()).toBe(0);

  expect([...addresses, page.url()].join()).not.toContain(token);
  expect(await page.context().storageState({ indexedDB: true })).toEqual({ cookies: [], origins: [] });
  expect(await page.evaluate('sessionStorage.length')).toBe(0);
});

it('an operate token acts under its name, until it is revoked', async () => {
  const { token } = await admin.call('security.token.create', { name: 'bob', role: 'operate' });
  const page = await openConsole();
  await signIn(page, token);
  await loaded(page, 'Brokers');
  await page.getByRole('button', { name: ACTIONS }).and(page.getByLabel('Cordon b2')).click();
  await page.getByRole('dialog').getByText('Placement is paused, so these moves start only').waitFor();
  await page.evaluate(NOTE_TOAST);
  await page.getByRole('dialog').getByRole('button', { name: 'Cordon b2', exact: true }).click();
  await expect.poll(() => page.evaluate('globalThis.toast'), PATIENT).toBe('b2 is cordoned.');
  const { items } = await admin.call('history.list', { broker: 'b2' });
  expect(items.map(({ by }) => by)).toContain('token:bob');

  await admin.call('security.token.revoke', { name: 'bob' });
  await page.getByRole('alert').getByText('The token was refused').waitFor();
  expect(await page.getByRole('table').count()).toBe(0);
});

it('a node that accepts callers without a token offers to sign in, and to go on without', async () => {
  const { token } = await admin.call('security.token.create', { name: 'eve', role: 'view' });
  await cluster.killNode(0);
  authMode = 'accept';
  await cluster.startNode(0);
  const page = await openConsole();
  const offer = page.getByRole('banner').getByRole('button', { name: 'Sign in' });
  const action = page.getByRole('button', { name: 'Cordon b1' });
  await offer.click();
  await signIn(page, `${token}0`);
  await page.getByRole('alert').getByText('The token was refused').waitFor();
  await page.getByRole('button', { name: 'Continue without a token' }).click();
  await action.waitFor();

  await offer.click();
  await signIn(page, token);
  await page.getByText('token:eve').waitFor();
  await loaded(page, 'Brokers');
  expect([await action.count(), await offer.count()]).toEqual([0, 0]);
});
