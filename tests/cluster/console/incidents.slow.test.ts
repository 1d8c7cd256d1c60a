// Every page is opened in several incidents. None may reassure while health fails for what it shows.
import type { Page } from 'playwright-core';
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
import { expectAccessible, PATIENT, useBrowser } from './tab.ts';

const open = useBrowser(async () => {});
const BROKERS = [{ id: 'b1' }, { id: 'b2' }, { id: 'b3' }];
const TRIPLES = [
  ['b1', 'b2', 'b3'],
  ['b2', 'b3', 'b1'],
  ['b3', 'b1', 'b2'],
];
const ORDERS = { brokers: BROKERS, ...streams({ orders: TRIPLES }, { minInSync: 2 }) };

const GENERAL_PAGES = [
  '',
  'resources',
  'brokers',
  'shards',
  'levels',
  'plan',
  'what-if',
  'history',
  'nodes',
  'search?q=r',
];
const ALL_CLEAR = /All is well|Every shard is served|Healthy/;
const NO_OUTAGE = /Clients are served|No client of these shards is affected|all of them/;
const NO_LACK = /None of these shards is unhealthy|every copy is in sync|where the layout wants it\./;

/**
 * Opens the general pages and those in `own`, and waits until each has its data and knows that health fails.
 *
 * @param own By page, what it must say.
 */
async function expectOnEveryPage(page: Page, never: readonly RegExp[], own: Record<string, string | RegExp>) {
  for (const view of new Set([...GENERAL_PAGES, ...Object.keys(own)])) {
    await goTo([page], view);
    await expect.poll(() => textOf(page.getByRole('navigation')), PATIENT).toMatch(/Outage|At risk/);
    await expect.poll(() => textOf(page.getByRole('main')), PATIENT).not.toMatch(/Loading…|Last read at/);
    await expect
      .poll(() => textOf(page.getByRole('main')), { ...PATIENT, message: view })
      .toMatch(own[view] ?? '');
    for (const words of [ALL_CLEAR, ...never])
      expect(await textOf(page.getByRole('main')), view).not.toMatch(words);
  }
}

it('two of three brokers are frozen while nobody appends', async () => {
  const site = await Site.start(ORDERS, { flags: [] });
  for (const id of ['b2', 'b3']) site.brokers.get(id).child.kill('SIGSTOP');
  onTestFinished(() => ['b2', 'b3'].forEach((id) => site.brokers.get(id).child.kill('SIGKILL')));
  const page = await open(site.url(''));
  await expectText([page], '3 shards refuse appends', 'Brokers up 1 of 3');
  await expectOnEveryPage(page, [NO_OUTAGE, NO_LACK, /\borders(\/\d| stream) served/], {
    resources: 'orders stream 3 shards refuse appends',
    'resource/stream:orders': /Copies in sync 3 of 9 Needs attention/,
    // If one lease ends before the other, `minInSync` still lets that broker leave the copies in sync.
    shards: /orders\/0 refuses appends \D*b1 b2 (down b3 down|down b3 out of sync|out of sync b3 down)/,
    'shard/stream:orders/0': /State refuses appends .*Copies in sync 1 of 3/,
    'broker/b2': /State down .*Needs attention/,
    plan: 'where the layout wants it, but 3 shards refuse appends',
    'shards?affected=yes&leader=b2': /3 shards refuse appends .*b2 is down, and has no such shards/,
    'shards?affected=yes&resource=nope': 'It does not exist No stream or service named nope',
    'shards?affected=yes&broker=b9': 'It does not exist No broker named b9',
    'shards?affected=yes&after=stream:orders/2': 'The list ends before orders/2',
  });
  expect((await site.cluster.cli('shard', 'list')).stdout).toMatch(
    /^stream:orders\/0 +b1 +b1,b2,b3 +b1 +b2,b3 +refusing_appends/m,
  );
  const { stdout, stderr } = await site.cluster.cli('placement', 'policy', 'settle=1s', '--wait');
  expect(stdout + stderr).toContain('every shard is in its place, but 3 shards refuse appends');
});

it('a broker in maintenance must not stop, because another is down', async () => {
  const site = await Site.start(ORDERS, { flags: [] });
  await site.brokers.get('b3').kill();
  for (const id of ['b2', 'b3']) await site.admin.call('broker.maintenance', { id, forMs: 3_600_000 });
  const page = await open(site.url(''));
  await expectText([page], 'A broker in maintenance cannot stop yet', '3 shards lack a copy');
  await expectOnEveryPage(page, [NO_LACK], {
    brokers: /b2 maintenance, must not stop yet/,
    'broker/b2': /State maintenance, must not stop yet .*do not stop b2/,
    'resource/stream:orders': 'State 3 shards lack a copy',
    plan: 'but 3 shards lack a copy',
    'shards?unhealthy=yes&leader=b3': 'b3 is down, and has no such shards',
    'broker/b3': 'State down',
  });
  await expectAccessible(page);
  await page.getByRole('button', { name: 'End maintenance b3' }).click();
  await expectText([page], 'b3 does not run, so it gets nothing back yet');
});

it('a new stream has no place', async () => {
  const site = await Site.start(ORDERS, {}, () => ['--max-shards', '3']);
  await site.admin.call('resource.create', { name: 'mail', shards: 4 });
  const page = await open(site.url(''));
  await expectText([page], '4 shards are not served');
  await expectOnEveryPage(page, [NO_OUTAGE, /where the layout wants it\./], {
    resources: 'mail stream not placed yet',
    'resource/stream:mail': /Needs attention .*4 shards are not served/,
    'shards?affected=yes': /4 shards are not served .*mail.* Only shards with a place can be listed/,
    'shard/stream:mail/0': 'It is not placed yet',
  });
});

