// A page says whether its subject is gone or has changed, and what happened can be found.
import { expect, it } from 'vitest';
import { shardOf } from '../../../src/client/keys.ts';
import { expectNoText, expectText, goTo, openBoth, Site, streams } from './site.ts';
import { expectAccessible, loaded, PATIENT, useBrowser } from './tab.ts';

const open = useBrowser(async () => {});
const BROKERS = [{ id: 'b1' }, { id: 'b2' }, { id: 'b3' }];
const ORDERS = Array.from({ length: 6 }, (_, n) => [0, 1, 2].map((copy) => `b${((n + copy) % 3) + 1}`));
const FILE = { brokers: BROKERS, ...streams({ orders: ORDERS, clickstream: ORDERS.slice(0, 3) }) };

it('the page of a stream says that it was deleted, or is not placed yet', async () => {
  const site = await Site.start(FILE);
  const pages = await openBoth(open, site.url('resource/stream:clickstream'));
  await expectText(pages, 'Shards served 3 of 3');
  await site.admin.call('resource.delete', { name: 'clickstream' });
  await expectText(pages, 'It has been deleted or renamed');
  await expectNoText(pages, /Shards served|b1|address/);
  await expectAccessible(pages[0]);

  for (const { id } of BROKERS) await site.admin.call('broker.set', { id, maxShards: 6 });
  await site.admin.call('resource.create', { name: 'rare', shards: 1, replicationFactor: 1 });
  await goTo(pages, 'resource/stream:rare');
  await expectText(pages, 'State not placed yet');
  await goTo(pages, 'shard/stream:rare/0');
  await expectText(pages, 'It is not placed yet, so nobody serves it');
});

it("a dialog does not overwrite somebody else's maintenance, and Enter confirms it", async () => {
  const site = await Site.start(FILE);
  const pages = await openBoth(open, site.url('broker/b1'));
  for (const page of pages) await page.getByRole('button', { name: 'Maintenance b1' }).click();
  await site.admin.call('broker.maintenance', { id: 'b1', forMs: 14_400_000, reason: 'a new disk' });
  await expectText(pages, /b1 has changed since this dialog opened.*a new disk/);
  for (const page of pages) {
    expect(await page.getByRole('button', { name: 'Begin maintenance of b1' }).isDisabled()).toBe(true);
    await page.getByRole('button', { name: 'Cancel' }).click();
  }
  await pages[1].getByRole('button', { name: 'Cordon b1' }).click();
  await pages[1].getByLabel('Reason, for other operators').pressSequentially('noisy\n');
  await expect
    .poll(async () => (await site.admin.call('broker.show', { id: 'b1' })).broker, PATIENT)
    .toMatchObject({ cordon: { reason: 'noisy' }, maintenance: { reason: 'a new disk' } });
});

it('the history names shards and is searched as a whole, and a shard tells why its leader leads', async () => {
  const site = await Site.start(FILE);
  await site.admin.call('resource.create', { name: 'mail', shards: 4 });
  await site.brokers.get('b1').kill('SIGTERM');
  const pages = await openBoth(open, site.url('history'));
  await expectText(pages, 'mail, shards 0–3');
  await goTo(pages, 'shard/stream:orders/0');
  await expectText(pages, /b[23] took over from b1 in a move: /);

  await site.admin.call('broker.cordon', { id: 'b2', reason: 'a needle' });
  for (let n = 0; n < 510; n++)
    await site.admin.call('resource.alter', { name: 'orders', labels: { n: `${n}` } });
  await goTo(pages, 'history');
  await expectText(pages, '500 events on this page');
  await expectNoText(pages, 'a needle');
  for (const page of pages) await page.getByLabel('Filter events').fill('NEEDLE');
  await expectText(pages, /1 event .*cordon began/);
  for (const page of pages) await page.getByLabel('Filter events').fill('dampAfterDowns');
  await expectText(pages, 'No event matches');
});

it('search guesses no key, Enter opens the answer, and a link keeps the order and the theme', async () => {
  const site = await Site.start(FILE);
  const pages = await openBoth(open, site.url(''));
  const type = (text: string) =>
    Promise.all(pages.map((page) => page.getByRole('search').getByRole('searchbox').fill(text)));
  for (const [text, answer] of [
    ['b9', 'Nothing matches'],
    ['orders/99', 'orders has only the shards 0 to 5'],
    ['down', 'Nothing matches To find'],
    ['stream', /1 resource .*clickstream/],
    ['orders/user-42', 'The key user-42 of orders is in'],
  ] as const) {
    await type(text);
    await expectText(pages, answer);
  }
  await goTo(pages, '');
  await type('orders user-42');
  for (const page of pages) {
    await page.keyboard.press('Enter');
    await loaded(page, `orders/${shardOf('user-42', 6)}`);
  }

  await goTo(pages, 'resources');
  for (const page of pages) {
    await page.getByRole('button', { name: 'Shards' }).click();
    await page.getByRole('button', { name: /^Switch the theme/ }).click();
    await page.reload();
    await expect
      .poll(() => page.locator('tbody strong').allTextContents(), PATIENT)
      .toEqual(['orders', 'clickstream']);
    expect(await page.locator('html').getAttribute('data-theme')).toBe('dark');
  }
});
