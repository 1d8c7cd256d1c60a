import { ReferenceBroker, type ReferenceBrokerOptions } from '../../src/broker/index.ts';
import { AdminClient } from '../../src/client/index.ts';
import { SILENT_LOGGER } from '../../src/platform/logging/logger.ts';
import type { AssignmentRow } from '../../src/state/index.ts';
import { Machines } from '../mistakes/machines.ts';
import { CLUSTER_ID, Nodes } from '../mistakes/nodes.ts';
import type { SimRandom } from '../world/random.ts';
import type { SimWorld } from '../world/world.ts';

export const BROKERS = ['b1', 'b2', 'b3', 'b4'];
/**
 * The broker with the slow link. While it is out of sync, the others acknowledge several writes during each
 * of its round trips.
 */
const FAR_BROKER = 'b4';
const FAR_MS = 30;
const ENDPOINTS = ['n1:7401'];

/**
 * The load and hardware of a run. The hardware is slow, so that a few thousand records a second saturate it.
 */
export interface Setting {
  readonly shards: number;
  readonly producersPerShard: number;
  readonly recordsPerAppend: number;
  readonly recordBytes: number;
  /** How long a producer rests after each answer. Default: not at all. */
  readonly pauseMs?: number;
  readonly syncMs: number;
  readonly delayMs: number;
  readonly diskBytesPerMs: number;
  readonly linkBytesPerMs: number;
  readonly copyRate: number;
  readonly copyBytesPerSecond: number;
  readonly maxShardBytes: number | undefined;
}

export function drawSetting(random: SimRandom): Setting {
  const [diskBytesPerMs, linkBytesPerMs] = random.pick([
    [1_000, 8_000],
    [8_000, 500],
    [1_000, 1_000],
  ] as const);
  return {
    shards: random.pick([1, 1, 3]),
    producersPerShard: random.pick([2, 8, 24]),
    recordsPerAppend: random.pick([1, 4]),
    recordBytes: random.pick([600, 2_000]),
    syncMs: random.pick([2, 8]),
    delayMs: random.pick([1, 10]),
    diskBytesPerMs,
    linkBytesPerMs,
    copyRate: random.pick([300, Infinity, Infinity]),
    copyBytesPerSecond: random.pick([300_000, 2 ** 26]),
    maxShardBytes: random.pick([null, null, 200_000, 2_000_000]) ?? undefined,
  };
}

/** One node, and reference brokers on disks and links of limited speed. */
export class StreamSite {
  readonly world: SimWorld;
  readonly setting: Setting;
  readonly admin: AdminClient;
  readonly nodes: Nodes;
  /** The brokers that producers cannot reach. */
  readonly closed = new Set<string>();
  /** The brokers that run. */
  readonly brokers = new Map<string, ReferenceBroker>();
  readonly machines: Machines;

  constructor(world: SimWorld, setting: Setting) {
    const { syncMs, delayMs, diskBytesPerMs, linkBytesPerMs } = setting;
    this.world = world;
    this.setting = setting;
    this.machines = new Machines(world);
    const { clock, net } = this.machines.begin('operator');
    this.admin = new AdminClient({ clock, net, endpoints: ENDPOINTS });
    this.nodes = new Nodes(this.machines, ['n1'], this.admin);
    const disk = { syncMinMs: syncMs / 2, syncMaxMs: syncMs, bytesPerMs: diskBytesPerMs };
    for (const id of BROKERS) {
      Object.assign(this.machines.disk(id).faults, disk);
      for (const to of BROKERS) {
        const delayMaxMs = delayMs + (id === FAR_BROKER || to === FAR_BROKER ? FAR_MS : 0);
        Object.assign(this.machines.network.link(id, to), {
          delayMinMs: delayMaxMs / 2,
          delayMaxMs,
          bytesPerMs: linkBytesPerMs,
        });
      }
    }
  }

  get rows(): AssignmentRow[] {
    return this.nodes.node.state.assignments.list();
  }

  leaderOf(shard: string): ReferenceBroker | undefined {
    const leader = this.nodes.node.state.assignments.get(shard)?.leader ?? '';
    return this.closed.has(leader) ? undefined : this.brokers.get(leader);
  }

  /** @param onStopped - called if the broker stops by itself. By default that fails the run. */
  async start(
    id: string,
    onStopped = (error: Error): void => this.world.fail(error),
    own: Partial<Pick<ReferenceBrokerOptions, 'id' | 'advertise' | 'zone' | 'labels' | 'log'>> = {},
  ): Promise<void> {
    const { copyRate, copyBytesPerSecond, maxShardBytes } = this.setting;
    const broker = new ReferenceBroker({
      insecure: true,
      ...{ id, clusterId: CLUSTER_ID, endpoints: ENDPOINTS, listen: `${id}:9001`, dataDir: 'data' },
      ...{ copyRate, copyBytesPerSecond, maxShardBytes, seedRecords: 0, log: SILENT_LOGGER },
      ...this.machines.begin(id),
      ...own,
      onStopped,
    });
    await broker.start();
    this.brokers.set(id, broker);
  }

  kill(id: string): void {
    this.brokers.delete(id);
    this.machines.kill(id);
  }
}
