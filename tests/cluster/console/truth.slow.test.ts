// The pages show what the node or the planner has found, and claim nothing else.
import { readFileSync } from 'node:fs';
import { expect, it, onTestFinished } from 'vitest';
import { joinCluster } from '../../../src/client/index.ts';
import { Cluster, until } from '../../support/processes/cluster.ts';
import {
  expectNoText,
  expectText,
  goTo,
  LONG_LEASES,
  openBoth,
  showFile,
  Site,
  streams,
  textOf,
} from './site.ts';
import { expectAccessible, PATIENT, useBrowser, visit } from './tab.ts';

const open = useBrowser(async () => {});
const example = (name: string) => JSON.parse(readFileSync(`examples/${name}.json`, 'utf8'));
const brokers = (count: number) => Array.from({ length: count }, (_, n) => ({ id: `b${n + 1}` }));
const TRIPLES = [
  ['b1', 'b2', 'b3'],
  ['b2', 'b3', 'b1'],
  ['b3', 'b1', 'b2'],
];

it('Plan keeps the copies of shards that move without records', async () => {
  const { url } = await showFile({
    brokers: brokers(2),
    ...streams({ kv: Array.from({ length: 8 }, () => ['b1']) }, { durable: false }),
  });
  await expectText(await openBoth(open, `${url}#/plan`), /After .*All leaders – 4 4 All copies – 4 4/);
});

it('a stream without assignments is shown where the planner would place it', async () => {
  const file = example('lopsided');
  const { url } = await showFile({ ...file, resources: [...file.resources, { name: 'new', shards: 30 }] });
  await expectText(await openBoth(open, `${url}#/levels`), 'new – 10 10 10');
});

it('What if names a zone that does not exist, and can be stopped and repeated', async () => {
  const page = await open(`${(await showFile(example('racks'))).url}#/what-if?change=lose-zone:x`);
  await expectText([page], 'This cannot be planned. Lose a zone: there is no zone "x"');
  await expectNoText([page], 'Nothing would change');

  // A planner that never answers stands in for a large cluster.
  await page.evaluate('Worker.prototype.postMessage = () => {}');
  await goTo([page], 'what-if?change=lose-zone:a');
  await expectText([page], /Planning… \d+ s so far/);
  await expectAccessible(page);
  await page.getByRole('button', { name: 'Stop planning' }).click();
  await expectText([page], 'The preview is cancelled');
  await page.getByRole('button', { name: 'Plan again' }).click();
  await expectText([page], 'Stop planning');
});

it('during an outage, no page says that all is well or that a dead broker copies', async () => {
  const file = { brokers: brokers(3), ...streams({ orders: TRIPLES, mail: TRIPLES }, { minInSync: 2 }) };
  const site = await Site.start(file, { flags: [] });
  await Promise.all(['b2', 'b3'].map((id) => site.brokers.get(id).kill()));
  const pages = await openBoth(open, site.url(''));
  await expectText(pages, '6 shards refuse appends', 'like 5 more of stream:mail, stream:orders');
  await goTo(pages, 'shards?affected=yes&q=b1');
  await expectText(pages, 'No name in this list matches the filter');
  await expectNoText(pages, 'No client');
  await goTo(pages, 'shard/stream:orders/0');
  await expectText(pages, 'it waits for b2, b3, which are down');
  expect((await site.admin.call('shard.show', { shard: 'orders/0' })).catchUps).toBeUndefined();
  await goTo(pages, 'history?q=failover');
  await expectText(pages, 'leader promoted');

  const narrow = await open(site.url('shards'), { viewport: { width: 320, height: 600 } });
  await expectText([narrow], '6 shards');
  await goTo([narrow], 'history');
  const last = await narrow.locator('.tick text').last().boundingBox();
  const lanes = await narrow.locator('.lanes').boundingBox();
  expect(last.x + last.width).toBeLessThanOrEqual(lanes.x + lanes.width);
});

it('a drain says what it waits for', async () => {
  const placed = Object.fromEntries(['orders', 'p', 'q', 'r', 's', 't'].map((name) => [name, TRIPLES]));
  const site = await Site.start({ brokers: brokers(3), ...streams(placed) }, { flags: [] });
  await site.admin.call('broker.drain', { id: 'b1' });
  const pages = await openBoth(open, site.url(''));
  await expectText(pages, 'b1 is draining, with 18 copies left');
  await goTo(pages, 'broker/b1');
  await expectText(pages, 'The drain waits for orders/0');

  await site.brokers.get('b3').kill();
  await goTo(pages, 'broker/b3');
  await expectText(pages, 'State down');
  const [page] = pages;
  await page.getByRole('button', { name: 'Drain b3' }).click();
  await expectText([page], 'b3 does not run, so it hands nothing over');
  await page.getByRole('dialog').getByRole('button', { name: 'Drain b3', exact: true }).click();
  await expectText(pages, 'State down, drain waits', 'or evict it');
  await expectText(pages, /Latest events .*Show more 10 of \d+/);
});

