import { DEFAULT_POLICY } from '../../placement/index.ts';
import { AdminClient, createSystemClock, createWebSocketNet } from '../../src/client/index.ts';
import { Process, until } from '../support/cluster.ts';

/** The pages need not wait for one move after the other. */
const QUICK = { maxConcurrentMoves: 64, maxConcurrentHandovers: 64, settleMs: 0 };

/** The cluster that the pages talk to: `evenkeel dev --brokers 4`, on free ports. */
export class DevCluster {
  readonly #dev = new Process(['dev', '--brokers', '4', '--port', '0']);
  #endpoints: string[] = [];
  client!: AdminClient;
  /** The variables that `dev` tells its user to export. */
  env: Record<string, string> = {};

  async start(): Promise<void> {
    this.#endpoints = (await this.#dev.line(/^endpoints /)).split(/[ ,]/).slice(1);
    await this.#dev.line(/^raft leader /);
    this.client = new AdminClient({
      net: createWebSocketNet(),
      clock: createSystemClock(),
      endpoints: this.#endpoints,
    });
    await this.reset();
    await this.#dev.line(/ cluster health$/);
    const exports = this.#dev.stdout.matchAll(/^ *export (\w+)=(.*)$/gm);
    this.env = Object.fromEntries(Array.from(exports, ([, name = '', value = '']) => [name, value]));
  }

  /** Replaces the usual addresses in a text with those of this cluster. */
  localize(text: string): string {
    return text.replaceAll(/127\.0\.0\.1:740([1-3])/g, (usual, n) => this.#endpoints[Number(n) - 1] ?? usual);
  }

  /** Ends the pauses and drains of the last page, and waits until the cluster is level and healthy. */
  async reset(): Promise<void> {
    const { client } = this;
    await client.call('placement.policy.set', { ...DEFAULT_POLICY, ...QUICK });
    for (const { id, drain } of (await client.call('broker.list')).items) {
      if (drain) await client.call('broker.undrain', { id });
    }
    await until('a level and healthy cluster', async () => {
      const { placement } = await client.call('cluster.status');
      return placement.level === true && (await client.call('cluster.health')).healthy;
    });
  }

  async stop(): Promise<void> {
    this.client?.close();
    await this.#dev.kill('SIGINT');
  }
}
