// Makes the pictures of the console in docs/images/: `npm run screenshots`. It needs Chromium.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Browser, Page } from 'playwright-core';
import { launchChromium } from '../tests/support/processes/browser.ts';

const ROOT = join(import.meta.dirname, '..');
const WIDTH_PX = 1_280;
const STREAMS =
  'orders payments clicks audit telemetry inventory sessions emails searches invoices shipments prices reviews carts fraud locations alerts ledger catalog returns';

interface Sketch {
  readonly version: number;
  readonly brokers: readonly { readonly id: string }[];
  readonly resources: readonly object[];
  readonly assignments: readonly {
    readonly leader: string | undefined;
    readonly replicas: readonly string[];
  }[];
}

/** Three zones with `perZone` brokers each. Every third stream prefers one broker of each zone. */
function unevenCluster(perZone: number): Sketch {
  const brokers = Array.from({ length: 3 * perZone }, (_, b) => ({
    id: `b${b + 1}`,
    zone: 'abc'[Math.floor(b / perZone)],
  }));
  const resources = STREAMS.split(' ').map((name, r) => ({
    name,
    shards: 12 * (2 + (r % 4)),
    replicationFactor: 3,
  }));
  const assignments = resources.flatMap(({ name, shards }, r) =>
    Array.from({ length: shards }, (_, s) => {
      const turn = Math.floor(s / 3);
      const slot = r % 3 === 0 && turn % (2 + (r % 5)) === 1 ? r : turn;
      const replicas = [0, 1, 2].map((zone) => `b${perZone * zone + ((slot + zone) % perZone) + 1}`);
      return {
        shard: `stream:${name}/${s}`,
        leader: replicas[r % 6 === 1 && s % 7 === 0 ? 0 : s % 3],
        replicas,
      };
    }),
  );
  return { version: 1, brokers, resources, assignments };
}

/** The cluster after the loss of b1. Followers have taken over, except in a stream that had only one copy. */
function afterCrash({ brokers, resources, assignments, ...rest }: Sketch): object {
  const failedOver = assignments.map((row) => {
    const inSync = row.replicas.filter((id) => id !== 'b1');
    return { ...row, inSync, leader: row.leader === 'b1' ? inSync[0] : row.leader };
  });
  return {
    ...rest,
    brokers: brokers.map((row) => (row.id === 'b1' ? { ...row, lifecycle: 'down' } : row)),
    resources: [...resources, { name: 'thumbnails', shards: brokers.length }],
    assignments: [
      ...failedOver,
      ...brokers.map(({ id }, s) => ({ shard: `stream:thumbnails/${s}`, leader: id, replicas: [id] })),
    ],
  };
}

/** Runs a command of evenkeel that prints the console's address, for as long as `use` takes. */
async function serving(args: string[], use: (address: string) => Promise<void>): Promise<void> {
  const child = spawn(process.execPath, [join(ROOT, 'dist/src/main.js'), ...args], {
    cwd: folder,
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const exited = once(child, 'exit');
  try {
    let address: string | undefined;
    for await (const line of createInterface(child.stdout)) {
      address ??= /http:\S+/.exec(line)?.[0];
      if (address !== undefined && (args[0] !== 'dev' || line.startsWith('raft leader'))) break;
    }
    child.stdout.resume();
    if (address === undefined) throw new Error(`evenkeel ${args.join(' ')} printed no address`);
    await use(address);
  } finally {
    child.kill('SIGINT');
    await exited;
  }
}

interface Picture {
  readonly name: string;
  readonly heightPx: number;
  /** The view is complete once this appears. */
  readonly shows: string;
  readonly colorScheme?: 'dark';
}

async function take(
  browser: Browser,
  url: string,
  { name, heightPx, shows, colorScheme }: Picture,
): Promise<void> {
  const page: Page = await browser.newPage({
    viewport: { width: WIDTH_PX, height: heightPx },
    deviceScaleFactor: 1.5,
    colorScheme: colorScheme ?? 'light',
  });
  await page.goto(url);
  await page.getByText(shows).first().waitFor({ timeout: 120_000 });
  await page.locator('.loading').first().waitFor({ state: 'detached' });
  await page.screenshot({ path: join(ROOT, 'docs/images', `${name}.png`) });
  await page.close();
}

const folder = await mkdtemp(join(tmpdir(), 'evenkeel-screenshots-'));
const browser = await launchChromium();
try {
  const example = JSON.parse(await readFile(join(ROOT, 'examples/lopsided.json'), 'utf8')) as {
    policy: object;
  };
  const waiting = join(folder, 'lopsided.json');
  await writeFile(
    waiting,
    JSON.stringify({ ...example, policy: { ...example.policy, approval: 'rebalance' } }),
  );
  await serving(['dev', '--port', '0', '--cluster', waiting], async (address) => {
    await take(browser, `${address}#/plan`, { name: 'plan', heightPx: 740, shows: 'Awaits approval' });
    await take(browser, address, { name: 'overview', heightPx: 870, shows: 'wait for approval' });
  });
  await writeFile(join(folder, 'cluster.json'), JSON.stringify(unevenCluster(4)));
  await serving(['console', '-f', 'cluster.json'], (address) =>
    take(browser, `${address}#/levels`, { name: 'levels', heightPx: 820, shows: 'unbalanced' }),
  );
  await writeFile(join(folder, 'cluster.json'), JSON.stringify(afterCrash(unevenCluster(2))));
  await serving(['console', '-f', 'cluster.json'], (address) =>
    take(browser, address, { name: 'outage', heightPx: 860, shows: 'Shards not served' }),
  );
  await writeFile(join(folder, 'cluster.json'), JSON.stringify(unevenCluster(2)));
  await serving(['console', '-f', 'cluster.json'], (address) =>
    take(browser, `${address}#/what-if?change=lose-zone:a`, {
      name: 'what-if',
      heightPx: 980,
      shows: 'Promotions',
      colorScheme: 'dark',
    }),
  );
} finally {
  await browser.close();
  await rm(folder, { recursive: true });
}
