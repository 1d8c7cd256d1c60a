import { expect, onTestFinished, test } from 'vitest';
import * as client from '../../../src/client/index.ts';
import { BROKERS, Rig } from '../../chaos/rig.ts';
import { MAIN, until } from '../../support/processes/cluster.ts';
import { earlier, expectNoMoveUndone, expectShutOut, FLOOR, NEWEST, PREVIOUS, Upgrade } from './upgrade.ts';

const JOBS = 6;
const KEYS = Array.from({ length: 40 }, (_, n) => `key ${n}`);

/** Workers and a router of either release, in this process. It fails the upgrade if a shard ever has two owners. */
class Service {
  readonly #upgrade: Upgrade;
  readonly #workers = new Map<string, client.Worker>();
  readonly #routers: client.Router[] = [];
  readonly #watch = setInterval(() => this.#checkOwners(), 20);

  constructor(upgrade: Upgrade) {
    this.#upgrade = upgrade;
  }

  get #endpoints(): string[] {
    return this.#upgrade.rig.cluster.endpoints.split(',');
  }

  /** Starts a worker with this SDK, in place of the one that has its id. */
  async startWorker(sdk: typeof client, id: string): Promise<void> {
    await this.#workers.get(id)?.close();
    const options = { id, address: id, resources: { jobs: { shards: JOBS } }, onError: () => {} };
    this.#workers.set(id, await sdk.joinCluster({ ...options, endpoints: this.#endpoints }));
  }

  async startRouter(sdk: typeof client): Promise<void> {
    this.#routers.push(await sdk.connectRouter({ endpoints: this.#endpoints, onError: () => {} }));
  }

  /** Waits until the workers have equal shares, and each router sends every key to its owner. */
  async balanced(): Promise<void> {
    const isShared = () =>
      [...this.#workers.values()].every((worker) => worker.shards().length === JOBS / this.#workers.size);
    const reachesOwner = (router: client.Router, key: string) =>
      Boolean(this.#workers.get(router.route('jobs', key)?.address ?? '')?.owns('jobs', key));
    const isRouted = () => this.#routers.every((router) => KEYS.every((key) => reachesOwner(router, key)));
    await until('a balanced service', async () => isShared() && isRouted());
  }

  async stop(): Promise<void> {
    clearInterval(this.#watch);
    for (const router of this.#routers) router.close();
    await Promise.all([...this.#workers.values()].map((worker) => worker.close({ timeoutMs: 0 })));
  }

  #checkOwners(): void {
    for (const key of KEYS) {
      const owners = [...this.#workers.values()].filter((worker) => worker.owns('jobs', key) !== null);
      if (owners.length > 1) this.#upgrade.failures.push(`${key} has ${owners.length} owners`);
    }
  }
}

/** Defines the test of a rolling upgrade from the previous release. */
export function testRollingUpgrade(): void {
  const release = earlier(PREVIOUS);
  test.skipIf(release.isMissing)(
    `a rolling upgrade from ${release.title} can be undone, and its brokers, workers and routers go on after it`,
    async ({ annotate }) => {
      const old = release.main();
      const oldSdk = await release.import<typeof client>('src/client/index.js');
      const upgrade = new Upgrade(await Rig.start({}, old));
      const service = new Service(upgrade);
      onTestFinished(async () => {
        await service.stop();
        await upgrade.stop();
      });
      const { admin, load } = upgrade;
      await service.startWorker(oldSdk, 'w1');
      await service.startWorker(client, 'w2');
      await service.startRouter(oldSdk);
      await service.startRouter(client);
      await service.balanced();

      await upgrade.restartNodes(MAIN, [1]);
      expect(await upgrade.cli('cluster version hold')).toContain(`cluster version ${FLOOR}, on hold`);
      expect(await upgrade.cli('cluster version raise')).toContain(
        `n1 runs ${PREVIOUS}, which speaks version ${FLOOR - 1} to ${FLOOR}`,
      );
      await expectNoMoveUndone(upgrade);
      await upgrade.restartNodes(MAIN, [0, 2]);
      await upgrade.restartBrokers(MAIN, ['b1']);
      await service.balanced();
      expect(await admin.call('cluster.version')).toMatchObject({
        version: FLOOR,
        held: true,
        possible: NEWEST,
      });

      // The old release must read a snapshot of the new one, the entries of the other members, and a broker's directory.
      await admin.call('raft.snapshot', { member: 'n1' });
      await upgrade.restartBrokers(old, ['b1']);
      await upgrade.restartNodes(old, [0]);
      await upgrade.lead('n1');
      await load.progress(1);
      await upgrade.restartNodes(MAIN, [0]);

      await upgrade.cli('cluster version release --yes');
      await until('the rise', async () => (await admin.call('cluster.version')).version === NEWEST);
      // Brokers and workers of the old release register, and hand shards over among themselves and to new ones.
      await upgrade.restartBrokers(old, BROKERS.slice(0, 1));
      await upgrade.restartBrokers(MAIN, BROKERS.slice(1, 3));
      await service.startWorker(oldSdk, 'w3');
      await service.startWorker(client, 'w1');
      await service.balanced();
      await annotate(await upgrade.verify());
      await expectShutOut(upgrade, old);
    },
    600_000,
  );
}
