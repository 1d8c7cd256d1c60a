import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { clusterFile, skewed } from '../../support/plans/layouts.ts';
import { Process } from '../../support/processes/cluster.ts';
import { startProxy } from './proxy.ts';
import { countsOf, expectAccessible, loaded, PATIENT, useBrowser, visit } from './tab.ts';

const MAX_FIRST_PAGE_BYTES = 150_000;
const BROKERS = ['b1', 'b2', 'b3', 'b4', 'b5', 'b6'];
const FILE = JSON.stringify({
  ...clusterFile(BROKERS, [
    skewed({ name: 'orders', brokers: BROKERS, leaders: [6, 0, 3, 1, 1, 1], replicationFactor: 3 }),
    skewed({ name: 'audit', brokers: BROKERS, leaders: [0, 2, 0, 2, 0, 2], replicationFactor: 3 }),
  ]),
  brokers: BROKERS.map((id, i) => ({ id, zone: 'abc'[i % 3] })),
});

const directory = mkdtempSync(join(tmpdir(), 'evenkeel-test-'));
const path = join(directory, 'cluster.json');
let server: Process | undefined;
let url: string;

const open = useBrowser(async () => {
  writeFileSync(path, FILE);
  server = new Process(['console', '-f', path]);
  url = await server.line(/^http:/);
});
afterAll(async () => {
  await server?.kill();
  rmSync(directory, { recursive: true });
});

it('the first page is at most 150 KB gzipped, and all of it comes from its own host', async () => {
  const page = await open(url);
  await loaded(page, 'Overview');
  const files = await page.evaluate<{ name: string; encodedBodySize: number }[]>(
    `['navigation', 'resource'].flatMap((type) => performance.getEntriesByType(type)).map((entry) => entry.toJSON())`,
  );
  expect(files.filter(({ name }) => !name.startsWith(url))).toEqual([]);
  const bytes = files.reduce((sum, { encodedBodySize }) => sum + encodedBodySize, 0);
  expect(bytes).toBeGreaterThan(10_000);
  expect(bytes).toBeLessThanOrEqual(MAX_FIRST_PAGE_BYTES);
});

it('a guide links to other guides, and gives the path of other pages', async () => {
  const page = await open(`${url}#/guide/recovery`);
  await loaded(page, 'Rarer recoveries');
  expect(await page.getByRole('main').textContent()).toContain('The reference (docs/reference/recovery.md)');
  await page.getByRole('link', { name: 'Back up and restore' }).click();
  await loaded(page, 'Back up and restore');
});

it('a what-if of a lost zone equals simulate with the events that it saves', async () => {
  const page = await open(`${url}#/what-if`);
  await page.getByRole('combobox', { name: 'Change' }).selectOption({ label: 'Lose a zone' });
  await page.getByRole('combobox', { name: 'Zone' }).selectOption('a');
  await page.getByRole('button', { name: 'Try it' }).click();
  const [download] = await Promise.all([
    page.waitForEvent('download'),
    page.getByRole('button', { name: 'Save events' }).click(),
  ]);
  const events = await download.path();
  expect(JSON.parse(readFileSync(events, 'utf8'))).toMatchObject([{ down: 'b1' }, { down: 'b4' }]);
  const simulate = new Process(['simulate', '-f', path, '--events', events, '-o', 'json']);
  await once(simulate.child, 'close');
  const { phases } = JSON.parse(simulate.stdout);
  const { levels } = phases.at(-1);
  expect(levels.leadersTotal).toMatchObject({ b1: 0, b4: 0 });

  const after = page.getByRole('table', { name: 'After' });
  await after.waitFor();
  const byZone = ['b1', 'b4', 'b2', 'b5', 'b3', 'b6'];
  const rows = {
    'All leaders': levels.leadersTotal,
    'All copies': levels.copiesTotal,
    orders: levels.leaders['stream:orders'],
    audit: levels.leaders['stream:audit'],
  };
  for (const [name, counts] of Object.entries(rows))
    expect(await countsOf(after, name), name).toEqual(byZone.map((id) => counts[id] ?? 0));

  const steps: { step: string; shard: string }[] = phases.flatMap((phase: { steps: [] }) => phase.steps);
  const ends = steps.filter(({ step }) => ['promote', 'cutOver', 'seat', 'drop'].includes(step));
  const shown = page.getByRole('table', { name: 'List of moves' }).getByRole('link');
  for (let rows = await shown.count(); rows < ends.length; rows = await shown.count()) {
    await page.getByRole('button', { name: 'Show more' }).click();
    await shown.nth(rows).waitFor();
  }
  expect(await shown.allTextContents()).toEqual(ends.map(({ shard }) => shard.replace('stream:', '')));
  await expectAccessible(page);
  expect(readFileSync(path, 'utf8')).toBe(FILE);
});

