import { BrokerClient } from '../../../src/client/index.ts';
import type { AssignmentRow } from '../../../src/state/index.ts';
import { CliWorld } from './cli-world.ts';

const SHARD = 'stream:s/0';
const BROKERS = ['b1', 'b2', 'b3'];

/**
 * A node, and three brokers without the kit that only report offsets. b1 leads `s/0`, which has 100,000 records, and b2
 * has the other copy. Placement is paused, and `moveTimeoutMs` is a minute.
 */
export class ReportingWorld extends CliWorld {
  /** Records a second, while a copy is out of sync. */
  rates = { copied: 0, appended: 0 };
  #leaderOffset = 100_000;
  #offset = 0;
  #reportedAtMs = 0;

  static async open(inSync = ['b1', 'b2']): Promise<ReportingWorld> {
    const world = new ReportingWorld();
    await world.#startNode();
    const cluster = JSON.stringify({
      version: 1,
      brokers: BROKERS.map((id) => ({ id })),
      resources: [{ kind: 'stream', name: 's', shards: 1, replicationFactor: 2 }],
      assignments: [{ shard: SHARD, leader: 'b1', replicas: ['b1', 'b2'], inSync }],
      policy: { settleMs: 0, paused: true, moveTimeoutMs: 60_000 },
    });
    const { code, note } = await world.cli('import -f s.json', { files: { 's.json': cluster } });
    if (code !== 0) throw new Error(note);
    for (const id of BROKERS) world.startBroker(id);
    await world.advance(5_000);
    return world;
  }

  get row(): AssignmentRow {
    return this.lives.at(-1)!.running.node.state.assignments.get(SHARD)!;
  }

  async restartNode(): Promise<void> {
    this.killHost('n1');
    await this.#startNode();
  }

  override startBroker(id: string): void {
    const process = this.process(id);
    const client: BrokerClient = new BrokerClient({
      endpoints: ['n1:7401'],
      net: this.network.netOf(process),
      clock: process.clock,
      random: process.random,
      registration: { id, addresses: { data: `${id}:1` }, storeId: `store-${id}` },
      // The next heartbeat repeats what has failed.
      handlers: { onHeartbeat: () => void this.#lead(id, client).catch(() => {}) },
    });
    client.start();
  }

  async #startNode(): Promise<void> {
    const life = this.begin('n1', {}, ['n1']);
    await this.until('a leader', () => this.leader([life]) !== undefined);
  }

  async #lead(id: string, client: BrokerClient): Promise<void> {
    const row = client.view.assignments.get(SHARD);
    if (row?.leader !== id) return;
    const { shard, generation, replicas, inSync } = row;
    const seconds = (this.world.nowMs - this.#reportedAtMs) / 1_000;
    this.#reportedAtMs = this.world.nowMs;
    if (row.state === 'assigning') await client.confirm([{ shard, generation }]);
    const behind = replicas.find((copy) => !inSync.includes(copy));
    if (behind === undefined) return;
    const leaderOffset = (this.#leaderOffset += Math.round(seconds * this.rates.appended));
    this.#offset = Math.min(leaderOffset, this.#offset + Math.round(seconds * this.rates.copied));
    const change = this.#offset === leaderOffset && { inSync: replicas };
    await client.report([
      { shard, generation, leaderOffset, followers: { [behind]: this.#offset }, ...change },
    ]);
  }
}
