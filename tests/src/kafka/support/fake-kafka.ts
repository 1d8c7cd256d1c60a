// A Kafka cluster in memory, with the rules of its controller. `fake-tools.ts` puts the tools in front, and `fake-brokers.ts` the protocol.
import type { TestPartition } from './clusters.ts';

export const LEADER_RATE = 'leader.replication.throttled.rate';
export const FOLLOWER_RATE = 'follower.replication.throttled.rate';
export const LOG_DIR_RATE = 'replica.alter.log.dirs.io.max.bytes.per.second';
export const LEADER_LIST = 'leader.replication.throttled.replicas';
export const FOLLOWER_LIST = 'follower.replication.throttled.replicas';

export const PARTITION_BYTES = 1_000_000;

export interface FakePartition {
  readonly name: string;
  readonly topic: string;
  readonly partition: number;
  replicas: number[];
  isr: number[];
  leader: number | null;
  adding: number[];
  removing: number[];
  bytes: number;
  /** What producers write in a second. Only `replicate` lets them. */
  written: number;
  /** By broker: the bytes that its replica lacks. */
  readonly behind: Map<number, number>;
}

interface FakeTopic {
  id: string;
  readonly configs: Map<string, string>;
  readonly partitions: FakePartition[];
}

interface FakeBroker {
  isLive: boolean;
  hasFailedDisk: boolean;
  /** By partition: the size of a directory that is not a replica. */
  readonly strays: Map<string, number>;
  readonly configs: Map<string, string>;
}

export const lacking = (a: readonly number[], b: readonly number[]) => a.filter((id) => !b.includes(id));
export const isMoving = ({ adding, removing }: FakePartition) => adding.length + removing.length > 0;

export class FakeKafka {
  /** 3 stands for 3.8 and earlier with ZooKeeper's controller, and 4 has KRaft's. */
  readonly major: 3 | 4;
  readonly brokers = new Map<number, FakeBroker>();
  readonly topics = new Map<string, FakeTopic>();
  /** The settings of brokers that have none of their own. */
  readonly defaults = new Map<string, string>();
  /** The topics that the user of the tools may not describe. */
  readonly hidden = new Set<string>();
  /** Whether a cordoned broker may keep a replica in a reassignment, as it may up to Kafka 4.3.1 (KAFKA-20832). */
  letsCordonedKeep = false;
  /** The brokers that are cordoned in their properties, which `kafka-configs` shows only with `--all`. */
  readonly cordonedAtStart = new Set<number>();
  /** Returns the free space that a broker reports. Kafka's tools do not print it. */
  freeOn = (_broker: number): number | undefined => undefined;
  /** What a replica fetches in one tick. */
  bytesPerTick = PARTITION_BYTES / 4;
  /** The partitions that have lost records, by an unclean election. */
  readonly truncated: string[] = [];
  /** The partitions of which a new replica has fetched without a throttle. */
  readonly unthrottled = new Set<string>();

  constructor(ids: Iterable<number>, partitions: readonly TestPartition[], major: 3 | 4 = 4) {
    this.major = major;
    for (const id of ids)
      this.brokers.set(id, { isLive: true, hasFailedDisk: false, strays: new Map(), configs: new Map() });
    for (const { topic, partition, replicas, isr, leader } of partitions) {
      if (!this.topics.has(topic))
        this.topics.set(topic, {
          id: `id-of-${String(this.topics.size).padStart(2, '0')}`,
          configs: new Map(),
          partitions: [],
        });
      const state = {
        replicas: [...replicas],
        isr: [...isr],
        leader,
        adding: [],
        removing: [],
        bytes: PARTITION_BYTES,
        written: 0,
        behind: new Map(),
      };
      this.topics.get(topic)!.partitions.push({ name: `${topic}-${partition}`, topic, partition, ...state });
    }
  }

  get partitions(): FakePartition[] {
    return [...this.topics.values()].flatMap((topic) => topic.partitions);
  }

  get live(): number[] {
    return [...this.brokers].flatMap(([id, { isLive }]) => (isLive ? [id] : []));
  }

  /** Every setting of a broker or topic, as `brokers 1 key=value`. */
  get settings(): string[] {
    const of = (type: string, entities: Iterable<[string | number, { configs: Map<string, string> }]>) =>
      [...entities].flatMap(([name, { configs }]) =>
        [...configs].map(([key, value]) => `${type} ${name} ${key}=${value}`),
      );
    return [...of('brokers', this.brokers), ...of('topics', this.topics)].sort();
  }

  partition(name: string): FakePartition {
    return this.partitions.find((each) => each.name === name)!;
  }