it.each([
  { colorScheme: 'light', viewport: { width: 1280, height: 800 } },
  { colorScheme: 'dark', viewport: { width: 375, height: 700 } },
] as const)('the views pass axe-core and fit the window: $colorScheme, $viewport.width px', async (look) => {
  const page = await open(url, look);
  for (const view of ['Overview', 'Resources', 'Balance', 'Plan', 'Shards']) {
    await visit(page, view);
    await expectAccessible(page);
    const widthPx = () => page.evaluate('document.documentElement.scrollWidth');
    await expect.poll(widthPx, { ...PATIENT, message: view }).toBe(look.viewport.width);
  }
});

it('an outage is the verdict, and its finding leads to the shard, the broker and the resource', async () => {
  const stranded = {
    version: 1,
    brokers: [{ id: 'b1', lifecycle: 'down' }, { id: 'b2' }],
    resources: [{ name: 'solo', shards: 2 }],
    assignments: ['b1', 'b2'].map((leader, n) => ({ shard: `stream:solo/${n}`, leader, replicas: [leader] })),
  };
  writeFileSync(join(directory, 'stranded.json'), JSON.stringify(stranded));
  const served = new Process(['console', '-f', join(directory, 'stranded.json')]);
  onTestFinished(async () => void (await served.kill()));
  const page = await open(await served.line(/^http:/), {
    colorScheme: 'dark',
    viewport: { width: 390, height: 800 },
  });
  const check = async (title: string): Promise<void> => {
    await loaded(page, title);
    await expectAccessible(page);
    expect(await page.evaluate('document.documentElement.scrollWidth'), title).toBe(390);
  };
  const verdict = page.getByRole('region', { name: 'Verdict' });
  await verdict.getByRole('heading', { name: 'Clients are affected' }).waitFor();
  await verdict.getByText('1 shard is not served.').waitFor();
  await check('Overview');
  await page.getByRole('link', { name: 'See the shards' }).first().click();
  await page
    .getByRole('row', { name: /solo\/0.*not served/ })
    .getByRole('link', { name: 'b1' })
    .click();
  await page.getByRole('definition').getByText('not served').waitFor();
  await check('b1');

  await page.getByRole('search').getByRole('searchbox').pressSequentially('solo user-42');
  await page.getByText(/is in solo\/1, owned by b2|nobody serves stream:solo\/0/).waitFor();
  await check('Search');
  await page.keyboard.press('Enter');
  await page.getByRole('heading', { level: 1, name: /^solo\/\d$/ }).waitFor();
  await page.getByRole('link', { name: 'solo', exact: true }).first().click();
  await page.getByText('1 shard not served').waitFor();
  await check('solo');
});

it('a click on a heading sorts a table, and a second one reverses it', async () => {
  const page = await open(`${url}#/brokers`);
  const heading = page.getByRole('button', { name: 'Leaders / share' });
  const first = () => page.locator('tbody strong').first().textContent();
  await heading.click();
  await heading.click();
  await expect.poll(first, PATIENT).toBe('b5');
});

it('the arrow keys lead through the heat map to the shards of a cell', async () => {
  const page = await open(`${url}#/levels`);
  await page.getByRole('group', { name: 'Heat map of leaders' }).focus();
  for (const key of ['ArrowDown', 'ArrowDown', 'ArrowRight', 'Enter']) await page.keyboard.press(key);
  await page.getByText('The shards of orders that b1 leads.').waitFor();
});

it('a view that cannot be read does not keep the rows of the one before it', async () => {
  const page = await open(`${url}#/shards?resource=stream:orders`);
  await page.getByRole('link', { name: 'orders/0' }).waitFor();
  await page.goto(`${url}#/shards?resource=stream:no*name`);
  await page.getByText(/^Cannot read this/).waitFor();
  expect(await page.getByRole('table').count()).toBe(0);
});

