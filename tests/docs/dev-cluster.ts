import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { DEFAULT_POLICY } from '../../placement/model/index.ts';
import type { AdminClient } from '../../src/client/index.ts';
import { Process, until } from '../support/processes/cluster.ts';
import { adminOf, credentialsIn } from '../support/processes/secured-cluster.ts';

/** The pages need not wait for one move after the other. */
const QUICK = { maxConcurrentMoves: 64, maxConcurrentHandovers: 64, settleMs: 0 };

/** The cluster that the pages talk to: `evenkeel dev --secure --brokers 4`, on free ports. */
export class DevCluster {
  readonly #dev = new Process(['dev', '--secure', '--brokers', '4', '--port', '0']);
  #endpoints: string[] = [];
  #secrets = '';
  #firstResources: string[] | undefined;
  client!: AdminClient;
  /** The variables that `dev` tells its user to export. */
  env: Record<string, string> = {};

  async start(): Promise<void> {
    this.#endpoints = (await this.#dev.line(/^endpoints /)).split(/[ ,]/).slice(1);
    await this.#dev.line(/^raft leader /);
    this.#secrets = join(/logs in (.*)/.exec(this.#dev.stdout)?.[1] ?? '', '..', 'secrets');
    this.client = adminOf(this.#secrets, this.#endpoints);
    await this.reset();
    await this.#dev.line(/ cluster health$/);
    const exports = this.#dev.stdout.matchAll(/^ *export (\w+)=(.*)$/gm);
    this.env = Object.fromEntries(Array.from(exports, ([, name = '', value = '']) => [name, value]));
    const header = `authorization: Bearer ${credentialsIn(this.#secrets).token}`;
    writeFileSync(
      join(this.#secrets, '.curlrc'),
      `cacert "${this.env['EVENKEEL_CA']}"\nheader "${header}"\n`,
    );
    this.env['CURL_HOME'] = this.#secrets;
  }

  /** Replaces the usual addresses in a text with those of this cluster, and gives each broker a certificate. */
  localize(text: string): string {
    return text
      .replaceAll('http://127.0.0.1:740', 'https://127.0.0.1:740')
      .replaceAll(
        /evenkeel broker run --id (\w+)/g,
        `$& $(evenkeel security issue broker/$1 --dir ${this.#secrets})`,
      )
      .replaceAll(/127\.0\.0\.1:740([1-3])/g, (usual, n) => this.#endpoints[Number(n) - 1] ?? usual);
  }

  /** Deletes the resources of the last page, ends what it did to brokers and the policy, and waits until the cluster is level and healthy. */
  async reset(): Promise<void> {
    const { client } = this;
    await client.call('placement.policy.set', { ...DEFAULT_POLICY, ...QUICK });
    const resources = (await client.call('resource.list')).items;
    this.#firstResources ??= resources.map(({ name }) => name);
    for (const { kind, name } of resources) {
      if (!this.#firstResources.includes(name)) await client.call('resource.delete', { kind, name });
    }
    for (const { id, drain, maintenance } of (await client.call('broker.list')).items) {
      if (drain) await client.call('broker.undrain', { id });
      if (maintenance !== undefined) await client.call('broker.endMaintenance', { id });
      await client.call('broker.set', { id, unset: ['zone', 'maxShards', 'weight', 'labels'] });
    }
    await until('a level and healthy cluster', async () => {
      const { placement } = await client.call('cluster.status');
      const health = await client.call('cluster.health');
      if (placement.level === true && health.healthy) return true;
      throw new Error(JSON.stringify({ placement, health }));
    });
  }

  async stop(): Promise<void> {
    this.client?.close();
    await this.#dev.kill('SIGINT');
  }
}
