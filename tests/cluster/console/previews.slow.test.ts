import { readFileSync } from 'node:fs';
import type { Page } from 'playwright-core';
import { expect, it } from 'vitest';
import { placedFirst } from '../../../placement/what-if/index.ts';
import { fileOf } from '../../console/cluster.ts';
import { dice } from '../../placement/support/random-cluster.ts';
import { until } from '../../support/processes/cluster.ts';
import { scaled } from '../../support/scale.ts';
import { expectNoText, expectText, goTo, openBoth, showFile, Site, textOf } from './site.ts';
import { countsOf, expectAccessible, PATIENT, useBrowser } from './tab.ts';

type Shown = Awaited<ReturnType<typeof showFile>>;

const SEEDS = Array.from({ length: scaled(5) }, (_, n) => n + 1);
const RACKS = JSON.parse(readFileSync('examples/racks.json', 'utf8'));
const open = useBrowser(async () => {});
const whatIf = (...changes: string[]) => `what-if?${changes.map((change) => `change=${change}`).join('&')}`;

it('a file without assignments is shown and judged as the cluster that it would become', async () => {
  const pages = await openBoth(open, (await showFile(RACKS)).url);
  await expectText(pages, 'Shards served 60', 'The zones are uneven');
  await expectNoText(pages, /Clients are affected|not placed/);
  await goTo(pages, 'levels');
  await expectText(pages, 'All leaders – 12 12 12 12 12');
  await goTo(pages, 'plan');
  await expectText(pages, 'No move is planned');
  await expectNoText(pages, '`');
  await goTo(pages, whatIf('lose-zone:a'));
  await expectText(pages, 'Clients would be affected', 'Shards not served 24', /Refusing appends [1-9]/);
  for (const page of pages) await expectAccessible(page);
});

it('each change meets what the earlier ones have left, and the headline judges the changes', async () => {
  const site = await Site.start(RACKS);
  const pages = await openBoth(open, site.url(whatIf('add:2:c', 'lose-zone:c')));
  for (const page of pages)
    for (const id of ['c1', 'new1', 'new2'])
      await page
        .getByRole('table', { name: 'After' })
        .getByRole('columnheader', { name: `${id}: down` })
        .waitFor();
  await goTo(pages, whatIf('lose-zone:a', 'lose:a1'));
  await expectText(pages, 'Lose a1 (has no effect)', 'Shards not served 24');

  for (const [change, headline] of [
    ['drain:a1', 'Clients would be served throughout'],
    ['lose:a1', 'Clients would wait for a failover'],
    ['add:1:a', 'Clients would be served throughout'],
    ['drain-zone:a&change=drain:b1', 'The drain could not finish'],
  ]) {
    await goTo(pages, whatIf(change));
    await expectText(pages, headline);
  }

  await site.admin.call('placement.pause', { resource: 'stream:orders' });
  await goTo(pages, 'what-if');
  for (const page of pages) await page.getByRole('button', { name: 'Try it' }).dblclick();
  await expectText(pages, /Moves of orders are paused.* This preview leaves them out/);
  for (const page of pages) {
    expect(page.url()).toMatch(/what-if\?change=add:1$/);
    await page.getByRole('button', { name: 'Plan again' }).press('Enter');
    await page.getByRole('button', { name: 'Plan again' }).and(page.locator(':focus')).waitFor();
    await page.getByRole('link', { name: /^Remove/ }).press('Enter');
    await page.getByRole('combobox', { name: 'Change' }).and(page.locator(':focus')).waitFor();
  }
});

function draw(seed: number) {
  const roll = dice(seed);
  const zones = ['a', 'b', 'c'].slice(0, 2 + roll(2));
  const brokers = Array.from({ length: 4 + roll(3) }, (_, n) => ({
    id: `b${n}`,
    zone: zones[n] ?? zones[roll(zones.length)],
  }));
  const resources = Array.from({ length: 1 + roll(3) }, (_, n) => {
    const replicationFactor = 1 + roll(3);
    return { name: `s${n}`, shards: 2 + roll(10), replicationFactor, minInSync: 1 + roll(replicationFactor) };
  });
  const [broker, zone] = [() => `b${roll(brokers.length)}`, () => zones[roll(zones.length)]];
  const kinds = [
    () => `lose:${broker()}`,
    () => `lose-zone:${zone()}`,
    () => `drain:${broker()}`,
    () => `add:${1 + roll(2)}:${zone()}`,
    () => `weight:${broker()}:${2 + roll(2)}`,
  ];
  const changes = [kinds[roll(2)](), ...Array.from({ length: roll(3) }, () => kinds[roll(kinds.length)]())];
  return { file: { brokers, resources, policy: { settleMs: 0 } }, changes };
}

/**
 * Returns a cluster with a service, in which some resources have no assignments.
 *
 * @param isLopsided - whether brokers and a worker have joined since the others were placed.
 */