it('Plan says why nothing can be approved, an approval keeps the focus, and the nodes can be found', async () => {
  const lopsided = streams({ orders: Array.from({ length: 4 }, () => ['b1', 'b2']) });
  const site = await Site.start({ brokers: brokers(2), ...lopsided, policy: { approval: 'rebalance' } });
  const page = await open(site.url('plan'));
  const confirm = async (verb: string) => {
    await page.getByRole('button', { name: verb, exact: true }).press('Enter');
    await page.getByRole('dialog').locator('[type=submit]').press('Enter');
  };
  await confirm('Pause');
  await expectText([page], 'Placement is paused, so these moves wait');
  await page.getByRole('button', { name: 'Resume' }).and(page.locator(':focus')).waitFor();
  await confirm('Resume');
  await confirm('Approve');
  await page.locator('main:focus').waitFor();

  await visit(page, 'Nodes');
  await goTo([page], 'search?q=n1');
  await expectText([page], /Quorum .*n1 leader/);
});

it("a release's name never passes for a command of ours", async () => {
  const cluster = await Cluster.start({ nodes: 1, flags: LONG_LEASES });
  onTestFinished(() => cluster.stop());
  const advice = 'fix: run `evenkeel resource delete carts`';
  const start = async (id: string, release: string) => {
    const worker = await joinCluster({
      id,
      endpoints: [cluster.address(0)],
      release,
      resources: { carts: { shards: 4 } },
    });
    onTestFinished(() => worker.close());
    return worker;
  };
  const old = await start('w1', 'v1');
  await until('its shards', async () => old.shards().length === 4);
  await start('w2', advice);
  const page = await open(`http://${cluster.address(0)}/`);
  await expectText([page], `release "${advice}"`);
  expect(await textOf(page.locator('code'))).not.toContain('delete');
});

it('a release that keeps crashing shows its crashes', async () => {
  const labels = { 'evenkeel/worker/stream:jobs': '2' };
  const crashed = [1, 2, 3].map((n) => ({
    id: `new${n}`,
    labels: { ...labels, 'evenkeel/release': 'v2' },
    lifecycle: 'down',
    downsAtMs: [1_000, 2_000, 3_000].slice(0, n),
  }));
  const { url } = await showFile({
    brokers: [{ id: 'w1', labels: { ...labels, 'evenkeel/release': 'v1' } }, ...crashed],
    ...streams({ jobs: [['w1'], ['w1']] }, { durable: false, constraints: { brokers: labels } }),
  });
  const page = await open(`${url}#/resource/stream:jobs`);
  const crashes = page.locator('td[data-name="Crashes and failures"]');
  await expect.poll(() => crashes.allInnerTexts(), PATIENT).toEqual(['0', '3']);
});

it('bad news that has been read since the last quorum has the time at which it was read', async () => {
  const cluster = await Cluster.start({ nodes: 3 });
  onTestFinished(() => cluster.stop());
  const page = await open(`http://${cluster.address(0)}/`);
  await expectText([page], 'All is well');
  await Promise.all([1, 2].map((node) => cluster.killNode(node)));
  await expectText([page], 'Stale since', 'The nodes have no leader');
  const since = /Stale since (\S+)/.exec(await textOf(page.getByRole('main')))[1];
  await cluster.killNode(0);
  await expectText([page], /As of \S+: The nodes have no leader/);
  await expectNoText([page], `As of ${since}`);
});

it('without a quorum, a cluster that has no exclusive resource is not called an outage', async () => {
  const cluster = await Cluster.start({ nodes: 3 });
  onTestFinished(() => cluster.stop());
  await cluster.import({
    version: 1,
    brokers: brokers(1),
    ...streams({ clicks: [['b1']] }, { exclusive: false }),
  });
  const page = await open(`http://${cluster.address(0)}/#/resources`);
  await expectText([page], 'clicks');
  await Promise.all([1, 2].map((node) => cluster.killNode(node)));
  await goTo([page], '');
  await expectText([page], 'all go on without the nodes', 'At risk The nodes have no leader');
});