  /** Returns the cordoned broker for which the controller refuses this target. */
  refusedBroker(partition: FakePartition, target: readonly number[]): number | undefined {
    const isCordoned = (id: number) =>
      this.cordonedAtStart.has(id) || this.brokers.get(id)!.configs.has('cordoned.log.dirs');
    return (this.letsCordonedKeep ? lacking(target, partition.replicas) : target).find(isCordoned);
  }

  /** The list becomes the target, followed by the replicas that leave. */
  reassign(partition: FakePartition, target: readonly number[]): void {
    const origin = lacking(partition.replicas, partition.adding);
    const removing = lacking(origin, target);
    partition.removing = this.major === 4 ? removing.sort((a, b) => a - b) : removing;
    partition.adding = lacking(target, origin);
    for (const id of lacking(target, partition.replicas)) partition.behind.set(id, partition.bytes);
    partition.replicas = [...target, ...partition.removing];
    partition.isr = partition.isr.filter((id) => partition.replicas.includes(id));
    this.#complete(partition);
  }

  /** It does not bring back the old order. This cluster allows unclean elections, so it never refuses. */
  cancel(partition: FakePartition): void {
    partition.replicas = lacking(partition.replicas, partition.adding);
    partition.isr = lacking(partition.isr, partition.adding);
    if (partition.isr.length === 0) {
      this.truncated.push(partition.name);
      partition.isr = [partition.replicas[0]!];
    }
    partition.adding = [];
    partition.removing = [];
    this.#elect(partition);
  }

  /** The last replica in sync stays in the Isr. */
  stop(id: number): void {
    this.brokers.get(id)!.isLive = false;
    for (const partition of this.partitions) {
      if (partition.isr.length > 1) partition.isr = lacking(partition.isr, [id]);
      this.#elect(partition);
    }
  }

  start(id: number): void {
    this.brokers.get(id)!.isLive = true;
    for (const partition of this.partitions) this.#elect(partition);
  }

  /** Lets the replicas that are behind gain on their leaders. */
  tick(gainOf = (_partition: FakePartition, _id: number) => this.bytesPerTick): void {
    for (const partition of this.partitions) {
      if (partition.leader === null) continue;
      for (const id of lacking(partition.replicas, partition.isr)) {
        const { isLive, hasFailedDisk } = this.brokers.get(id)!;
        if (!isLive || hasFailedDisk) continue;
        if (partition.adding.includes(id) && !this.isThrottled(partition, id))
          this.unthrottled.add(partition.name);
        const left = Math.max(0, (partition.behind.get(id) ?? 0) - gainOf(partition, id));
        partition.behind.set(id, left);
        if (left === 0) partition.isr.push(id);
      }
      this.#complete(partition);
    }
  }

  isThrottled(partition: FakePartition, id: number): boolean {
    return this.isListed(FOLLOWER_LIST, partition, id) && this.rateOn(id, FOLLOWER_RATE) < Infinity;
  }

  /** A broker reads only its own entries (TopicConfigHandler.parseThrottledPartitions). */
  isListed(list: string, { topic, partition }: FakePartition, id: number): boolean {
    const entries = this.topics.get(topic)!.configs.get(list)?.split(',') ?? [];
    return entries.includes('*') || entries.includes(`${partition}:${id}`);
  }

  /** Up to 3.8, BrokerConfigHandler applies only a broker's own rate, and ignores the default (KAFKA-10190). */
  rateOn(id: number, key: string): number {
    const usual = this.major === 4 ? this.defaults.get(key) : undefined;
    return Number(this.brokers.get(id)!.configs.get(key) ?? usual ?? Infinity);
  }

  /** ZooKeeper's controller waits for the whole target. KRaft waits for the new replicas, and keeps one in sync. */
  #complete(partition: FakePartition): void {
    if (!isMoving(partition)) return;
    const target = lacking(partition.replicas, partition.removing);
    const isr = lacking(partition.isr, partition.removing);
    if (isr.length === 0 || lacking(this.major === 3 ? target : partition.adding, isr).length > 0) return;
    // With ZooKeeper, a broker that is down never learns that it should delete its directory (KAFKA-7362).
    for (const id of this.major === 3 ? lacking(partition.removing, this.live) : [])
      this.brokers.get(id)!.strays.set(partition.name, partition.bytes);
    for (const id of target) this.brokers.get(id)!.strays.delete(partition.name);
    Object.assign(partition, { replicas: target, isr, adding: [], removing: [] });
    this.#elect(partition);
  }

  /** The leader stays while it can. */
  #elect(partition: FakePartition): void {
    const able = partition.replicas.filter(
      (id) => partition.isr.includes(id) && this.brokers.get(id)!.isLive,
    );
    partition.leader = able.find((id) => id === partition.leader) ?? able[0] ?? null;
  }
}
