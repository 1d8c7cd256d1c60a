import { expect, it } from 'vitest';
import { ServiceWorld } from '../../../support/worlds/service-world.ts';
import { fail, failingChecks, keyOf } from '../../../support/worlds/supervised.ts';

/** Two old workers and a new one. Each shard gets five requests a second. */
async function rollout(
  fails: (worker: string, request: number, shard: number) => boolean,
  isBusy = (_shard: number) => true,
) {
  const world = await ServiceWorld.start();
  await world.workers(['old0', 'old1'], { release: 'v1' });
  await world.advance(20_000);
  const first = await world.worker('new0', { release: 'v2' });
  /** The shards that the new release has had, and the most that it had at once. */
  const seen = { shards: new Set<number>(), most: 0 };
  const run = async (seconds: number) => {
    for (let request = 0; request < 5 * seconds; request++) {
      for (const [id, worker] of world.joined)
        for (const { shard } of worker.shards().filter(({ shard }) => isBusy(shard)))
          worker.run('jobs', keyOf(shard, 8), () => fails(id, request, shard) && fail()).catch(() => {});
      const shards = [...world.joined].flatMap(([id, worker]) =>
        id.startsWith('new') ? worker.shards() : [],
      );
      seen.most = Math.max(seen.most, shards.length);
      for (const { shard } of shards) seen.shards.add(shard);
      await world.advance(200);
    }
  };
  await run(5);
  return { world, run, seen, first, second: await world.worker('new1', { release: 'v2' }) };
}

it('a release that fails its requests halts, also through an election, until they succeed', async () => {
  let isBroken = true;
  const { world, run, first, second } = await rollout((id) => isBroken && id.startsWith('new'));
  expect(await failingChecks(world)).toEqual({
    requests: expect.stringContaining('the rollout of release "v2" of stream:jobs is halted'),
  });
  const { leaderId } = await world.call('cluster.status', {});
  world.kill(world.nodes[['n1', 'n2', 'n3'].indexOf(leaderId!)]!);
  await run(30);
  expect([first.ready, second.ready, first.shards().length]).toEqual([true, false, 1]);
  isBroken = false;
  await run(5);
  expect(second.ready).toBe(true);
});

it('a halted release swaps its first shard for another, and never gets more', async () => {
  const { world, run, seen } = await rollout((id) => id.startsWith('new'));
  await run(130);
  await world.worker('new2', { release: 'v2' });
  await world.worker('old2', { release: 'v1' });
  await run(30);
  expect({ had: seen.shards.size, most: seen.most }).toEqual({ had: 2, most: 1 });
});

it('silence ends no halt, even through an election, and the release tries further shards', async () => {
  let isBusy = true;
  const { world, run, seen, second } = await rollout(
    (id) => id.startsWith('new'),
    () => isBusy,
  );
  isBusy = false;
  await run(70);
  const { leaderId } = await world.call('cluster.status', {});
  world.kill(world.nodes[['n1', 'n2', 'n3'].indexOf(leaderId!)]!);
  await run(200);
  expect({ isReady: second.ready, most: seen.most }).toEqual({ isReady: false, most: 1 });
  expect(seen.shards.size).toBeGreaterThan(2);
  expect((await failingChecks(world))['requests']).toContain('is halted');
});

it.each([
  ['all shards', () => true],
  ['only that shard', (shard: number, first: number) => shard === first],
  [
    'only that shard and one other',
    (shard: number, first: number) => shard === first || shard === (first + 5) % 8,
  ],
])(
  'a sound release whose first shard fails everywhere rolls out, with requests for %s',
  async (_, isBusy) => {
    let bad: number | undefined;
    const { run, first, second } = await rollout(
      (id, _request, shard) => shard === (id === 'new0' ? (bad ??= shard) : bad),
      (shard) => bad === undefined || isBusy(shard, bad),
    );
    for (let seconds = 0; seconds < 480 && !second.ready; seconds += 5) await run(5);
    await run(130);
    expect([second.ready, first.shards().length > 1]).toEqual([true, true]);
  },
);

