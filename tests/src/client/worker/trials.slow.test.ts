import { describe, expect, it } from 'vitest';
import { sleep } from '../../../../src/platform/waits.ts';
import { ServiceWorld } from '../../../support/worlds/service-world.ts';
import { counts, fail, ids, jobs, total, type Options } from '../../../support/worlds/supervised.ts';

const hang = () => new Promise<undefined>(() => {});

/** A service with carts and a mail job, which throws while `mail.isDown`. */
async function shop(mailShards: number) {
  const world = await ServiceWorld.start();
  const { clock } = world.process('handlers');
  const mail = { isDown: false };
  const options: Options = {
    resources: { carts: { shards: 8 }, mail: { shards: mailShards } },
    async onShard({ resource, signal }) {
      if (resource !== 'mail') return;
      while (!signal.aborted) await sleep(clock, 100).then(() => mail.isDown && fail());
    },
  };
  const old = [];
  for (const id of ids('old', 2)) old.push(await world.worker(id, { ...options, release: 'v1' }));
  await world.advance(20_000);
  return { world, mail, old, next: { ...options, release: 'v2' } };
}

it('a ready worker stays ready while a side job fails', async () => {
  const { world, mail, old } = await shop(4);
  mail.isDown = true;
  await expect(
    world.until('an unready worker', () => old.some(({ ready }) => !ready), 20_000),
  ).rejects.toThrow('in vain');
});

describe('a job that fails in every release', () => {
  it.each([0, 1_000, 20_000])('lets a sound release pass, which joins %i ms later', async (laterMs) => {
    const { world, mail, next } = await shop(1);
    mail.isDown = true;
    await world.advance(laterMs);
    const fresh = await world.worker('new', next);
    await world.advance(20_000);
    expect(fresh.ready).toBe(true);
  });

  it.each([fail, hang])(
    'does not excuse a release that serves nothing else either (%#)',
    async (onActivate) => {
      const { world, mail, next } = await shop(1);
      mail.isDown = true;
      await world.advance(20_000);
      const fresh = await world.worker('new', { ...next, onActivate });
      await expect(world.until('readiness', () => fresh.ready, 150_000)).rejects.toThrow('in vain');
    },
  );
});

it.each([1_000, 15_000])(
  'a hanging release keeps one shard when the only old worker restarts after %i ms',
  async (awayMs) => {
    const world = await ServiceWorld.start();
    const v1 = { ...jobs(24), release: 'v1' };
    const [old] = await world.workers(['old'], v1);
    await world.advance(20_000);
    const fresh = await world.worker('new', { ...jobs(24), release: 'v2', onActivate: hang });
    await world.advance(2_000);
    old.process.kill();
    await world.advance(awayMs);
    const again = await world.worker('old', v1);
    await world.advance(8_000);
    expect([again.shards().length, again.ready, fresh.ready]).toEqual([23, true, false]);
  },
);

it('releases that start together share the shards at once', async () => {
  const world = await ServiceWorld.start();
  const workers = [];
  for (const release of ['a', 'b'])
    for (const id of ids(release, 3)) workers.push(await world.worker(id, { ...jobs(48), release }));
  await world.advance(10_000);
  expect(counts(workers)).toEqual([8, 8, 8, 8, 8, 8]);
});

it('an outage does not let in a release that has failed its trial', async () => {
  const world = await ServiceWorld.start();
  const { clock } = world.process('handlers');
  let isDown = false;
  await world.workers(ids('old', 2), {
    release: 'v1',
    async onShard({ signal }) {
      while (!signal.aborted) await sleep(clock, 100).then(() => isDown && fail());
    },
  });
  await world.advance(20_000);
  const broken = await world.worker('new', { release: 'v2', onActivate: fail });
  for (isDown of [false, true, false]) await world.advance(25_000);
  expect(broken.ready).toBe(false);
});

it('a sick worker of a working release does not flap', async () => {
  const world = await ServiceWorld.start();
  await world.workers(['good']);
  const sick = await world.worker('sick', { onActivate: fail });
  await world.advance(10_000);
  await expect(world.until('its relapse', () => !sick.ready, 40_000)).rejects.toThrow('in vain');
});

it('trials end while no release can load a shard, and begin again afterwards', async () => {
  const world = await ServiceWorld.start();
  let isDown = false;
  const onActivate = () => (isDown ? fail() : undefined);
  const old = await world.workers(ids('old', 4), { release: 'v1', onActivate });
  await world.advance(20_000);
  isDown = true;
  const fresh = await world.worker('new', { release: 'v2', onActivate });
  await world.advance(30_000);
  const left = total(old);
  expect(left).toBeGreaterThan(4);
  await world.advance(100_000);
  expect([total(old), fresh.ready]).toEqual([left, false]);
  isDown = false;
  await world.until('the trial', () => fresh.ready, 60_000);
});
