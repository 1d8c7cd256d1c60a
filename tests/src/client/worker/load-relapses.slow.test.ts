// An experiment's proof against a worker holds until that worker loads a key.
import { expect, it } from 'vitest';
import { KeyedService } from '../../../support/worlds/keyed-service.ts';

/** Starts two workers with six shards each. The owner of the one loaded key loses its store, and is blamed. */
async function blameOne(more: object) {
  const service = await KeyedService.start({
    keys: 1,
    workers: 2,
    shards: 12,
    more: { idleMs: 600_000, ...more },
  });
  const sick = service.workers.find((worker) => worker.owns('jobs', 'k0'))!;
  const cutOff = () => (service.trouble = (worker) => (worker === sick.id ? 'refuses' : null));
  cutOff();
  let next = 0;
  service.callEvery(50, () => `new-${next++}`);
  await service.world.advance(25_000);
  /** Returns how many shards the worker has in each of the next seconds. */
  const watch = async (seconds: number) => {
    const counts: number[] = [];
    while (counts.push(sick.shards().length) < seconds) await service.world.advance(1_000);
    return counts;
  };
  return { service, cutOff, watch };
}

/** During an experiment, the worker lacks exactly one shard for some seconds. */
const EXPERIMENT = '5,5,5';

it('a worker whose loads go on failing in a shard that cannot leave gets no other back, until its store returns', async () => {
  const { service, watch } = await blameOne({});
  expect(Math.max(...(await watch(70)))).toBe(1);
  service.trouble = () => null;
  await service.untilShares([6, 6]);
  expect(await service.countLost()).toBe(0);
});

it('a worker without shards is tried again, and loses them without a second experiment', async () => {
  const { service, watch } = await blameOne({ unload: undefined });
  await service.untilShares([6, 6]);
  const counts = await watch(15);
  expect(counts.join()).not.toContain(EXPERIMENT);
  expect(counts.at(-1)).toBe(0);
});

it('a worker that has loaded a key since its blame gets a new experiment', async () => {
  const { service, cutOff, watch } = await blameOne({ unload: undefined });
  service.trouble = () => null;
  await service.untilShares([6, 6]);
  await service.world.advance(5_000);
  cutOff();
  expect((await watch(15)).join()).toContain(EXPERIMENT);
});
