import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { readServeConfig } from '../config.ts';
import type { Clock } from '../platform/clock.ts';
import { createLevelDisk } from '../platform/disk/leveldb-disk.ts';
import { SILENT_LOGGER } from '../platform/logging/logger.ts';
import type { Net } from '../platform/net/net.ts';
import { createSystemRandom } from '../platform/random.ts';
import { startNode } from '../server.ts';

export interface TestNode {
  readonly address: string;
  /** Stops the node, and deletes its data. */
  stop(): Promise<void>;
}

interface TestNodeOptions {
  readonly clock: Clock;
  readonly net: Net;
  readonly leaseMs: number;
  readonly onFatal: (error: Error) => void;
}

/** Starts a cluster of one node on free ports of loopback, with its data in a temporary directory. */
export async function startTestNode({ leaseMs, ...options }: TestNodeOptions): Promise<TestNode> {
  const dataDir = await mkdtemp(join(tmpdir(), 'evenkeel-test-'));
  const remove = (): Promise<void> => rm(dataDir, { recursive: true, force: true, maxRetries: 3 });
  const partOfLease = (part: number): string => String(Math.round(leaseMs * part));
  const flags = {
    nodeId: 'n1',
    clusterId: 'test',
    // Any address will do, since nobody dials the only member.
    members: 'n1=127.0.0.1:7501',
    listen: '127.0.0.1:0',
    peerListen: '127.0.0.1:0',
    dataDir,
    diskReserve: '0',
    initialClusterState: 'new',
    heartbeatMs: partOfLease(0.1),
    leaseMs: partOfLease(1),
    expiryMs: partOfLease(1.1),
    marginMs: partOfLease(0.1),
  };
  try {
    const node = await startNode({
      ...options,
      config: readServeConfig(flags, {}),
      disk: createLevelDisk(),
      random: createSystemRandom(),
      logger: SILENT_LOGGER,
      longLeases: false,
    });
    const stop = async (): Promise<void> => {
      await node.stop();
      await remove();
    };
    return { address: node.address, stop };
  } catch (error) {
    await remove();
    throw error;
  }
}
