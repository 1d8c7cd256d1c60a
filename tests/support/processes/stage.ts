import { afterEach } from 'vitest';
import { Cluster, type ClusterOptions, rpc, until } from './cluster.ts';
import { HandBroker, type HandBrokerOptions } from '../fakes/hand-broker.ts';
import { Watcher } from '../clients/watcher.ts';

/** A broker is silent only if a test says so, however slow the machine. */
const PATIENT_FLAGS = ['--expiry-ms', '60000', '--lease-ms', '50000'];

/**
 * A quorum with an imported cluster file, brokers that the test plays, and a watcher. Cleared after each
 * test.
 */
export class Stage {
  cluster!: Cluster;
  watcher!: Watcher;
  readonly brokers = new Map<string, HandBroker>();

  constructor() {
    afterEach(async () => {
      this.watcher?.close();
      for (const broker of this.brokers.values()) broker.stop();
      this.brokers.clear();
      await this.cluster?.stop();
    });
  }

  async set(
    file: Record<string, unknown>,
    options: ClusterOptions & {
      readonly before?: (broker: HandBroker) => void;
      /** The `maxShards` that each broker registers. */
      readonly caps?: Readonly<Record<string, number>>;
      /** Brokers of the file that never register. */
      readonly absent?: readonly string[];
    } = {},
  ): Promise<void> {
    this.cluster = await Cluster.start({ flags: PATIENT_FLAGS, ...options });
    // Paused until the brokers have registered, because a fence whose leader never registered is reverted.
    const policy = file['policy'] as { readonly paused?: boolean } | undefined;
    await this.cluster.import({
      ...file,
      policy: { settleMs: 0, dampAfterDowns: 1, ...policy, paused: true },
    });
    this.watcher = new Watcher(this.endpoints);
    const { before, caps = {}, absent = [] } = options;
    for (const { id, zone } of file['brokers'] as { id: string; zone?: string }[]) {
      if (absent.includes(id)) continue;
      const maxShards = caps[id];
      const registered = {
        ...(zone === undefined ? {} : { zone }),
        ...(maxShards === undefined ? {} : { maxShards }),
      };
      await this.join({ id, ...registered }, before);
    }
    await until('the first rows of the watcher', async () => this.watcher.revision > 0);
    if (policy?.paused !== true) await rpc(this.cluster.address(0), 'placement.resume');
  }

  get endpoints(): string[] {
    return this.cluster.nodes.map((_, node) => this.cluster.address(node));
  }

  broker(id: string): HandBroker {
    const broker = this.brokers.get(id);
    if (!broker) throw new Error(`no broker ${id}`);
    return broker;
  }

  async join(
    options: Pick<HandBrokerOptions, 'id'> & Partial<HandBrokerOptions>,
    before: (broker: HandBroker) => void = () => undefined,
  ): Promise<HandBroker> {
    const broker = new HandBroker({
      clusterId: this.cluster.clusterId,
      endpoints: this.endpoints,
      isUp: (id) => this.brokers.has(id),
      ...options,
    });
    before(broker);
    this.brokers.set(options.id, await broker.start());
    return broker;
  }

  /** Kills the broker: it is silent from now on, and no other broker can copy from it. */
  kill(id: string): void {
    this.broker(id).stop();
    this.brokers.delete(id);
  }

  /** Waits until nothing is left to do and the watcher has seen it. */
  async level(): Promise<void> {
    await until('a level cluster', async () => {
      const { placement } = await this.cluster.status();
      if (placement.level && placement.movesInFlight === 0 && placement.leaderMovesLeft === 0) return true;
      const moving = [...this.watcher.rows.values()].filter(({ move }) => move !== null);
      throw new Error(JSON.stringify({ placement, moving }));
    });
    // The leader has called it level. The node that passed this on may not have applied the last move yet.
    await this.seen((await this.cluster.status('linearizable')).revision);
  }

  async seen(revision: number): Promise<void> {
    await until(`the watcher at ${revision}`, async () => this.watcher.revision >= revision);
  }

  /** Lets the brokers continue with everything they hold back. */
  release(): void {
    for (const broker of this.brokers.values()) {
      Object.assign(broker.hold, { copy: false, drain: false, confirm: false });
      broker.act();
    }
  }
}
