// The verdict, the tiles, the lists and the command line say the same about one fact.
import { expect, it } from 'vitest';
import { freePorts } from '../../support/processes/cluster.ts';
import { expectNoText, expectText, goTo, LONG_LEASES, openBoth, showFile, Site, streams } from './site.ts';
import { expectAccessible, useBrowser } from './tab.ts';

const open = useBrowser(async () => {});
const BROKERS = [{ id: 'b1' }, { id: 'b2' }, { id: 'b3' }];
const SOLO = [['b1'], ['b2'], ['b3']];
const PAIRS = [
  ['b1', 'b2'],
  ['b2', 'b1'],
];

async function health({ cluster }: Site): Promise<string> {
  const command = cluster.run(['cluster', 'health']);
  await command.exited;
  return command.stdout;
}

it('a shard whose only broker cannot be reached is in doubt on every page', async () => {
  const [closed] = await freePorts(1);
  const site = await Site.start({ brokers: BROKERS, ...streams({ solo: SOLO, pairs: PAIRS }) }, {}, (id) =>
    id === 'b3' ? ['--advertise', `127.0.0.1:${closed}`] : [],
  );
  const pages = await openBoth(open, site.url(''));
  await expectText(
    pages,
    'It is not known whether clients are served 1 shard may not be served',
    'Shards served unknown 1 of 5',
  );
  expect(await health(site)).toMatch(/\[\?\] leaders: 1 shard may not be served; stream:solo\/2/);
  await goTo(pages, 'shards?affected=yes');
  await expectText(pages, /1 shard .*solo\/2 .*other brokers cannot reach it/);
  await goTo(pages, 'shard/stream:solo/2');
  await expectText(pages, 'State unknown its owner is cut off');
  await goTo(pages, 'broker/b3');
  await expectText(pages, `b3 cannot be reached at 127.0.0.1:${closed}`);
});

it('a check that passes with a note is on the overview, and marked by cluster health', async () => {
  const brokers = ['eu-a', 'eu-a', 'EU-A'].map((zone, n) => ({ id: `b${n + 1}`, zone }));
  const env = (node: number) => ({ EVENKEEL_AUTH: node === 2 ? 'accept' : 'off' });
  const site = await Site.start({ brokers, ...streams({ solo: SOLO }) }, { nodes: 3, env });
  const pages = await openBoth(open, site.url(''));
  await expectText(
    pages,
    'Clients are served, with a note',
    'counts as another zone',
    "The nodes' settings differ",
  );
  expect(await health(site)).toMatch(/\[!\] configuration: [^]*\[!\] names: [^]*\nhealthy/);
  for (const page of pages) {
    await expectAccessible(page);
    await page.getByRole('link', { name: 'See the nodes' }).click();
  }
  await expectText(pages, /Settings that differ .*--auth .*n3 .*accept/);

  await goTo(pages, '');
  for (const page of pages) {
    await page.getByRole('link', { name: 'Guide for configuration' }).click();
    const heading = page.getByRole('heading', { name: 'configuration', exact: true });
    await expect.poll(async () => (await heading.boundingBox()).y).toBeLessThan(200);
  }
});

it('a broker that dies with the Raft leader is not taken to be up', async () => {
  const site = await Site.start(
    { brokers: BROKERS, ...streams({ solo: SOLO }) },
    { nodes: 3, flags: LONG_LEASES },
  );
  const leader = await site.cluster.leader();
  const pages = await openBoth(open, site.url('', (leader + 1) % 3));
  await expectText(pages, 'All is well', 'Brokers up 3 of 3');
  await Promise.all([site.cluster.killNode(leader), site.brokers.get('b3').kill()]);
  await expectText(pages, '1 shard may not be served', 'Brokers up 2 of 3');
});

it('Balance does not call a cluster balanced whose shards have lost their leader', async () => {
  const brokers = [...BROKERS.slice(0, 2), { id: 'b3', lifecycle: 'down' }];
  const long = 'payments-settlement-reconciliation-events-v2';
  const pages = await openBoth(
    open,
    `${(await showFile({ brokers, ...streams({ [long]: SOLO }) })).url}#/levels`,
  );
  await expectText(pages, '1 resource: 1 shard has lost its leader');
  const cell = await pages[1].locator('.heat tbody td.lost').boundingBox();
  expect(cell.x + cell.width).toBeLessThan(375);
  await goTo(pages, 'what-if?change=lose:b3');
  await expectText(pages, 'Nothing would change');
});

it("the history tells a drain's beginning from its end, and the plan dates its price", async () => {
  const site = await Site.start({
    brokers: BROKERS,
    ...streams({ pairs: PAIRS }),
    policy: { approval: 'rebalance' },
  });
  const pages = await openBoth(open, site.url('plan'));
  await expectText(pages, /The price of the layout As it was when layout \d+ was made/);
  await expectNoText(pages, '`');

  await site.admin.call('broker.cordon', { id: 'b3' });
  await goTo(pages, 'broker/b2');
  for (const page of pages) await page.getByRole('button', { name: 'Drain b2' }).click();
  await expectText(pages, 'The drain could not finish', 'Uncordon b3 first');
  await site.admin.call('broker.drain', { id: 'b2' });
  await goTo(pages, 'history?broker=b2');
  await expectText(pages, 'drain began');
  await expectNoText(pages, /drained|drain finished/);
  await site.admin.call('broker.uncordon', { id: 'b3' });
  await expectText(pages, 'drain finished');
});
