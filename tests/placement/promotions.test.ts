import { describe, expect, it } from 'vitest';
import { planFile, Planner } from '../../placement/index.ts';
import { splitShard, type Broker, type ClusterFile, type Step } from '../../placement/model/index.ts';
import { Cluster } from '../../placement/walk/index.ts';
import { scaled } from '../support/scale.ts';
import { dice } from './support/random-cluster.ts';
import { MODE } from './support/random-rules.ts';
import { assignment, broker, clusterOf, NO_REPORTS, resource, snapshot } from './support/rows.ts';
import { SEED } from './support/seed.ts';

const TIERS: Record<string, Partial<Broker>> = {
  live: {},
  damped: { damping: MODE },
  cordoned: { cordon: MODE },
  draining: { lifecycle: 'draining', drain: true },
  'in maintenance': { maintenance: MODE },
  'on a slow disk': { disk: 'slow' },
};
const LOST = broker('lost', { lifecycle: 'down', downSinceMs: 0 });

/** The broker `lost` led every shard. By resource and shard: the other brokers that have a copy. */
function afterLoss(others: readonly Broker[], resources: readonly string[][][]): ClusterFile {
  return clusterOf({
    brokers: [LOST, ...others],
    resources: resources.map((sets, r) =>
      resource(`r${r}`, sets.length, { replicationFactor: 1 + sets[0]!.length }),
    ),
    assignments: resources.flatMap((sets, r) =>
      sets.map((set, n) => assignment(`stream:r${r}/${n}`, ['lost', ...set])),
    ),
  });
}

const promotionsOf = (file: ClusterFile) => planFile(file).steps.filter(({ step }) => step === 'promote');
const onBoth = (shards: number): string[][] => Array.from({ length: shards }, () => ['a', 'b']);

function split(file: ClusterFile): number[] {
  const promotions = promotionsOf(file);
  return ['a', 'b'].map((id) => promotions.filter(({ to }) => to === id).length);
}

describe.each(Object.entries(TIERS))('two brokers that are %s', (_name, tier) => {
  const two = [broker('a', tier), broker('b', tier)];

  it.each([20, 2 * scaled(1_000)])('get half of %i promotions each', (shards) => {
    expect(split(afterLoss(two, [onBoth(shards)]))).toEqual([shards / 2, shards / 2]);
  });

  it('get half each of resources with one shard', () => {
    const resources = Array.from({ length: 20 }, () => onBoth(1));
    expect(split(afterLoss(two, resources))).toEqual([10, 10]);
  });

  it('get half each beside a broker that has no copy yet', () => {
    expect(split(afterLoss([...two, broker('empty')], [onBoth(21)])).toSorted((a, b) => a - b)).toEqual([
      10, 11,
    ]);
  });

  it('share promotions by weight', () => {
    const weighted = [broker('a', { ...tier, weight: 3 }), broker('b', tier)];
    expect(split(afterLoss(weighted, [onBoth(20)]))).toEqual([15, 5]);
  });
});

it(`promotions are level within every rank (${scaled(500)} clusters, seed ${SEED})`, { timeout: 0 }, () => {
  const standings = Object.values(TIERS);
  let compared = 0;
  for (let seed = SEED; seed < SEED + scaled(500); seed++) {
    const roll = dice(Math.imul(seed, 0x85ebca6b));
    const pick = <T>(list: readonly T[]): T => list[roll(1_009) % list.length]!;
    const drawn = [pick(standings), pick(standings)];
    const tierOf = new Map(Array.from({ length: 3 + roll(5) }, (_, b) => [`b${b}`, pick(drawn)]));
    const some = (count: number): string[] => {
      const left = [...tierOf.keys()];
      return Array.from({ length: count }, () => left.splice(roll(1_009) % left.length, 1)[0]!);
    };
    const resources = Array.from({ length: 1 + roll(3) }, () => {
      const followers = 2 + roll(2);
      return Array.from({ length: 1 + roll(24) }, () => some(followers));
    });
    const others = [...tierOf].map(([id, tier]) => broker(id, tier));
    const file = afterLoss(others, resources);
    const { steps, decided } = new Planner(new Cluster(snapshot(file))).pass(0, NO_REPORTS);
    const promotions = steps.filter(({ step }) => step === 'promote');
    expect(promotions).toHaveLength(file.assignments.length);
    const aimed = new Map(decided!.aims.map(({ shard, leader }) => [shard, leader]));
    const best = [TIERS['live'], TIERS['damped']].find((one) => [...tierOf.values()].includes(one!));
    for (const { shard, to } of promotions) {
      // The best rank also takes hand-overs, and its promotions allow for those.
      const leaderOf = (step: Step) => (tierOf.get(to!) === best && aimed.get(step.shard)) || step.to;
      if (leaderOf(promotions.find((step) => step.shard === shard)!) !== to) continue;
      const own = promotions.filter((step) => splitShard(step.shard).resource === splitShard(shard).resource);
      const led = (id: string | null): number => own.filter((step) => leaderOf(step) === id).length;
      const { inSync } = file.assignments.find((row) => row.shard === shard)!;
      for (const id of inSync.filter((each) => each !== to && tierOf.get(each) === tierOf.get(to!))) {
        expect(led(to) - led(id), `seed ${seed}: ${shard} went to ${to}, not ${id}`).toBeLessThanOrEqual(1);
        compared++;
      }
    }
  }
  expect(compared).toBeGreaterThan(10 * scaled(500));
});

it('ephemeral shards fail over to the brokers that lead fewest, also of other resources', () => {
  const leaders = ['lost', 'lost', 'lost', 'lost', 'a', 'a', 'a', 'a'];
  const file = clusterOf({
    brokers: [LOST, broker('a'), broker('b')],
    resources: leaders.map((_, r) => resource(`r${r}`, 1, { durable: false })),
    assignments: leaders.map((id, r) => assignment(`stream:r${r}/0`, [id])),
  });
  expect(split(file)).toEqual([0, 4]);
});
