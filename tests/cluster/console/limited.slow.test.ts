import { afterAll, expect, it } from 'vitest';
import { joinCluster, type Worker } from '../../../src/client/index.ts';
import { Cluster, rpc, until } from '../../support/processes/cluster.ts';
import { keyOf } from '../../support/worlds/supervised.ts';
import { expectAccessible, PATIENT, useBrowser, visit } from './tab.ts';

let cluster: Cluster;
const workers: Worker[] = [];

const open = useBrowser(async () => {
  const flags = ['--auth', 'accept', '--expiry-ms', '120000', '--lease-ms', '100000'];
  cluster = await Cluster.start({ nodes: 1, flags });
  for (const name of ['carts', 'ads']) {
    const worker = await joinCluster({
      id: `${name}-1`,
      endpoints: [cluster.address(0)],
      resources: { [name]: { shards: 4 } },
    });
    workers.push(worker);
    await until('its shards', async () => worker.shards().length === 4);
    await cluster.cli('shard', 'park', `${name}/1`);
  }
});
afterAll(async () => {
  await Promise.all(workers.map((worker) => worker.close()));
  await cluster?.stop();
});

it('the owner of a service sees and resumes only its shards', async () => {
  const { token } = await rpc<{ token: string }>(cluster.address(0), 'security.token.create', {
    name: 'team',
    role: 'operate@carts',
  });
  const page = await open(`http://${cluster.address(0)}/`);
  const text = () => page.getByRole('main').innerText();
  await page.getByRole('button', { name: 'Sign in' }).click();
  await page.getByLabel('Token', { exact: true }).fill(token);
  await page.getByRole('button', { name: 'Sign in' }).click();
  await expect.poll(text, PATIENT).toContain('1 shard is not served');
  await expectAccessible(page);
  for (const view of ['Shards', 'History', 'Resources']) {
    await visit(page, view);
    await expect.poll(text, PATIENT).toContain('carts');
    expect(await text()).not.toMatch(/\bads\b|needs the role/);
  }
  await page.getByRole('link', { name: 'carts', exact: true }).click();
  await page.getByRole('table', { name: 'List of releases' }).waitFor();
  await page.getByLabel('Type a key').fill(keyOf(1, 4));
  await expect.poll(text, PATIENT).toContain('is in carts/1: nobody serves');
  await page.getByRole('button', { name: 'Resume carts/1' }).click();
  await page.getByRole('dialog').getByRole('button', { name: 'Resume carts/1', exact: true }).click();
  await expect.poll(() => workers[0]!.shards().length, PATIENT).toBe(4);
});
