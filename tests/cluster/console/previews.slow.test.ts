import { readFileSync } from 'node:fs';
import type { Page } from 'playwright-core';
import { expect, it } from 'vitest';
import { dice } from '../../placement/support/random-cluster.ts';
import { until } from '../../support/processes/cluster.ts';
import { scaled } from '../../support/scale.ts';
import { expectNoText, expectText, goTo, openBoth, showFile, Site, textOf } from './site.ts';
import { expectAccessible, PATIENT, useBrowser } from './tab.ts';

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

it.each(Array.from({ length: scaled(5) }, (_, n) => n + 1))(
  'the preview of a file, that of the same cluster running, and simulate agree in seed %i',
  async (seed) => {
    const { file, changes } = draw(seed);
    const [shown, site] = await Promise.all([showFile(file), Site.start(file)]);
    await until('rest', async () => (await site.admin.call('placement.status')).level, PATIENT.timeout);
    const page = await open(`${shown.url}#/${whatIf(...changes)}`);
    const ofFile = await previewOn(page);
    expect(await previewOn(await open(site.url(whatIf(...changes)))), changes.join()).toEqual(ofFile);

    const [download] = await Promise.all([
      page.waitForEvent('download'),
      page.getByRole('button', { name: 'Save events' }).click(),
    ]);
    const simulate = shown.cluster.run([
      'simulate',
      '-f',
      shown.path,
      '--events',
      await download.path(),
      '-o',
      'json',
    ]);
    await simulate.exited;
    const { phases, outages = [] } = JSON.parse(simulate.stdout);
    const harmed = (harm: string) =>
      new Set(outages.flatMap((outage) => (outage.harm === harm ? outage.shards : []))).size;
    const count = (list: string, matches) =>
      phases
        .slice(1)
        .flatMap((phase) => phase[list])
        .filter(matches).length;
    expect(ofFile.figures).toEqual([
      harmed('unserved'),
      harmed('refuses_appends'),
      count('steps', ({ step }) => step === 'promote'),
      count('moves', ({ role }) => role === 'leader'),
      count('moves', ({ role }) => role !== 'leader'),
    ]);
  },
);
