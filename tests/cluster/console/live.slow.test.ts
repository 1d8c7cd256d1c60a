import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { afterAll, expect, it } from 'vitest';
import { AdminClient, createSystemClock, createWebSocketNet } from '../../../src/client/index.ts';
import { Cluster, until } from '../../support/processes/cluster.ts';
import { countsOf, expectAccessible, loaded, PATIENT, useBrowser, visit } from './tab.ts';

const EXAMPLE = JSON.parse(
  readFileSync(join(import.meta.dirname, '../../../examples/lopsided.json'), 'utf8'),
);
const MARKUP = '<img src=x onerror=alert(1)><b>bold</b>';

let cluster: Cluster;
/** It retries, because a busy machine may cause an election. */
let admin: AdminClient;
const url = (view: string, node = 0) => `http://${cluster.address(node)}/#/${view}`;

async function startBroker(id: string, ...flags: string[]): Promise<void> {
  const own = ['--id', id, '--cluster-id', cluster.clusterId, '--data-dir', join(cluster.directory, id)];
  cluster.run(['broker', 'run', ...own, ...flags]);
  await until(`${id} to register`, async () => {
    const { items } = await admin.call('broker.list');
    return items.some((broker) => broker.id === id && broker.connected);
  });
}

// The tests share one cluster, and each begins where the last has ended.
const open = useBrowser(async () => {
  cluster = await Cluster.start({ flags: ['--expiry-ms', '120000', '--lease-ms', '100000'] });
  const endpoints = cluster.endpoints.split(',');
  admin = new AdminClient({
    net: createWebSocketNet(),
    clock: createSystemClock(),
    endpoints,
    timeoutMs: PATIENT.timeout,
  });
  const policy = { settleMs: 0, approval: 'rebalance', maxConcurrentMoves: 100, paused: true };
  await cluster.import({ ...EXAMPLE, policy });
  await Promise.all(['b1', 'b2', 'b3'].map((id) => startBroker(id)));
  await admin.call('placement.resume');
});
afterAll(async () => {
  admin?.close();
  await cluster?.stop();
});

/** Resolves once the page has the plan, which is the last thing that it reads ahead. */
function readAhead(page: Page): Promise<void> {
  return new Promise((resolve) => {
    page.on('websocket', (socket) =>
      socket.on('framereceived', ({ payload }) => payload.includes('"objectiveParts"') && resolve()),
    );
  });
}

it('an approval in one tab levels the example, while another tab shows it live', async () => {
  const levels = await open(url('levels', 1));
  await expect.poll(() => countsOf(levels, 'perf-quorum'), PATIENT).toEqual([1, 1, 10]);
  expect(await countsOf(levels, 'All leaders')).toEqual([21, 21, 19]);

  const plan = await open(url('plan'));
  await plan.getByRole('heading', { name: '13 moves, the proven minimum' }).waitFor();
  const after = plan.getByRole('table', { name: 'After' });
  await expect.poll(() => countsOf(after, 'perf-quorum'), PATIENT).toEqual([4, 4, 4]);
  await plan.getByRole('button', { name: 'Approve' }).click();
  const dialog = plan.getByRole('dialog');
  await dialog.getByText(/^evenkeel placement approve \d+$/).waitFor();
  await expectAccessible(plan);
  expect(await admin.call('placement.status')).toMatchObject({ leaderMoves: { done: 0, total: 13 } });
  await dialog.getByRole('button', { name: /^Approve layout/ }).click();

  await levels.getByRole('heading', { name: '5 resources, all balanced' }).waitFor();
  expect(await countsOf(levels, 'perf-quorum')).toEqual([4, 4, 4]);
  await plan.getByText('13 of 13').waitFor();
  await levels
    .getByRole('row', { name: /^perf-quorum / })
    .getByRole('link', { name: '4' })
    .first()
    .click();
  await levels.getByText('The shards of perf-quorum that b1 leads.').waitFor();
  await levels.getByRole('heading', { name: '4 shards' }).waitFor();
});

