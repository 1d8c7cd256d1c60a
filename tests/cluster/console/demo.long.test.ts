import { expect, it, onTestFinished } from 'vitest';
import { joinCluster } from '../../../src/client/index.ts';
import { Cluster, Process, rpc, until } from '../../support/processes/cluster.ts';
import { loaded, useBrowser } from './tab.ts';

const open = useBrowser(async () => {});

it('a page that is opened while the node waits for its group says so, and comes alive by itself', async () => {
  const cluster = new Cluster({ nodes: 2 });
  onTestFinished(() => cluster.stop());
  await cluster.reservePorts();
  const first = cluster.startNode(0);
  const url = `http://${cluster.address(0)}/`;
  await expect
    .poll(
      () =>
        fetch(`${url}livez`).then(
          ({ ok }) => ok,
          () => false,
        ),
      { timeout: 60_000 },
    )
    .toBe(true);
  const page = await open(`${url}#/brokers`);
  await page.getByText('This node is starting').waitFor();
  await Promise.all([first, cluster.startNode(1)]);
  await loaded(page, 'Brokers');
  expect(await page.getByRole('region', { name: 'Demo' }).count()).toBe(0);
  expect((await fetch(`${url}demo`, { method: 'POST' })).status).toBe(404);
});

it('under dev, buttons make the cluster lopsided, kill a broker and start it again', async () => {
  const dev = new Process(['dev', '--port', '0', '--nodes', '1']);
  onTestFinished(async () => void (await dev.kill('SIGINT')));
  const url = /http:\S+/.exec(await dev.line(/^console http:/))![0];
  await dev.line(/^state: level/);
  const page = await open(url);
  const verdict = page.getByRole('region', { name: 'Verdict' });
  await verdict.getByText('All is well').waitFor();

  const address = new URL(url).host;
  await rpc(address, 'placement.pause', { resource: 'stream:orders', reason: 'mine' });
  await page.getByRole('button', { name: 'Make it lopsided' }).click();
  await page.getByText('The cluster is lopsided').waitFor();
  await page.locator('.heat td.over').first().waitFor();
  expect((await rpc(address, 'placement.status')).stops).toContainEqual(
    expect.objectContaining({ reason: 'mine' }),
  );
  await page.getByRole('button', { name: 'Kill b3' }).dblclick({ delay: 100 });
  await page.getByText('missing: b3').waitFor();
  await page.getByText('61 shards lack a copy').first().waitFor();
  await page.getByRole('button', { name: 'Start b3' }).click();
  await page.getByText('every copy is in sync').waitFor();

  const worker = await joinCluster({ id: 'w1', endpoints: [address], resources: { jobs: { shards: 2 } } });
  onTestFinished(() => worker.close());
  await page.getByText('4 of 4').first().waitFor();
  const buttons = await page.getByRole('region', { name: 'Demo' }).getByRole('button').allInnerTexts();
  expect(buttons, 'the demo cannot kill a worker').toEqual(['Make it lopsided', 'Kill b3']);
});

it.each([
  ['hot', /^the traffic shifts[^]*^moved the leadership/m, 'move finished'],
  ['outage', /^state: level[^]*^killing every node/m, 'Lost the connection'],
])('the scene %s is played again for a viewer who comes late', async (scene, again, seen) => {
  const dev = new Process(['dev', '--port', '0', '--nodes', '1', '--scene', scene]);
  onTestFinished(async () => void (await dev.kill('SIGINT')));
  const url = /http:\S+/.exec(await dev.line(/^console http:/))![0];
  expect(dev.stdout).toMatch(/quorum up.*\nconsole /);
  await dev.line(/^state: level/);
  const page = await open(`${url}#/history`);
  await page.getByRole('region', { name: 'Demo' }).getByText('About twice a minute').waitFor();
  await until('the second time', async () => again.test(dev.stdout), 120_000);
  await page.getByText(seen).filter({ visible: true }).first().waitFor();
});
