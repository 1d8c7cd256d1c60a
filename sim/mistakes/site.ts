import { decodeBackup, recoverDirectory, restoreDirectory, type Place } from '../../src/backup/index.ts';
import { ReferenceBroker } from '../../src/broker/index.ts';
import { AdminClient, joinCluster } from '../../src/client/index.ts';
import { DEFAULT_BROKER_TIMINGS } from '../../src/control/index.ts';
import { EvenkeelError } from '../../src/errors.ts';
import type { ControlNode } from '../../src/node/index.ts';
import { SILENT_LOGGER } from '../../src/platform/logging/logger.ts';
import { startNode } from '../../src/server.ts';
import { SimDisk } from '../world/disk.ts';
import { SimNetwork } from '../world/net.ts';
import { SimProcess, type SimWorld } from '../world/world.ts';

export const BROKERS = ['b1', 'b2', 'b3'];
const NODE = 'n1';
const CLUSTER_ID = 'simulated';
const PEER_ADDRESS = `${NODE}:7501`;
const ENDPOINTS = [`${NODE}:7401`];
/** So short that a copy which is only dropped is really gone at the end of a run. */
const KEEP_DROPPED_MS = 2_000;
const CALL_MS = 5_000;

/** One whole node, reference brokers and a worker, with what an operator can do to their machines. */
export class Site {
  readonly world: SimWorld;
  readonly admin: AdminClient;
  /** The brokers that run. */
  readonly brokers = new Map<string, ReferenceBroker>();
  readonly #network: SimNetwork;
  readonly #disks = new Map<string, SimDisk>();
  readonly #processes = new Map<string, SimProcess>();
  #node: ControlNode | null = null;
  #lives = 0;

  constructor(world: SimWorld) {
    this.world = world;
    this.#network = new SimNetwork(world, { lossyPaths: [] });
    const process = this.#begin('operator');
    const net = this.#network.netOf(process);
    this.admin = new AdminClient({ endpoints: ENDPOINTS, net, clock: process.clock, timeoutMs: CALL_MS });
  }

  get node(): ControlNode {
    if (this.#node === null) throw new Error('the node does not run');
    return this.#node;
  }

  /** Starts the node. On an empty disk it forms a new cluster. */
  async startNode(): Promise<void> {
    const process = this.#begin(NODE);
    const config = {
      ...{
        nodeId: NODE,
        clusterId: CLUSTER_ID,
        listen: `${NODE}:7401`,
        peerListen: PEER_ADDRESS,
        dataDir: 'data',
      },
      members: new Map([[NODE, PEER_ADDRESS]]),
      ...({ initialClusterState: 'new', logLevel: 'silent', diskReserveBytes: 2 ** 29 } as const),
      broker: DEFAULT_BROKER_TIMINGS,
      raft: { electionTimeoutMs: 1_000, heartbeatMs: 100 },
    };
    const onFatal = (error: Error): void => this.world.fail(error);
    const { node } = await startNode({ config, ...this.#machineOf(process), logger: SILENT_LOGGER, onFatal });
    this.#node = node;
    while (!node.leadership().established) await this.world.pause(100);
    await this.world.pause(500);
  }

  /** The node loses its disk, and starts as usual. */
  async formEmpty(): Promise<void> {
    this.#kill(NODE).wipe();
    await this.startNode();
  }

  async restore(file: Buffer): Promise<void> {
    this.#kill(NODE).wipe();
    const founder = { nodeId: NODE, address: PEER_ADDRESS };
    await restoreDirectory(decodeBackup(file, 'the backup'), founder, this.directoryOf(NODE));
    await this.startNode();
  }

  async recover(): Promise<void> {
    this.#kill(NODE);
    await recoverDirectory(PEER_ADDRESS, this.directoryOf(NODE));
    await this.startNode();
  }

  async backup(): Promise<Buffer> {
    const { backupId } = await this.node.askMember(NODE, 'backup.begin', {}, CALL_MS);
    const chunks: Buffer[] = [];
    for (let done = false; !done;) {
      const answer = await this.node.askMember(
        NODE,
        'backup.read',
        { backupId, chunk: chunks.length },
        CALL_MS,
      );
      chunks.push(Buffer.from(answer.data, 'base64'));
      done = answer.done;
    }
    return Buffer.concat(chunks);
  }

  /** Starts a broker unless it runs. One that the cluster refuses exits, as `broker run` does. */
  async startBroker(id: string): Promise<void> {
    if (this.brokers.has(id)) return;
    const process = this.#begin(id);
    const broker = new ReferenceBroker({
      ...{ id, clusterId: CLUSTER_ID, endpoints: ENDPOINTS, listen: `${id}:9001`, dataDir: 'data' },
      ...{ copyRate: 1_000, seedRecords: 0, keepDroppedMs: KEEP_DROPPED_MS, log: SILENT_LOGGER },
      ...this.#machineOf(process),
      onStopped: (error) => {
        if (error instanceof EvenkeelError && error.code === 'wrong_cluster') this.killBroker(id);
        else this.world.fail(error);
      },
    });
    this.brokers.set(id, broker);
    await broker.start();
  }

  killBroker(id: string): void {
    this.brokers.delete(id);
    this.#kill(id);
  }

  /** Replaces the worker by one with a new id, as a deployment does. */
  replaceWorker(): void {
    this.#kill('worker');
    const { net, clock, random } = this.#machineOf(this.#begin('worker'));
    const worker = { id: `w${this.#lives}`, resources: { jobs: { shards: 2 } }, onError: () => {} };
    // A worker that cannot join in time is replaced later.
    joinCluster({ ...worker, endpoints: ENDPOINTS, net, clock, random }).catch(() => {});
  }

  /** Returns the data directory of a stopped process, for a command that works on it. */
  directoryOf(host: string): Place {
    const process = this.#begin(host);
    const { disk, random, clock } = this.#machineOf(process);
    return { disk, random, directory: 'data', wallMs: clock.wallNow() };
  }

  #begin(host: string): SimProcess {
    this.#kill(host);
    const process = new SimProcess(this.world, host, { life: ++this.#lives, driftPart: 0, wallOffsetMs: 0 });
    this.#processes.set(host, process);
    return process;
  }

  #kill(host: string): SimDisk {
    this.#processes.get(host)?.kill();
    const disk = this.#disk(host);
    disk.settle(false);
    return disk;
  }

  #disk(host: string): SimDisk {
    const disk = this.#disks.get(host) ?? new SimDisk(this.world, host);
    this.#disks.set(host, disk);
    return disk;
  }

  #machineOf(
    process: SimProcess,
  ): Pick<Parameters<typeof startNode>[0], 'clock' | 'random' | 'net' | 'disk'> {
    const { clock, random, host } = process;
    return { clock, random, net: this.#network.netOf(process), disk: this.#disk(host).diskOf(process) };
  }
}
