import { DEFAULT_LIMITS } from '../../../raft/index.ts';
import { createSystemClock } from '../../../src/platform/clock.ts';
import { DEFAULT_BROKER_TIMINGS } from '../../../src/control/index.ts';
import { createLevelDisk } from '../../../src/platform/disk/leveldb-disk.ts';
import { SILENT_LOGGER, type Logger } from '../../../src/platform/logging/logger.ts';
import { createWebSocketNet } from '../../../src/platform/net/websocket-net.ts';
import { createSystemRandom } from '../../../src/platform/random.ts';
import { startNode, type RunningNode } from '../../../src/server.ts';
import { freePorts } from '../processes/cluster.ts';
import { temporaryDirectory } from '../data-directories.ts';

/** More than a run needs, but far less than a single false length would allocate. */
const MAX_GROWTH_BYTES = 250 * 1024 * 1024;

/** A whole node in this process, as `evenkeel serve` runs it. Records its internal errors. */
export class FuzzNode {
  readonly address: string;
  /** Internal errors of the node. No input may cause one. */
  readonly faults: string[];
  readonly #node: RunningNode;
  readonly #remove: () => Promise<void>;
  readonly #before = process.memoryUsage();

  private constructor(node: RunningNode, faults: string[], remove: () => Promise<void>) {
    this.#node = node;
    this.address = node.address;
    this.faults = faults;
    this.#remove = remove;
  }

  static async start(): Promise<FuzzNode> {
    const { path, remove } = await temporaryDirectory();
    const [port, peerPort] = await freePorts(2);
    const faults: string[] = [];
    const note = (fields: object, message: string): void =>
      void faults.push(`${message} ${JSON.stringify(fields)}`);
    const logger: Logger = { ...SILENT_LOGGER, error: note, fatal: note, child: () => logger };
    const peer = `127.0.0.1:${peerPort}`;
    const node = await startNode({
      config: {
        nodeId: 'n1',
        clusterId: 'test',
        members: new Map([['n1', peer]]),
        listen: `127.0.0.1:${port}`,
        peerListen: peer,
        dataDir: path,
        diskReserveBytes: 0,
        initialClusterState: 'new',
        logLevel: 'silent',
        raft: DEFAULT_LIMITS,
        broker: DEFAULT_BROKER_TIMINGS,
      },
      clock: createSystemClock(),
      net: createWebSocketNet(),
      disk: createLevelDisk(),
      random: createSystemRandom(),
      logger,
      onFatal: (error) => void faults.push(`fatal: ${error.message}`),
    });
    return new FuzzNode(node, faults, remove);
  }

  /** Everything that is wrong with this process after the run. */
  damage(): string[] {
    const { rss, heapUsed } = process.memoryUsage();
    const found = [...this.faults];
    for (const [name, grown] of [
      ['resident memory', rss - this.#before.rss],
      ['the heap', heapUsed - this.#before.heapUsed],
    ] as const) {
      if (grown > MAX_GROWTH_BYTES) found.push(`${name} grew by ${grown} bytes`);
    }
    if ('polluted' in {}) found.push('a prototype was polluted');
    return found;
  }

  async stop(): Promise<void> {
    await this.#node.stop();
    await this.#remove();
  }
}
