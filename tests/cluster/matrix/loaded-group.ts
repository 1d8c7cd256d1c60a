import { expect } from 'vitest';
import { AdminClient } from '../../../src/client/index.ts';
import { createSystemClock } from '../../../src/platform/clock.ts';
import { createWebSocketNet } from '../../../src/platform/net/websocket-net.ts';
import { Cluster, until } from '../../support/processes/cluster.ts';
import { leaderOf } from '../../support/processes/leaders.ts';
import { checkLinearizable } from '../../../sim/checks/linearizability.ts';
import { Link, throughLinks } from '../../support/processes/link.ts';
import { memberLog } from '../../support/processes/member-log.ts';
import { AdminRegisters } from '../../support/clients/register-client.ts';
import { RegisterLoad } from '../../support/clients/register-load.ts';
import { registerModel } from '../../../sim/checks/register.ts';
import { valueOf } from './register-log.ts';

const KEYS = ['r0', 'r1', 'r2'];
/** Short, so that a lost leader is replaced soon. On a busy machine this only causes more elections. */
const FLAGS = ['--election-timeout-ms', '500', '--raft-heartbeat-ms', '100', '--log-level', 'warn'];
const CLIENTS = 3;
/** Longer than any fault lasts: a call that still fails was not retried as it should be. */
const PATIENCE_MS = 60_000;
/** This many acknowledged writes show that the group makes progress. */
const PROGRESS = 15;

/** Three nodes as processes, a proxy on each directed link between them, and clients that read and write registers. */
export class LoadedGroup {
  readonly cluster: Cluster;
  readonly load = new RegisterLoad(KEYS);
  readonly #links: ReadonlyMap<string, Link>;
  readonly #clients: AdminClient[] = [];

  private constructor(cluster: Cluster, links: ReadonlyMap<string, Link>) {
    this.cluster = cluster;
    this.#links = links;
  }

  /** @param prepare runs before the first node starts */
  static async start(prepare: (cluster: Cluster) => Promise<void> = async () => {}): Promise<LoadedGroup> {
    const links = new Map<string, Link>();
    const env = (from: number): Record<string, string> =>
      throughLinks([0, 1, 2].flatMap((to) => links.get(`${from} ${to}`) ?? []));
    const cluster = new Cluster({ flags: FLAGS, env });
    await cluster.reservePorts();
    await prepare(cluster);
    for (const from of [0, 1, 2])
      for (const to of [0, 1, 2])
        if (from !== to) links.set(`${from} ${to}`, await Link.open(cluster.peerPort(to)));
    const group = new LoadedGroup(cluster, links);
    try {
      await Promise.all([0, 1, 2].map((node) => cluster.startNode(node)));
      await group.#begin();
      return group;
    } catch (error) {
      await group.stop();
      throw error;
    }
  }

  async #begin(): Promise<void> {
    const endpoints = this.cluster.endpoints.split(',');
    for (let n = 0; n < CLIENTS; n += 1) {
      const parts = { net: createWebSocketNet(), clock: createSystemClock() };
      const order = [...endpoints.slice(n), ...endpoints.slice(0, n)];
      this.#clients.push(new AdminClient({ ...parts, endpoints: order, timeoutMs: PATIENCE_MS }));
    }
    const [first] = this.#clients;
    for (const name of KEYS) await first?.call('resource.create', { name, shards: 1 });
    for (const [n, client] of this.#clients.entries()) this.load.add(`c${n}`, new AdminRegisters(client));
    await this.progress();
  }

  async stop(): Promise<void> {
    for (const node of this.cluster.nodes) node?.child.kill('SIGCONT');
    for (const link of this.#links.values()) link.mend();
    await this.load.stop();
    for (const client of this.#clients) client.close();
    await this.cluster.stop();
    for (const link of this.#links.values()) link.close();
  }

  /** What `from` sends to `to`, and the answers to its calls. What `to` itself sends has a link of its own. */
  link(from: number, to: number): Link {
    const link = this.#links.get(`${from} ${to}`);
    if (link === undefined) throw new Error(`no link from ${from} to ${to}`);
    return link;
  }

  /** The links between a node and the others, in both directions. */
  linksOf(node: number): Link[] {
    return [...this.#links]
      .filter(([ends]) => ends.split(' ').includes(String(node)))
      .map(([, link]) => link);
  }

  async leader(among: readonly number[] = [0, 1, 2]): Promise<number> {
    return await leaderOf(this.cluster, among);
  }

  async follower(): Promise<number> {
    const leader = await this.leader();
    return (leader + 1) % 3;
  }

  async progress(): Promise<void> {
    const from = this.load.acknowledged.length;
    await until('acknowledged writes', async () => this.load.acknowledged.length >= from + PROGRESS);
  }

  /**
   * Runs a fault and waits until writes go on after it. No call of a client may have failed. Prints the longest time
   * without an acknowledged write.
   */
  async endures(fault: () => Promise<void>): Promise<void> {
    const startedAt = performance.now();
    await fault();
    await this.progress();
    const { history, failed, unknown } = this.load;
    expect({ failed, unknown }).toEqual({ failed: 0, unknown: 0 });
    const times = history.flatMap(({ input, returned }) =>
      input.type !== 'read' && returned !== null && returned.at >= startedAt ? [returned.at] : [],
    );
    const gaps = times.sort((x, y) => x - y).map((at, n) => at - (times[n - 1] ?? startedAt));
    console.log(`    longest time without an acknowledged write: ${Math.round(Math.max(...gaps))} ms`);
  }

  /** Stops the load and checks all that the clients saw, and the log of every member. */
  async judge(): Promise<void> {
    await this.load.stop();
    const verdict = checkLinearizable(this.load.history, registerModel);
    expect(verdict.ok ? '' : verdict.report).toBe('');
    await this.cluster.sameHash();
    const nodes = [...this.cluster.nodes.keys()];
    // A member may apply what a quorum has synced before its own writes have ended.
    for (const node of nodes)
      await until(`the writes of n${node + 1}`, async () => (await this.#missedBy(node)).length === 0);
    await Promise.all(nodes.map((node) => this.cluster.killNode(node)));
    for (const node of nodes)
      expect(await this.#missedBy(node), `acknowledged writes that n${node + 1} misses`).toEqual([]);
  }

  async #missedBy(node: number) {
    const log = await memberLog(this.cluster, `n${node + 1}`);
    const values = new Map(log.map((entry) => [entry.index, valueOf(entry)]));
    return this.load.acknowledged.filter(({ revision, value }) => values.get(revision) !== value);
  }
}
