import { SimRandom } from '../../../sim/world/random.ts';

/** What real clusters have, and equal brokers lack. Each cluster draws each trait by itself. */
const TRAITS = [
  'caps',
  'weights',
  'constraints',
  'leaderZones',
  'mixed',
  'uneven',
  'sizes',
  'loads',
  'scattered',
] as const;
const SHARDS_OF_A_STREAM = [1, 3, 6, 12, 12, 24, 50, 100];

/** Draws a cluster file in which a broker is drained or some have joined, and describes it. */
export function drawCluster(shards: number, seed: number): { text: string; description: string } {
  const random = new SimRandom(seed, 'sweep');
  const traits = new Set(TRAITS.filter(() => random.chance(0.45)));
  const [old, joining] = [random.pick([9, 15, 24, 30]), random.pick([0, 0, 1, 3])];
  const fast = 3 * Math.round(old / 4.3);
  const resources: object[] = [];
  const assignments: object[] = [];
  let copies = 0;
  while (assignments.length < shards) {
    const name = `s${resources.length}`;
    const count = Math.min(random.pick(SHARDS_OF_A_STREAM), shards - assignments.length);
    const replicationFactor = traits.has('mixed') ? random.pick([1, 2, 3, 3, 3]) : 3;
    const needsFast = traits.has('constraints') && random.chance(0.25);
    const among = needsFast ? fast : old;
    const [first, meanBytes] = [random.below(among), 10 ** random.between(6, 10)];
    resources.push({
      ...{ name, shards: count, replicationFactor },
      ...(needsFast && { constraints: { brokers: { disk: 'fast' } } }),
      ...(traits.has('leaderZones') && random.chance(0.25) && { leaderZones: ['z0'] }),
    });
    copies += count * replicationFactor;
    for (let number = 0; number < count; number++) {
      const replicas = new Set<string>();
      while (replicas.size < replicationFactor)
        replicas.add(
          `b${traits.has('scattered') ? random.below(among) : (first + number + replicas.size) % among}`,
        );
      assignments.push({
        ...{ shard: `stream:${name}/${number}`, leader: [...replicas][0], replicas: [...replicas] },
        ...(traits.has('sizes') && { sizeBytes: Math.round(meanBytes * random.between(0.5, 1.5)) }),
        ...(traits.has('loads') && { load: Math.round(10 ** random.between(0, 3)) }),
      });
    }
  }
  const maxShards = Math.ceil((random.pick([1.05, 1.2]) * copies) / old);
  const brokers = Array.from({ length: old + joining }, (_, b) => ({
    id: `b${b}`,
    zone: `z${traits.has('uneven') && b % 9 === 8 ? 0 : b % 3}`,
    labels: { disk: b < fast || b >= old ? 'fast' : 'slow' },
    drain: joining === 0 && b === 0,
    ...(traits.has('weights') && { weight: b >= 0.6 * old ? 2 : 1 }),
    ...(traits.has('caps') && { maxShards }),
  }));
  const policy = traits.has('loads') ? { loadTolerance: 10 } : {};
  return {
    text: JSON.stringify({ version: 1, policy, brokers, resources, assignments }),
    description: [
      `seed ${seed}: ${old} brokers`,
      joining === 0 ? 'a drain' : `${joining} new`,
      ...traits,
    ].join(', '),
  };
}
