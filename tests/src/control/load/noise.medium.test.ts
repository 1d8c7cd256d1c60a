import { describe, expect, it } from 'vitest';
import { dice } from '../../../placement/support/random-cluster.ts';
import { SEED } from '../../../placement/support/seed.ts';
import { scaled } from '../../../support/scale.ts';
import { requests, Service, type Traffic } from './service.ts';

const sum = (values: readonly number[]) => values.reduce((all, value) => all + value, 0);
/** A different load for each of 24 shards, from 100 down to 18. */
const skewed = (shard: number) => 100 * (3 / (((shard * 7) % 24) + 3)) ** 0.8;

describe(`a quiet service (seed ${SEED})`, () => {
  it.each([
    [4, 64, 1],
    [4, 64, 0.05],
    [4, 6, 1],
  ])(
    'of %i workers and %i shards moves nothing at %d even requests a second',
    async (workers, shards, rate) => {
      const service = new Service(workers, shards);
      await service.run(
        Math.max(rate < 1 ? 120 : 0, scaled(360)),
        requests(SEED, () => rate / shards),
      );
      expect(service.moves).toBe(0);
      for (const load of service.stored) expect(load / (rate / shards)).toBeLessThan(1.5);
      expect(Math.abs(sum(service.stored) / rate - 1)).toBeLessThan(0.5);
    },
  );

  it('is levelled once a difference has shown', async () => {
    const service = new Service(4, 16);
    const rate = (shard: number) => (shard % 4 === 0 ? 4 : 1) / 28;
    await service.run(60, requests(SEED, rate));
    expect(service.ratio(rate)).toBeLessThan(1.1);
  });
});

describe('traffic whose shares stay as they were', () => {
  const steps: Traffic = (_, second) => [2, 10, 1.5, 0.3, 3, 0.4][Math.floor(second / 430) % 6]!;
  const wave: Traffic = (_, second) => 1 + 0.8 * Math.sin(second / 400);

  it.each([
    ['steps', steps],
    ['a wave', wave],
  ])('moves nothing in %s, and the stored loads follow', async (_, factor) => {
    const service = new Service(4, 24);
    await service.run(3, skewed);
    const { moves, stored } = service;
    await service.run(45, (shard, second) => skewed(shard) * factor(shard, second));
    expect(service.moves).toBe(moves);
    expect(service.writes).toBeGreaterThan(3);
    const scale = sum(service.stored) / sum(stored);
    service.stored.forEach((load, shard) => expect(load / stored[shard]!).toBeCloseTo(scale, 3));
  });
});

describe(`twelve workers with 64 skewed shards and a noise of ±20 % (seed ${SEED})`, () => {
  const usual = (shard: number) => 1_000 / (((shard * 27) % 64) + 3) ** 0.8;

  /** Returns a settled service, and a function that runs it on while all traffic rises and falls by 70 %. */
  async function inWaves(seed: number, waveSeconds: number) {
    const roll = dice(2 * (SEED + seed));
    const noise = () => 0.8 + roll(401) / 1_000;
    const service = new Service(12, 64);
    await service.run(5, (shard) => usual(shard) * noise());
    const wave = (second: number) => 1 + 0.7 * Math.sin((2 * Math.PI * (second - 300)) / waveSeconds);
    const run = (minutes: number, loadOf: (shard: number) => number) =>
      service.run(minutes, (shard, second) => loadOf(shard) * wave(second) * noise());
    return { service, run };
  }

  it.each([3_600, 9_000])('keep their shares and shards in a wave of %i s', async (waveSeconds) => {
    const runs = Math.max(3, scaled(20));
    const found = { distorted: 0, moved: 0 };
    for (let seed = 0; seed < runs; seed++) {
      const { service, run } = await inWaves(seed, waveSeconds);
      const { moves, stored } = service;
      await run(60, usual);
      const factors = service.stored.map((load, shard) => load / stored[shard]!);
      expect(factors, `seed ${seed}`).not.toContain(1);
      if (Math.max(...factors) > 1.001 * Math.min(...factors)) found.distorted++;
      if (service.moves > moves) found.moved++;
    }
    // Now and then the errors of two measurements add up to a quarter, which looks like a real shift.
    expect(found.distorted).toBeLessThanOrEqual(Math.ceil(runs / 10));
    expect(found.moved).toBeLessThanOrEqual(Math.floor(runs / 20));
  });

  it('store a real shift during a wave within three windows', async () => {
    const { service, run } = await inWaves(0, 3_600);
    await run(15, usual);
    const { stored } = service;
    await run(3, (shard) => usual(shard) * (shard === 5 ? 2.5 : 1));
    const [shifted, other] = [5, 6].map((shard) => service.stored[shard]! / stored[shard]!);
    expect(shifted! / other!).toBeGreaterThan(1.8);
  });
});

describe('regular batches', () => {
  const isHot = (shard: number) => shard % 3 === 0;
  const mean = (shard: number) => (isHot(shard) ? 110 : 10);

  it.each([
    { seconds: 30, every: 300, minutes: 35 },
    { seconds: 10, every: 600, minutes: 70 },
    { seconds: 180, every: 600, minutes: 90 },
  ])(
    'of $seconds s in every $every count by their mean, and then all rests',
    async ({ seconds, every, minutes }) => {
      const traffic: Traffic = (shard, second) =>
        10 + (isHot(shard) && second % every < seconds ? (100 * every) / seconds : 0);
      const service = new Service(3, 12);
      await service.run(4, () => 10);
      await service.run(minutes, traffic);
      service.stored.forEach((load, shard) => expect(Math.abs(load / mean(shard) - 1)).toBeLessThan(0.15));
      expect(service.ratio(mean)).toBeLessThan(1.4);
      const { writes } = service;
      await service.run(60, traffic);
      expect(service.writes).toBe(writes);
    },
  );

  it('keep their mean under a new Raft leader, and lose it once they have stopped', async () => {
    const traffic: Traffic = (shard, second) => 10 + (isHot(shard) && second % 300 < 30 ? 1_000 : 0);
    const service = new Service(3, 12);
    await service.run(40, traffic);
    const { stored } = service;
    expect(stored[0]).toBeGreaterThan(90);
    service.elect();
    await service.run(40, traffic);
    expect(service.stored).toEqual(stored);
    await service.run(40, () => 10);
    expect(service.stored[0]).toBeCloseTo(10);
  });
});