it('a rollout has halted', async () => {
  const cluster = await Cluster.start({ nodes: 1, flags: LONG_LEASES });
  onTestFinished(() => cluster.stop());
  const start = async (id: string, release: string, work: () => Promise<void>) => {
    const resources = { alpha: { shards: 2 }, visits: { shards: 4 } };
    const own = release === 'v1' ? resources : { visits: resources.visits };
    const worker = await joinCluster({ id, endpoints: [cluster.address(0)], release, resources: own });
    let key = 0;
    const traffic = setInterval(() => void worker.run('visits', String(key++), work).catch(() => {}), 20);
    onTestFinished(() => (clearInterval(traffic), worker.close()));
    return worker;
  };
  const old = await start('w1', 'v1', async () => {});
  await until('its shards', async () => old.shards().length === 6);
  await start('w2', 'v2', () => Promise.reject(new Error('a bug')));
  const page = await open(`http://${cluster.address(0)}/`);
  await expectText([page], 'is halted: roll back');
  await page.getByRole('link', { name: 'See the service' }).first().click();
  await expectText([page], 'A service.', 'State rollout halted');
  await expectOnEveryPage(page, [/[Uu]nder way|is being deployed|visits service served/], {
    resources: /visits service rollout halted .*alpha service served/,
    'resource/stream:visits': /Needs attention .*roll back, or deploy a fix/,
    'broker/w2': 'Needs attention',
  });
  expect((await cluster.cli('cluster', 'status')).stdout).toMatch(/ {2}moves left /);
});

it("a service's page names the worker that fails more than its peers, and health still passes", async () => {
  const cluster = await Cluster.start({ nodes: 1, flags: LONG_LEASES });
  onTestFinished(() => cluster.stop());
  for (const id of ['w1', 'w2']) {
    const worker = await joinCluster({
      id,
      endpoints: [cluster.address(0)],
      resources: { visits: { shards: 4 } },
    });
    let [key, runs] = [0, 0];
    const work = () => (id === 'w2' && runs++ % 2 === 0 ? Promise.reject(new Error('a bug')) : null);
    const traffic = setInterval(() => void worker.run('visits', String(key++), work).catch(() => {}), 20);
    onTestFinished(() => (clearInterval(traffic), worker.close()));
  }
  const pages = await openBoth(open, `http://${cluster.address(0)}/#/resource/stream:visits`);
  await expectText(pages, /w2 .*requests fail it fails \d+ % of its requests, where its peers fail 0 %/);
  await expectText([pages[0]], 'Failed Time');
  await goTo(pages, '');
  await expectText(pages, 'Clients are served, with a note', 'A worker does far worse than its peers');
});

it('Plan compares the stream that moves, and shows advice as a command', async () => {
  const calm = Object.fromEntries(Array.from({ length: 11 }, (_, n) => [`calm${n}`, TRIPLES]));
  const onFourth = [['b1', 'b2', 'b4']];
  const { url } = await showFile({
    brokers: [...BROKERS, { id: 'b4', drain: true }],
    ...streams({ ...calm, zmoving: onFourth }),
    stops: [{ kind: 'paused', scope: 'resource', name: 'stream:calm0', untilMs: 9e12, reason: 'why `not`' }],
  });
  const page = await open(`${url}#/plan`);
  await expectText([page], /Now .*zmoving .*After .*zmoving/, 'vacate', 'why `not`');
  await expectNoText([page], /calm1|`evenkeel/);
});

it('a preview says that it waits for a damping, and its button survives a double click', async () => {
  const brokers = [...BROKERS, { id: 'b4', damping: { untilMs: 3_600_000, reason: '' } }];
  const page = await open(`${(await showFile({ ...ORDERS, brokers })).url}#/what-if?change=drain:b1`);
  await expectText([page], /b4 is damped\. This preview looks .* ahead/);
  await page.evaluate('Worker.prototype.postMessage = () => {}');
  await page.getByRole('button', { name: 'Plan again' }).dblclick();
  await page.getByRole('button', { name: 'Stop planning' }).and(page.locator(':focus')).waitFor();
  await page.getByRole('button', { name: 'Stop planning' }).dblclick();
  await page.getByRole('button', { name: 'Plan again' }).and(page.locator(':focus')).waitFor();
  await expectText([page], 'The preview is cancelled');
});

it('a map that is too wide says that it scrolls, and the search explains numbers and quotes', async () => {
  const brokers = Array.from({ length: 9 }, (_, n) => ({ id: `b${n + 1}` }));
  const [desktop, phone] = await openBoth(open, `${(await showFile({ ...ORDERS, brokers })).url}#/levels`);
  await expectText([phone], 'Scroll sideways to see all 9 brokers');
  await expectText([desktop], 'All leaders');
  await expectNoText([desktop], 'Scroll sideways');
  await goTo([desktop], 'search?q=orders/12345');
  await expectText([desktop], 'type a space in place of the slash');
  await goTo([desktop], `search?q=${encodeURIComponent('orders "user-42"')}`);
  await expectText([desktop], /The key user-42 of orders .*The key "user-42" of orders/);
});
