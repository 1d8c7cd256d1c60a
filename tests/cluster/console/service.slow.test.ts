import { afterAll, expect, it, onTestFinished } from 'vitest';
import { joinCluster, type Worker } from '../../../src/client/index.ts';
import { Cluster, until } from '../../support/processes/cluster.ts';
import { expectText, goTo, openBoth } from './site.ts';
import { expectAccessible, PATIENT, useBrowser } from './tab.ts';

let cluster: Cluster;
let worker: Worker;
let traffic: NodeJS.Timeout;

const open = useBrowser(async () => {
  cluster = await Cluster.start({ nodes: 1, flags: ['--expiry-ms', '120000', '--lease-ms', '100000'] });
  const resources = { carts: { shards: 4 } };
  worker = await joinCluster({ id: 'w1', endpoints: [cluster.address(0)], release: '<b>2</b>', resources });
  await until('its shards', async () => worker.shards().length === 4);
  await cluster.cli('shard', 'park', 'carts/1', '--reason', 'a bad record');
  let key = 0;
  const fail = () => Promise.reject(new Error('a bug'));
  traffic = setInterval(() => void worker.run('carts', String(key++), fail).catch(() => {}), 50);
});
afterAll(async () => {
  clearInterval(traffic);
  await worker?.close();
  await cluster?.stop();
});

it("a service's page shows failed requests, and resumes a parked shard", async () => {
  const page = await open(`http://${cluster.address(0)}/#/resource/stream:carts`);
  const row = page.getByRole('table', { name: 'List of releases' }).getByRole('row').last();
  await expect
    .poll(() => row.innerText(), PATIENT)
    .toMatch(/<b>2<\/b>\s+requests fail[\s\d]+ of the last \d+/i);
  await expectAccessible(page);
  await page.getByRole('button', { name: 'Resume carts/1' }).click();
  await page.getByRole('dialog').getByRole('button', { name: 'Resume carts/1', exact: true }).click();
  await expect.poll(() => worker.shards().length, PATIENT).toBe(4);
});

it('the pages and the tables of the command line speak of workers and owners', async () => {
  const page = await open(`http://${cluster.address(0)}/#/shards`);
  await expectText([page], 'Which worker owns each shard', 'Shard State Owner Move');
  await goTo([page], 'levels');
  await expectText([page], 'each worker owns', 'All shards');
  for (const [line, head] of [
    ['resolve carts --shard 0', /^SHARD +OWNER +EPOCH/],
    ['shard list', /^SHARD +OWNER +STATE +MOVE/],
    ['shard show carts/0', /^SHARD +OWNER +STATE +MOVE/],
    ['resource show carts', /^KIND +NAME +SHARDS +WORKERS +LABELS\nservice +carts +4 +1 /],
    ['broker list', /^WORKER .* SHARDS +MAX/],
    ['placement levels', /^SHARDS +w1$/m],
  ] as const) {
    const command = cluster.run(line.split(' '));
    await command.exited;
    expect(command.stdout).toMatch(head);
  }
});

it("a service's page follows a deploy", async () => {
  const start = async (id: string, release: string): Promise<Worker> => {
    const resources = { mail: { shards: 4 } };
    const started = await joinCluster({ id, endpoints: [cluster.address(0)], release, resources });
    onTestFinished(() => started.close());
    return started;
  };
  const old = [await start('m1', 'v1'), await start('m2', 'v1')];
  const pages = await openBoth(open, `http://${cluster.address(0)}/#/resource/stream:mail`);
  await expectText(pages, 'Shards served 4 of 4');
  await start('m3', 'v2');
  await old[0].close();
  await expectText(pages, /Deploy Under way To release v2 Workers 1 of 2 Shards [1-4] of 4/);
  await expectAccessible(pages[1]);
  await start('m4', 'v2');
  await old[1].close();
  await expectText(pages, 'Shards served 4 of 4', /Releases (?!.*v1.*Crashes).*v2 .*2 .*4/);
});

it('the history and the explanation of a service tell of workers and owners', async () => {
  const resources = { rooms: { shards: 2 } };
  const join = (id: string) => joinCluster({ id, endpoints: [cluster.address(0)], resources });
  const first = await join('r1');
  onTestFinished(() => first.close());
  await until('both shards', async () => first.shards().length === 2);
  const second = await join('r2');
  onTestFinished(() => second.close());
  await until('a move', async () => second.shards().length === 1);

  const read = async (...line: string[]) => JSON.parse((await cluster.cli(...line, '-o', 'json')).stdout);
  const { items } = await read('history');
  const { place, decision } = await read('shard', 'explain', 'rooms/0');
  const tables = [await cluster.cli('placement', 'plan'), await cluster.cli('placement', 'status')].map(
    ({ stdout }) => stdout,
  );
  const text = [
    ...items.flatMap(({ detail, because }) => [detail, because]),
    ...place,
    decision.detail,
    ...tables,
  ].join('\n');
  expect(text).toMatch(/^owner r1 -> r2\n.*the service's shards are spread unevenly; r1 owns 2/m);
  expect(text).not.toMatch(/\b(broker|lead(er(ship)?)?s?|led|cop(y|ies))\b/);
  await expectText([await open(`http://${cluster.address(0)}/#/history`)], 'worker joined r2');
});
