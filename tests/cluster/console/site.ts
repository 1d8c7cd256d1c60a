// Real nodes and brokers for one test, and their console on a desktop and on a phone.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Locator, Page } from 'playwright-core';
import { expect, onTestFinished } from 'vitest';
import { AdminClient } from '../../../src/client/index.ts';
import { Cluster, until, type ClusterOptions, type Process } from '../../support/processes/cluster.ts';
import { PATIENT, type useBrowser } from './tab.ts';

export const PHONE = { viewport: { width: 375, height: 700 } };
const DESKTOP = { viewport: { width: 1280, height: 800 } };
/** A busy machine must not end a lease. */
export const LONG_LEASES = ['--expiry-ms', '120000', '--lease-ms', '100000'];

export class Site {
  readonly cluster: Cluster;
  /** It retries, because a busy machine may cause an election. */
  readonly admin: AdminClient;
  readonly brokers = new Map<string, Process>();

  private constructor(cluster: Cluster) {
    this.cluster = cluster;
    this.admin = new AdminClient({ endpoints: cluster.endpoints.split(','), timeoutMs: PATIENT.timeout });
  }

  /** Imports the file, starts its brokers, and waits until they serve its shards. */
  static async start(file, options: ClusterOptions = {}, flagsOf = (_id: string) => []): Promise<Site> {
    const site = new Site(await Cluster.start({ nodes: 1, flags: LONG_LEASES, ...options }));
    onTestFinished(() => site.#stop());
    await site.cluster.import({ version: 1, ...file, policy: { settleMs: 0, ...file.policy, paused: true } });
    await Promise.all(file.brokers.map((broker) => site.startBroker(broker, ...flagsOf(broker.id))));
    await site.admin.call('placement.resume');
    const shards = file.resources.reduce((sum, resource) => sum + resource.shards, 0);
    await until('the shards', async () => {
      const { items } = await site.admin.call('shard.list', { limit: 1_000 });
      return items.filter(({ state }) => state === 'active').length === shards;
    });
    return site;
  }

  url(view: string, node = 0): string {
    return `http://${this.cluster.address(node)}/#/${view}`;
  }

  async startBroker({ id, zone }: { id: string; zone?: string }, ...flags: string[]): Promise<void> {
    const { clusterId, directory } = this.cluster;
    const own = ['--id', id, '--cluster-id', clusterId, '--data-dir', join(directory, id)];
    this.brokers.set(
      id,
      this.cluster.run(['broker', 'run', ...own, ...(zone ? ['--zone', zone] : []), ...flags]),
    );
    await until(`${id} to register`, async () => {
      const { items } = await this.admin.call('broker.list');
      return items.some((broker) => broker.id === id && broker.connected);
    });
  }

  async #stop(): Promise<void> {
    this.admin.close();
    await this.cluster.stop();
  }
}

/** Serves a cluster file with `evenkeel console`. */
export async function showFile(file: object): Promise<{ url: string; path: string; cluster: Cluster }> {
  const cluster = new Cluster();
  onTestFinished(() => cluster.stop());
  const path = join(cluster.directory, 'cluster.json');
  writeFileSync(path, JSON.stringify({ version: 1, ...file }));
  return { url: await cluster.run(['console', '-f', path]).line(/^http:/), path, cluster };
}

/** Opens an address on a desktop and on a phone. */
export function openBoth(open: ReturnType<typeof useBrowser>, url: string): Promise<Page[]> {
  return Promise.all([DESKTOP, PHONE].map((look) => open(url, look)));
}

export async function goTo(pages: readonly Page[], view: string): Promise<void> {
  for (const page of pages) await page.goto(`${page.url().split('#')[0]}#/${view}`);
}

/** Returns what a reader sees, on one line. */
export async function textOf(part: Locator): Promise<string> {
  return (await part.allInnerTexts()).join(' ').replaceAll(/\s+/g, ' ');
}

/** Waits until each page says all of this, and checks that it fits its window. */
export async function expectText(pages: readonly Page[], ...wanted: (string | RegExp)[]): Promise<void> {
  for (const page of pages) {
    for (const one of wanted) await expect.poll(() => textOf(page.getByRole('main')), PATIENT).toMatch(one);
    const widthPx = () => page.evaluate('document.documentElement.scrollWidth');
    await expect.poll(widthPx, { ...PATIENT, message: page.url() }).toBe(page.viewportSize()!.width);
  }
}

export async function expectNoText(pages: readonly Page[], unwanted: string | RegExp): Promise<void> {
  for (const page of pages) expect(await textOf(page.getByRole('main'))).not.toMatch(unwanted);
}

/** Returns a stream with one shard for each list of brokers, as a part of a cluster file. */
export function streams(placed: Record<string, string[][]>, more: object = {}) {
  const entries = Object.entries(placed);
  return {
    resources: entries.map(([name, rows]) => ({
      name,
      shards: rows.length,
      replicationFactor: rows[0].length,
      ...more,
    })),
    assignments: entries.flatMap(([name, rows]) =>
      rows.map((replicas, n) => ({ shard: `stream:${name}/${n}`, leader: replicas[0], replicas })),
    ),
  };
}
