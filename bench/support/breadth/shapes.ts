// The clusters of the benchmark. A seed draws their proportions, which stay the same at every size.
import { SimRandom } from '../../../sim/world/random.ts';
import type { Named, Placed } from '../empty-brokers.ts';

const ZONES = 3;
/** With 100,000 shards, that makes 2,000 services. */
export const SHARDS_PER_SERVICE = 50;

export interface Resource {
  readonly name: string;
  readonly shards: number;
  readonly [setting: string]: unknown;
}

export interface ClusterFile {
  readonly version: 1;
  readonly brokers: Named[];
  readonly resources: Resource[];
  readonly assignments: Placed[];
}

interface Streams {
  readonly brokers: number;
  /** Each stream has one of these numbers of shards. */
  readonly sizes: readonly number[];
  /** Whether there are labels, constraints, weights, leader zones, loads and sizes. */
  readonly isRich?: boolean;
}

type Part = (file: ClusterFile, shards: number, random: SimRandom) => void;

function streams(draw: (shards: number, random: SimRandom) => Streams): Part {
  return (file, shards, random) => {
    const { brokers, sizes, isRich = false } = draw(shards, random);
    const perZone = Math.max(2, Math.round(brokers / ZONES));
    const ssdPerZone = Math.ceil(perZone * random.between(0.5, 0.8));
    for (let n = 0; n < ZONES * perZone; n++) {
      const labels = { disk: n < ZONES * ssdPerZone ? 'ssd' : 'hdd', host: `host-${n}` };
      file.brokers.push({
        id: `b${n}`,
        zone: `z${n % ZONES}`,
        ...(isRich && { labels, weight: random.pick([1, 1, 2]) }),
      });
    }
    for (let placed = 0, n = 0; placed < shards; n++) {
      const [name, size] = [`t${n}`, Math.min(shards - placed, random.pick(sizes))];
      const needsSsd = isRich && random.chance(0.5);
      const rules = {
        labels: { team: `team-${n % 40}` },
        constraints: needsSsd ? { brokers: { disk: 'ssd' } } : { notBrokers: { host: `spare-${n}` } },
        ...(random.chance(0.25) && { leaderZones: ['z0', 'z1'] }),
      };
      file.resources.push({ name, shards: size, replicationFactor: ZONES, ...(isRich && rules) });
      const [racks, meanBytes] = [needsSsd ? ssdPerZone : perZone, 10 ** random.between(6, 10)];
      for (let index = 0; index < size; index++, placed++) {
        const first = ZONES * (placed % racks);
        const replicas = [0, 1, 2].map((copy) => `b${first + ((copy + Math.floor(placed / racks)) % ZONES)}`);
        const facts = {
          sizeBytes: Math.round(meanBytes * random.between(0.5, 1.5)),
          load: Math.round(1_000 * random.unit() ** 4),
        };
        file.assignments.push({
          shard: `stream:${name}/${index}`,
          leader: replicas[0] ?? '',
          replicas,
          ...(isRich && facts),
        });
      }
    }
  };
}

const services: Part = (file, shards, random) => {
  // Two workers on average keep 2,000 services within the limit of brokers.
  const crews = random.pick([[2], [3, 1], [5, 1, 1, 1]]);
  for (let n = 0; n < shards / SHARDS_PER_SERVICE; n++) {
    const [name, crew] = [`s${n}`, crews[n % crews.length] ?? 2];
    const labels = { [`evenkeel/worker/stream:${name}`]: `${SHARDS_PER_SERVICE}` };
    file.resources.push({
      name,
      shards: SHARDS_PER_SERVICE,
      durable: false,
      constraints: { brokers: labels },
    });
    for (let worker = 0; worker < crew; worker++) file.brokers.push({ id: `${name}-${worker}`, labels });
    for (let index = 0; index < SHARDS_PER_SERVICE; index++) {
      const leader = `${name}-${index % crew}`;
      file.assignments.push({ shard: `stream:${name}/${index}`, leader, replicas: [leader] });
    }
  }
};

const huge = streams((shards, random) => ({
  brokers: random.between(12, 48),
  sizes: [Math.ceil(shards / random.pick([3, 4, 6]))],
}));
const tiny = streams((_, random) => ({
  brokers: random.between(12, 48),
  sizes: random.pick([
    [1, 2, 3],
    [1, 1, 6],
  ]),
}));
const wide = streams((shards, random) => ({
  brokers: shards / random.between(100, 150),
  sizes: [random.pick([6, 12, 24])],
}));
const rich = streams((_, random) => ({
  brokers: random.between(24, 72),
  sizes: [1, 3, 6, 12, 12, 24, 50, 100],
  isRich: true,
}));
const mixed: Part = (file, shards, random) => {
  const [part, share] = [random.pick([tiny, wide, rich]), random.between(0.3, 0.7)];
  // The streams draw more numbers at a larger size, which must not change the services.
  const forServices = new SimRandom(random.nextUint32());
  part(file, Math.round(shards * share), random);
  services(file, shards - file.assignments.length, forServices);
};

/** The cases create streams, which no worker may take. */
const servicesBesideABroker: Part = (file, shards, random) => {
  services(file, shards, random);
  file.brokers.push({ id: 'b0', zone: 'z0' });
};

export const SHAPES = { huge, tiny, wide, services: servicesBesideABroker, rich, mixed };
export type Shape = keyof typeof SHAPES;

export function drawCluster(shape: Shape, { shards, seed }: { shards: number; seed: number }): ClusterFile {
  const file: ClusterFile = { version: 1, brokers: [], resources: [], assignments: [] };
  SHAPES[shape](file, shards, new SimRandom(seed, shape));
  return file;
}