it('the map of a file with a resource that has no assignments shows where its shards would go', async () => {
  const old = skewed({ name: 'old', brokers: BROKERS, leaders: [1, 1, 1, 1, 1, 1], replicationFactor: 1 });
  const file = clusterFile(BROKERS, [old]);
  const resources = [...file.resources, { name: 'new', shards: 12, replicationFactor: 1 }];
  writeFileSync(join(directory, 'new.json'), JSON.stringify({ ...file, resources }));
  const unplaced = new Process(['console', '-f', join(directory, 'new.json')]);
  onTestFinished(async () => void (await unplaced.kill()));
  const page = await open(`${await unplaced.line(/^http:/)}#/levels`);
  await expect.poll(() => countsOf(page, 'All leaders'), PATIENT).toEqual([3, 3, 3, 3, 3, 3]);
});

it('a large heat map draws only the cells near the view, and has the right cells and names in its far corner', async () => {
  const brokers = Array.from({ length: 80 }, (_, n) => `kafka-broker-eu-west-1a-${n + 1}`);
  // The brokers lead in turn. A lopsided file would keep the server planning for seconds before it serves the page.
  const leadersOf = (stream: number) => brokers.map((_, n) => Number(n === stream % brokers.length));
  const streams = Array.from({ length: 400 }, (_, n) =>
    skewed({ name: `s${100 + n}`, brokers, leaders: leadersOf(n), replicationFactor: 1 }),
  );
  const file = { ...clusterFile(brokers, streams), brokers: brokers.map((id) => ({ id, zone: 'a' })) };
  writeFileSync(join(directory, 'large.json'), JSON.stringify(file));
  const large = new Process(['console', '-f', join(directory, 'large.json')]);
  onTestFinished(async () => void (await large.kill()));
  const page = await open(`${await large.line(/^http:/)}#/levels`);
  // A search by role would compute the accessible name of every cell, at each attempt.
  const map = page.locator('.heat');
  // Rows are replaced as their pages arrive, so each attempt scrolls and measures in one turn of the page.
  const corner = () =>
    map.evaluate((element) => {
      element.scrollTo(element.scrollWidth, element.scrollHeight);
      const boxOf = (selector: string) => element.querySelector(selector)?.getBoundingClientRect();
      const cell = boxOf('tr:has([title="s499"]) [title*="-80 leads 1,"]');
      const head = boxOf('th[title$="-80"]');
      return {
        cellOffsetPx: cell && Math.abs(cell.x + cell.width / 2 - (head.x + head.width / 2)),
        zoneOffsetPx: Math.abs(boxOf('.zone').left - boxOf('th.name').right),
      };
    });
  const aligned = expect.closeTo(0, 0);
  await expect.poll(corner, PATIENT).toEqual({ cellOffsetPx: aligned, zoneOffsetPx: aligned });
  expect(await map.locator('th[title$="-80"]').textContent()).toBe('…80');
  expect(await map.locator('td').count()).toBeLessThan(2_000);
});

it('a link on another site opens the console behind a proxy that adds a prefix and replaces Host', async () => {
  const { port } = await startProxy(url, '#/what-if?change=drain:b1');
  const page = await open(`http://localhost:${port}/wiki`);
  await page.getByRole('link', { name: 'console' }).click();
  const after = page.getByRole('table', { name: 'After' });
  await expect.poll(async () => (await countsOf(after, 'All copies'))[0], PATIENT).toBe(0);
});

it('behind a proxy that hides the Host of the browser, the page says what to set', async () => {
  const proxy = createServer((from, response) =>
    request(new URL(from.url!, url), { headers: { ...from.headers, host: new URL(url).host } })
      .end()
      .on('response', (answer) => answer.pipe(response.writeHead(answer.statusCode!, answer.headers))),
  );
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => proxy.close().closeAllConnections());
  const page = await open(`http://127.0.0.1:${(proxy.address() as AddressInfo).port}/`, {
    expectedError: /status of 403|^Refused to apply style/,
  });
  await page.getByText('X-Forwarded-Host').waitFor();
});
