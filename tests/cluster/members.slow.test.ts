import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, it } from 'vitest';
import { AdminClient } from '../../src/client/index.ts';
import { createSystemClock } from '../../src/platform/clock.ts';
import { createWebSocketNet } from '../../src/platform/net/websocket-net.ts';
import { Cluster, rpc, until, type Process } from '../support/processes/cluster.ts';

const clusters: Cluster[] = [];
afterEach(() => Promise.all(clusters.splice(0).map((cluster) => cluster.stop())));

/** Writes one after the other through a client that retries, until `stop`. Each must succeed. */
class Writer {
  readonly #client: AdminClient;
  readonly #run: Promise<void>;
  #isStopped = false;
  written = 0;

  constructor(endpoints: readonly string[]) {
    this.#client = new AdminClient({ net: createWebSocketNet(), clock: createSystemClock(), endpoints });
    this.#run = this.#write();
    // `stop` reports the error.
    this.#run.catch(() => {});
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#run.finally(() => this.#client.close());
  }

  async #write(): Promise<void> {
    for (; !this.#isStopped; this.written++)
      await this.#client.call('resource.create', { name: `w-${this.written}`, shards: 1 });
  }
}

async function member(cluster: Cluster, at: number, ...args: string[]): Promise<string> {
  const all = ['member', ...args, '--endpoints', cluster.address(at), '--timeout', '30s'];
  const { code, stderr } = await cluster.cli(...all);
  expect(code, stderr).toBe(0);
  return stderr;
}

const votersAt = async (cluster: Cluster, node: number): Promise<string[]> => {
  const { items } = await rpc<{ items: { id: string; voter: boolean }[] }>(
    cluster.address(node),
    'member.list',
  );
  return items.filter(({ voter }) => voter).map(({ id }) => id);
};

/** Each node is told of the first one and of itself. */
const growing = (nodes: number): Cluster => {
  const cluster = new Cluster({ nodes, membersOf: (node) => (node === 0 ? [0] : [0, node]) });
  clusters.push(cluster);
  return cluster;
};

it('hazard 9: a cluster grows from 1 to 5 nodes and shrinks to another one under load', async () => {
  const cluster = growing(5);
  await cluster.reservePorts();
  await cluster.startNode(0);
  const writer = new Writer([0, 1, 2, 3, 4].map((node) => cluster.address(node)));
  for (const node of [1, 2, 3, 4]) {
    const ready = cluster.startNode(node);
    await member(cluster, 0, 'add', `n${node + 1}`, '--promote', '--wait');
    await ready;
  }
  expect(await votersAt(cluster, 4)).toEqual(['n1', 'n2', 'n3', 'n4', 'n5']);
  const ended: Process[] = [];
  for (const node of [0, 1, 2, 3]) {
    const process = cluster.nodes[node];
    await member(cluster, 4, 'remove', `n${node + 1}`, '--yes');
    if (process) ended.push(process);
  }
  for (const process of ended) {
    expect((await process.exited).code, process.stderr).toBe(4);
    expect(process.stderr).toContain('member_removed');
  }
  await writer.stop();
  expect(await votersAt(cluster, 4)).toEqual(['n5']);
  const { items } = await rpc<{ items: unknown[] }>(cluster.address(4), 'resource.list');
  expect(items).toHaveLength(writer.written);
}, 180_000);

it('hazard 30: a node that lost its directory comes back with the same command line', async () => {
  const cluster = await Cluster.start();
  clusters.push(cluster);
  const writer = new Writer([0, 1, 2].map((node) => cluster.address(node)));
  const lost = await cluster.leader();
  const other = (lost + 1) % 3;
  await cluster.killNode(lost);
  rmSync(join(cluster.directory, `n${lost + 1}`), { recursive: true });
  const ready = cluster.startNode(lost);
  const process = cluster.nodes[lost];
  await until('the node to wait', async () => process?.stderr.includes('so it must not vote') || undefined);
  const readyz = await fetch(`http://${cluster.address(lost)}/readyz`);
  expect([readyz.status, await readyz.text()]).toEqual([503, expect.stringContaining('has lost its data')]);
  await member(cluster, other, 'replace', `n${lost + 1}`, '--wait');
  await ready;
  await writer.stop();
  expect(await votersAt(cluster, lost)).toEqual(['n1', 'n2', 'n3']);
  await cluster.sameHash();
}, 120_000);
