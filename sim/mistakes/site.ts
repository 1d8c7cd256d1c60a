import { ReferenceBroker, withRecords } from '../../src/broker/index.ts';
import { AdminClient, joinCluster } from '../../src/client/index.ts';
import { EvenkeelError } from '../../src/errors.ts';
import type { ControlNode } from '../../src/node/index.ts';
import { SILENT_LOGGER } from '../../src/platform/logging/logger.ts';
import type { SimDiskCopy } from '../world/disk.ts';
import type { SimWorld } from '../world/world.ts';
import { Machines } from './machines.ts';
import { CLUSTER_ID, Nodes } from './nodes.ts';

export const BROKERS = ['b1', 'b2', 'b3'];
/**
 * How long a broker keeps a dropped copy, in ms. It is so short that such a copy is really gone at the end of
 * a run.
 */
const KEEP_DROPPED_MS = 2_000;
const CALL_MS = 5_000;
/**
 * The errors with which a broker may exit. Nodes that went back in time may know another incarnation of it.
 */
const EXITS = ['wrong_cluster', 'stale_incarnation'];

/** A copy of a shard on a broker's disk. */
export interface StoredCopy {
  /** The id of the shard. */
  readonly shard: string;
  readonly isKept: boolean;
  readonly end: number;
  readonly records: readonly { readonly epoch: number; readonly text: string }[];
}

/** Whole nodes, reference brokers and a worker, with what an operator can do to their machines. */
export class Site {
  readonly world: SimWorld;
  readonly machines: Machines;
  readonly nodes: Nodes;
  readonly admin: AdminClient;
  /** The brokers that run. */
  readonly brokers = new Map<string, ReferenceBroker>();
  /** The brokers that reach neither a node nor another broker. Clients still reach them. */
  readonly cutOff = new Set<string>();
  /** Gets each shard that a worker takes over. */
  onWorkerShard: (worker: string, shard: number, epoch: number) => void = () => {};
  readonly #endpoints: readonly string[];

  constructor(world: SimWorld, nodes: readonly string[]) {
    this.world = world;
    this.machines = new Machines(world);
    this.#endpoints = nodes.map((id) => `${id}:7401`);
    const { net, clock } = this.machines.begin('operator');
    this.admin = new AdminClient({ endpoints: this.#endpoints, net, clock, timeoutMs: CALL_MS });
    this.nodes = new Nodes(this.machines, nodes, this.admin);
  }

  get node(): ControlNode {
    return this.nodes.node;
  }

  /** Starts a broker unless it runs. One that the cluster refuses exits, as `broker run` does. */
  async startBroker(id: string): Promise<void> {
    if (this.brokers.has(id)) return;
    const broker = new ReferenceBroker({
      insecure: true,
      ...{ id, clusterId: CLUSTER_ID, endpoints: this.#endpoints, listen: `${id}:9001`, dataDir: 'data' },
      ...{ copyRate: 1_000, seedRecords: 0, keepDroppedMs: KEEP_DROPPED_MS, log: SILENT_LOGGER },
      ...this.machines.begin(id),
      onStopped: (error) => {
        if (error instanceof EvenkeelError && EXITS.includes(error.code)) this.killBroker(id);
        else this.world.fail(error);
      },
    });
    this.brokers.set(id, broker);
    await broker.start();
  }

  killBroker(id: string): void {
    this.brokers.delete(id);
    this.machines.kill(id);
  }

  setCutOff(id: string, isCut: boolean): void {
    if (isCut) this.cutOff.add(id);
    else this.cutOff.delete(id);
    for (const other of [...this.nodes.ids, ...BROKERS]) {
      this.machines.network.setCut(id, other, isCut);
      this.machines.network.setCut(other, id, isCut);
    }
  }

  /** Replaces the worker by one with a new id, as a deployment does. */
  replaceWorker(): void {
    const { net, clock, random } = this.machines.begin('worker');
    const id = `w${this.machines.lives}`;
    joinCluster({
      ...{ id, resources: { jobs: { shards: 2 } }, endpoints: this.#endpoints, net, clock, random },
      onActivate: ({ shard, epoch }) => this.onWorkerShard(id, shard, epoch),
      onError: () => {},
      // A worker that cannot join in time is replaced later.
    }).catch(() => {});
  }

  /** Returns the copies that are in use or kept in a snapshot of a broker's volume. */
  copiesIn(snapshot: SimDiskCopy): Promise<StoredCopy[]> {
    const { disk, random, directory: path } = this.machines.directoryIn(snapshot);
    return withRecords({ disk, path, random }, async (store) => {
      const copies: StoredCopy[] = [];
      const add = (
        copy: Omit<StoredCopy, 'records'>,
        records: Awaited<ReturnType<typeof store.readDropped>>,
      ): void =>
        void copies.push({
          ...copy,
          records: records.map(({ epoch, payload }) => ({ epoch, text: Buffer.from(payload).toString() })),
        });
      for (const { shard, log, start, end } of store.found)
        add({ shard, isKept: false, end }, end > start ? await log.read(start, end - start) : []);
      for (const log of store.dropped)
        if (log.kept)
          add(
            { shard: log.shard, isKept: true, end: log.end },
            await store.readDropped(log, log.start ?? 0, log.end),
          );
      return copies;
    });
  }
}
