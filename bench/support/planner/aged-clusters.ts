// Clusters as they are after some years in production: uneven racks, many small topics beside a few large ones, sizes
// that differ by orders of magnitude, and a few topics with most of the traffic.
import { SimRandom } from '../../../sim/world/random.ts';

const RACK_PARTS = [0.4, 0.33, 0.27];
/** A topic has one of these numbers of partitions. Each is less likely than the one before. */
const PARTITIONS = [3, 1, 6, 12, 24, 48, 100, 200, 400];

export interface AgedRow {
  readonly shard: string;
  readonly leader: string;
  readonly replicas: readonly string[];
  readonly sizeBytes: number;
  readonly load: number;
}

export interface AgedCluster {
  readonly version: 1;
  readonly policy: { readonly loadTolerance: number };
  readonly brokers: readonly { readonly id: string; readonly zone: string }[];
  readonly resources: readonly { name: string; shards: number; replicationFactor: number }[];
  readonly assignments: readonly AgedRow[];
}

/** Draws a cluster file. Its topics are placed as Kafka places them: one copy in each rack, from random brokers on. */
export function drawAgedCluster(shards: number, seed: number): AgedCluster {
  const random = new SimRandom(seed, 'aged');
  const spread = (times: number): number => times ** (random.unit() - random.unit());
  const count = Math.max(7, Math.sqrt(shards) / 2.5);
  let lastId = 0;
  const racks = RACK_PARTS.map((part) =>
    Array.from({ length: Math.round(part * count) }, () => `${++lastId}`),
  );
  const resources: AgedCluster['resources'][number][] = [];
  const assignments: AgedRow[] = [];
  while (assignments.length < shards) {
    const name = `topic-${resources.length}`;
    const drawn = PARTITIONS.find(() => random.chance(0.33)) ?? PARTITIONS[0]!;
    const partitions = Math.min(drawn, Math.ceil(shards / 10), shards - assignments.length);
    const replicationFactor = random.chance(0.92) ? 3 : 2;
    const [bytes, rate] = [1e9 * spread(50), 1e5 / random.between(5, 5 + shards / 15)];
    const starts = racks.map((rack) => random.below(rack.length));
    const firstRack = random.below(racks.length);
    resources.push({ name, shards: partitions, replicationFactor });
    for (let number = 0; number < partitions; number++) {
      const replicas = Array.from({ length: replicationFactor }, (_, copy) => {
        const rack = (firstRack + number + copy) % racks.length;
        return racks[rack]![(starts[rack]! + number + Math.floor(number / 7) * rack) % racks[rack]!.length]!;
      });
      const measures = { sizeBytes: Math.round(bytes * spread(2)), load: Math.ceil(rate * spread(3)) };
      assignments.push({ shard: `stream:${name}/${number}`, leader: replicas[0]!, replicas, ...measures });
    }
  }
  const brokers = racks.flatMap((rack, i) => rack.map((id) => ({ id, zone: `rack-${i}` })));
  return { version: 1, policy: { loadTolerance: 10 }, brokers, resources, assignments };
}

/** Returns the options of `evenkeel kafka plan` that name files, each with the text of its file. */
export function kafkaFilesOf({ brokers, assignments }: AgedCluster): Record<string, string> {
  const rows = assignments.map((row) => {
    const [topic, partition] = row.shard.slice('stream:'.length).split('/');
    return { ...row, topic, partition: Number(partition) };
  });
  const partitions = rows.map(({ topic, partition, replicas }) => ({
    topic,
    partition,
    replicas: replicas.map(Number),
  }));
  const logDirsOf = (id: string): object[] => {
    const held = rows.filter(({ replicas }) => replicas.includes(id));
    const listed = held.map((row) => ({ partition: `${row.topic}-${row.partition}`, size: row.sizeBytes }));
    return [{ logDir: '/data', error: null, partitions: listed }];
  };
  return {
    topics: JSON.stringify({ version: 1, partitions }),
    'log-dirs': JSON.stringify({
      version: 1,
      brokers: brokers.map(({ id }) => ({ broker: Number(id), logDirs: logDirsOf(id) })),
    }),
    load: ['topic,partition,rate', ...rows.map((row) => [row.topic, row.partition, row.load])].join('\n'),
  };
}
