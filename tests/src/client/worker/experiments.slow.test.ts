import { expect, it } from 'vitest';
import { sleep } from '../../../../src/platform/waits.ts';
import { ServiceWorld } from '../../../support/worlds/service-world.ts';
import { counts, fail, ids, jobs } from '../../../support/worlds/supervised.ts';

async function service(workerCount: number, activationMs = 0) {
  const world = await ServiceWorld.start();
  const { clock } = world.process('handlers');
  const trouble = { fails: (_id: string, _shard: number): boolean => false };
  const workers = [];
  for (const id of ids('w', workerCount))
    workers.push(
      await world.worker(id, {
        ...jobs(24),
        onActivate: () => sleep(clock, activationMs).then(() => undefined),
        async onShard({ signal, shard }) {
          for (; !signal.aborted; await sleep(clock, 200)) if (trouble.fails(id, shard)) fail();
        },
      }),
    );
  await world.advance(20_000);
  const dampedWithin = async (forMs: number) => {
    const damped = new Set<string>();
    for (let ms = 0; ms < forMs; ms += 250) {
      await world.advance(250);
      for (const { id, damping } of (await world.call('broker.list', {})).items) if (damping) damped.add(id);
    }
    return [...damped].sort();
  };
  return { workers, trouble, dampedWithin };
}

it.each([0, 3_000])('a shard that fails everywhere damps nobody (activations of %i ms)', async (ms) => {
  const { trouble, dampedWithin } = await service(4, ms);
  trouble.fails = (_, shard) => shard === 5;
  expect(await dampedWithin(40_000)).toEqual([]);
});

it('one shard moves first, and the others follow once it works', async () => {
  const { workers, trouble, dampedWithin } = await service(2);
  trouble.fails = (id) => id === 'w0';
  expect([await dampedWithin(2_500), counts(workers)]).toEqual([[], [0, 13]]);
  expect([await dampedWithin(2_000), counts(workers)]).toEqual([['w0'], [0, 24]]);
});

it('most workers can be at fault', async () => {
  const { workers, trouble, dampedWithin } = await service(4);
  trouble.fails = (id) => id !== 'w3';
  expect([await dampedWithin(6_000), counts(workers)]).toEqual([ids('w', 3), [0, 0, 0, 24]]);
});