function drawPartly(seed: number, isLopsided: boolean) {
  const roll = dice(seed + 1_000);
  const { file, changes } = draw(seed);
  const shards = 4 + roll(9);
  const labels = { 'evenkeel/worker/stream:jobs': String(shards) };
  const workers = Array.from({ length: 2 + roll(2) }, (_, n) => ({ id: `w${n}`, labels }));
  const resources = [
    ...file.resources,
    { name: 'jobs', shards, durable: false, constraints: { brokers: labels } },
    { kind: 'cache', name: 'kv', shards: 4 + roll(9), durable: false },
  ];
  const first = isLopsided ? [...file.brokers.slice(0, 3), workers[0]] : [...file.brokers, ...workers];
  const { assignments } = placedFirst(fileOf({ ...file, brokers: first, resources }));
  const whole = { ...file, brokers: [...file.brokers, ...workers], resources };
  return {
    file: { ...whole, assignments: assignments.filter(({ shard }) => !shard.startsWith('stream:s0/')) },
    changes: [...changes, ['lose:w0', 'drain:w1', 'add-workers:2:jobs'][roll(3)]],
  };
}

async function simulated({ cluster, path }: Shown, ...flags: string[]) {
  const simulate = cluster.run(['simulate', '-f', path, ...flags, '-o', 'json']);
  await simulate.exited;
  return JSON.parse(simulate.stdout);
}

/** Returns the counts of leaders and of copies in the table "After", and the same of a simulation. */
async function countsAfter(page: Page, { phases }) {
  const after = page.getByRole('table', { name: 'After' });
  await after.waitFor();
  const { levels, cluster } = phases.at(-1);
  const shown = await after.locator('thead a').allInnerTexts();
  const gone = cluster.brokers.filter(({ lifecycle }) => lifecycle === 'down').map(({ id }) => id);
  const ids = shown.map((text) => /\w+/.exec(text)[0]);
  const running = (counts: number[]) => counts.filter((_, i) => !gone.includes(ids[i]));
  return {
    ofPage: [running(await countsOf(after, 'All leaders')), running(await countsOf(after, 'All copies'))],
    ofSimulate: [levels.leadersTotal, levels.copiesTotal].map((counts) =>
      running(ids.map((id) => counts[id])),
    ),
  };
}

async function previewOn(page: Page) {
  const after = page.getByRole('table', { name: 'After' });
  await after.waitFor();
  const figure = async (label: string) =>
    Number(
      await textOf(
        page.locator('.figure', { has: page.getByText(label, { exact: true }) }).locator('.value'),
      ),
    );
  const labels = ['Shards not served', 'Refusing appends', 'Promotions', 'Leader moves', 'Copy moves'];
  return {
    verdict: await textOf(page.getByRole('region', { name: 'The worst moment' })),
    after: await textOf(after),
    figures: await Promise.all(labels.map(figure)),
  };
}

it.each(SEEDS)(
  'the preview of a file, that of the same cluster running, and simulate agree in seed %i',
  async (seed) => {
    const { file, changes } = draw(seed);
    const [shown, site] = await Promise.all([showFile(file), Site.start(file)]);
    await until('rest', async () => (await site.admin.call('placement.status')).level, PATIENT.timeout);
    const page = await open(`${shown.url}#/${whatIf(...changes)}`);
    const ofFile = await previewOn(page);
    expect(await previewOn(await open(site.url(whatIf(...changes)))), changes.join()).toEqual(ofFile);
    await expectAsSimulated(page, shown);
  },
);

it.each(SEEDS)(
  'the preview of a partly assigned file with a service, and simulate agree in seed %i',
  async (seed) => {
    const { file, changes } = drawPartly(seed, false);
    const shown = await showFile(file);
    await expectAsSimulated(await open(`${shown.url}#/${whatIf(...changes)}`), shown);
  },
);

it.each(SEEDS)(
  'the plan of a partly assigned file with a service, and simulate agree in seed %i',
  async (seed) => {
    const shown = await showFile(drawPartly(seed, true).file);
    const { ofPage, ofSimulate } = await countsAfter(
      await open(`${shown.url}#/plan`),
      await simulated(shown),
    );
    expect(ofPage).toEqual(ofSimulate);
  },
);

/** Saves the events of a preview, and compares the page with what `simulate` makes of them. */
async function expectAsSimulated(page: Page, shown: Shown): Promise<void> {
  const { figures } = await previewOn(page);
  const [download] = await Promise.all([
    page.waitForEvent('download'),
    page.getByRole('button', { name: 'Save events' }).click(),
  ]);
  const { phases, outages = [] } = await simulated(shown, '--events', await download.path());
  const harmed = (harm: string) =>
    new Set(outages.flatMap((outage) => (outage.harm === harm ? outage.shards : []))).size;
  const count = (list: string, matches) =>
    phases
      .slice(1)
      .flatMap((phase) => phase[list])
      .filter(matches).length;
  expect(figures).toEqual([
    harmed('unserved'),
    harmed('refuses_appends'),
    count('steps', ({ step }) => step === 'promote'),
    count('moves', ({ role }) => role === 'leader'),
    count('moves', ({ role }) => role !== 'leader'),
  ]);
  const { ofPage, ofSimulate } = await countsAfter(page, { phases });
  expect(ofPage).toEqual(ofSimulate);
  const byReason = await page
    .locator('[aria-label="Totals by reason"] td[data-name="Leader moves"]')
    .allInnerTexts();
  expect(byReason.reduce((sum, text) => sum + Number(text), 0)).toBe(figures[3]);
}