it('a label and a reason that contain markup stay text', async () => {
  await startBroker('b4', '--label', `note=${MARKUP}`);
  await admin.call('broker.cordon', { id: 'b4', reason: MARKUP });
  const page = await open(url('brokers'));
  const main = page.getByRole('main');
  await main.getByText(`note=${MARKUP}`).waitFor();
  expect(await main.locator('img, b').count()).toBe(0);
  await visit(page, 'History');
  await main.getByText(MARKUP).first().waitFor();
  expect(await main.locator('img, b').count()).toBe(0);
  await admin.call('broker.uncordon', { id: 'b4' });
});

it('a drain shows its moves and its command first, and then empties the broker', async () => {
  const page = await open(url('brokers'));
  const list = page.getByRole('group', { name: 'List of brokers' });
  await loaded(page, 'Brokers');
  await expect
    .poll(() => list.evaluate((element) => element.scrollWidth - element.clientWidth), PATIENT)
    .toBe(0);
  await page.getByRole('button', { name: 'Drain b3' }).click();
  const dialog = page.getByRole('dialog', { name: 'Drain b3' });
  await dialog.getByText('evenkeel broker drain b3').waitFor();
  const after = dialog.getByRole('table', { name: 'After' });
  await expect.poll(() => countsOf(after, 'All copies'), PATIENT).toEqual([61, 61, 0, 61]);
  expect(await admin.call('placement.levels')).toMatchObject({ copiesTotal: { b3: 61, b4: 0 } });
  await dialog.getByRole('button', { name: 'Drain b3', exact: true }).press('Enter');
  await page.getByRole('row', { name: /^b3 / }).getByText('drained').waitFor();
  await page.getByRole('button', { name: 'Undrain b3' }).and(page.locator(':focus')).waitFor();
  await expect
    .poll(() => admin.call('placement.levels'), PATIENT)
    .toMatchObject({ copiesTotal: { b1: 61, b2: 61, b4: 61 } });
});

it('every view of a cluster passes axe-core', async () => {
  const page = await open(url('shard/stream%3Aorders%2F3'));
  await loaded(page, 'orders/3');
  await expectAccessible(page);
  await admin.call('placement.pause');
  for (const view of ['Overview', 'Brokers']) {
    await visit(page, view);
    await expectAccessible(page);
  }
  await page.goto(url('history?shard=stream:orders/3'));
  await loaded(page, 'History');
  await expectAccessible(page);
});

it('a lost node, quorum and connection each get a banner, every view still opens, and the page recovers', async () => {
  const page = await open('about:blank');
  await Promise.all([readAhead(page), page.goto(url('levels'))]);
  await loaded(page, 'Balance');
  const banner = page.locator('.banner[role=alert]');
  const stale = page.getByText(/^Stale since/);
  const counts = await countsOf(page, 'orders');

  await cluster.killNode(2);
  await banner.getByText('Node n3 cannot be reached.').waitFor();
  await cluster.killNode(1);
  await banner.getByText('No quorum.').waitFor();
  await stale.waitFor();
  const brokers = await open(url('brokers'));
  await brokers.getByRole('button', { name: 'Cordon b1' }).click();
  await brokers.getByRole('dialog').getByText('The console does not reach a quorum now.').waitFor();
  expect(
    await brokers.getByRole('dialog').getByRole('button', { name: 'Cordon b1', exact: true }).isDisabled(),
  ).toBe(true);
  await brokers.close();
  await cluster.killNode(0);
  await banner.getByText('Lost the connection to n1.').waitFor();
  expect(await countsOf(page, 'orders')).toEqual(counts);
  await expectAccessible(page);
  for (const view of [
    'Overview',
    'Resources',
    'Plan',
    'What if',
    'Brokers',
    'Shards',
    'History',
    'Balance',
  ]) {
    await visit(page, view);
    await stale.waitFor();
    await page
      .getByText(/^Last read at/)
      .first()
      .waitFor();
  }
  await banner.getByRole('link', { name: 'Troubleshooting' }).click();
  await page.getByRole('article').waitFor();
  await page.goto(url('what-if?change=drain:b1'));
  await page.getByText('This cannot be planned').waitFor();

  await Promise.all([0, 1, 2].map((node) => cluster.startNode(node)));
  await banner.waitFor({ state: 'detached' });
  await stale.waitFor({ state: 'detached' });
  await page.getByRole('table', { name: 'After' }).waitFor();
  await page.getByText(/^Last read at/).waitFor({ state: 'detached' });
});