it('a halt ends in a service that has a single request now and then', async () => {
  let [isBroken, isBusy] = [true, true];
  const { world, run, second } = await rollout(
    (id) => isBroken && id.startsWith('new'),
    () => isBusy,
  );
  isBroken = isBusy = false;
  await run(90);
  isBusy = true;
  await run(0.2);
  await world.advance(5_000);
  expect(second.ready).toBe(true);
});

it('a release whose fault has passed rolls out, although only its first shard has callers', async () => {
  let [isBroken, busy] = [true, undefined as number | undefined];
  const { run, second } = await rollout(
    (id, _request, shard) => id === 'new0' && ((busy ??= shard), isBroken),
    (shard) => busy === undefined || shard === busy,
  );
  isBroken = false;
  expect(second.ready).toBe(false);
  await run(70);
  expect(second.ready).toBe(true);
});

it('a sound release rolls out if it has got a second, silent shard before it halted for its first', async () => {
  let isBusy = false;
  const { world, run, first } = await rollout(
    (_id, _request, shard) => shard === bad,
    (shard) => isBusy && (shard === bad || !silent.includes(shard)),
  );
  const bad = first.shards()[0]!.shard;
  await world.outcome(world.joined.get('old0')!.close());
  const silent = ['new0', 'new1'].flatMap((id) =>
    world.joined
      .get(id)!
      .shards()
      .map(({ shard }) => shard),
  );
  isBusy = true;
  await run(5);
  const third = await world.worker('new2', { release: 'v2' });
  await run(5);
  expect(third.ready).toBe(false);
  await run(90);
  expect(third.ready).toBe(true);
});

it('a fault that all releases share for a while gives a halted release no further shard', async () => {
  let isShared = false;
  const { run, seen } = await rollout((id) => isShared || id.startsWith('new'));
  await run(125);
  isShared = true;
  await run(15);
  expect(seen.most).toBe(1);
});

it('a halted release takes the shards that no other worker can', async () => {
  const { world, run, first, second } = await rollout((id) => id.startsWith('new'));
  await run(3);
  for (const id of ['old0', 'old1']) await world.outcome(world.joined.get(id)!.close());
  await run(3);
  expect(first.shards().length + second.shards().length).toBe(8);
});

it('a worker that joins during an election does not escape the halt', async () => {
  const { world, run } = await rollout((id) => id.startsWith('new'));
  const { leaderId } = await world.call('cluster.status', {});
  world.kill(world.nodes[['n1', 'n2', 'n3'].indexOf(leaderId!)]!);
  const third = await world.worker('new2', { release: 'v2' });
  await run(15);
  expect(third.ready).toBe(false);
});

it('a hotfix of a halted release becomes ready', async () => {
  const { world, run } = await rollout((id) => id.startsWith('new'));
  const hotfix = await world.worker('fix', { release: 'v3' });
  await run(3);
  expect(hotfix.ready).toBe(true);
});

it('a failure that all releases share fails health, and halts nothing', async () => {
  const { world, second } = await rollout(() => true);
  expect([second.ready, await failingChecks(world)]).toEqual([
    true,
    { requests: expect.not.stringContaining('halted') },
  ]);
});

it('a release that fails half of its requests goes on', async () => {
  const { world, second } = await rollout((id, request) => id.startsWith('new') && request % 2 === 0);
  expect([second.ready, await failingChecks(world)]).toEqual([true, {}]);
});

it('a new release without requests does not halt the old one', async () => {
  const { world, run } = await rollout(() => true);
  await world.worker('idle', { release: 'v3', onActivate: fail });
  await run(5);
  expect((await failingChecks(world))['requests']).not.toContain('halted');
});

it('a halted release is passed over when an old worker stops, and for balance', async () => {
  const { world, run, first, second } = await rollout((id) => id.startsWith('new'));
  await run(1);
  await world.outcome(world.joined.get('old0')!.close());
  await run(3);
  const before = first.shards().length;
  await world.worker('old2', { release: 'v1' });
  await world.outcome(world.joined.get('old1')!.close());
  await run(130);
  expect(first.shards().length).toBeLessThanOrEqual(before);
  expect(second.shards()).toEqual([]);
});

it('health names one worker that fails its requests', async () => {
  const { world } = await rollout((id) => id === 'old0');
  expect((await failingChecks(world))['requests']).toContain('fail on worker old0');
});
