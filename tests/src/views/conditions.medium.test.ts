import { describe, expect, it } from 'vitest';
import { shardOf } from '../../../src/client/keys.ts';
import { unservedFields } from '../../../src/client/session/unserved-report.ts';
import { EvenkeelError } from '../../../src/errors.ts';
import { cutOff, played, SCENES, SHARED } from '../../support/condition-scenes.ts';
import { ServiceWorld } from '../../support/worlds/service-world.ts';

const LOCAL = { consistency: 'local' } as const;
const KEYS = [...new Map(Array.from({ length: 99 }, (_, n) => [shardOf(`k${n}`, 8), `k${n}`])).values()];

/** Returns how many of the eight shards answer a request through a router. */
async function answering(world: ServiceWorld): Promise<number> {
  const router = await world.router({ resources: ['jobs'] });
  const sent = KEYS.map((key) =>
    router.send(
      'jobs',
      key,
      ({ leader }) => {
        const worker = world.joined.get(leader);
        if (worker?.process.alive !== true) throw new EvenkeelError('unavailable', 'nothing listens');
        return worker.run('jobs', key, () => true);
      },
      { timeoutMs: 2_000 },
    ),
  );
  return (await world.outcome(Promise.allSettled(sent))).filter(({ status }) => status === 'fulfilled')
    .length;
}

it('the unwanted shards of a service do not hide the blocked shards of another resource', async () => {
  const world = await played(SCENES.find(({ name }) => name.includes('restarted without the resource'))!);
  await world.call('resource.create', { name: 'orders', shards: 2, replicationFactor: 1 });
  await world.advance(20_000);
  const { checks } = await world.call('cluster.health', LOCAL);
  expect(checks.find(({ name }) => name === 'placement')?.findings).toMatchObject([
    { fields: { shards: 2 } },
  ]);
});

it('a new Raft leader does not call the shards of an owner served that it has never heard', async () => {
  const world = await ServiceWorld.start();
  const [, lost] = await world.workers(['w1', 'w2']);
  await world.advance(5_000);
  const old = world.leader(world.nodes)!;
  const others = world.nodes.filter((life) => life !== old);
  world.kill(old);
  lost.process.kill();
  await world.until('a new leader', () => world.leader(others) !== undefined);
  await world.advance(2_000);
  const { conditions = {} } = await world.call('shard.list', { resource: 'jobs' });
  expect(Object.values(conditions)).toMatchObject(
    Array.from({ length: 4 }, () => ({ condition: 'unknown' })),
  );
});

describe('every surface says the same', () => {
  it.each(SCENES)('when $name', async (scene) => {
    const { cause, condition, shards, answers } = scene;
    const world = await played(scene);
    expect(await answering(world)).toBe(answers ? 8 : 8 - shards);

    const { conditions = {} } = await world.call('shard.list', { ...LOCAL, resource: 'jobs' });
    expect(Object.values(conditions)).toEqual(
      Array(cause ? shards : 0).fill(expect.objectContaining({ cause, condition })),
    );
    const isWell = condition === 'served' || condition === 'unwanted';
    const unhealthy = await world.call('shard.list', { ...LOCAL, unhealthy: true });
    expect(unhealthy.items).toHaveLength(isWell ? 0 : shards);
    const [shard = 'stream:jobs/0'] = Object.keys(conditions);
    expect((await world.call('shard.show', { ...LOCAL, shard })).condition).toMatchObject({
      cause,
      condition,
    });
    const [counts] = (await world.call('placement.replication', { ...LOCAL, resource: 'jobs' })).items;
    expect(counts?.conditions).toMatchObject({ [condition]: shards });

    const { healthy, checks } = await world.call('cluster.health', LOCAL);
    expect(healthy).toBe(isWell);
    const leaders = checks.find(({ name }) => name === 'leaders');
    expect([leaders?.ok, leaders?.unknown]).toEqual([isWell, condition === 'unknown' || undefined]);
    if (!isWell && cause !== 'no_quorum')
      expect(leaders?.findings).toMatchObject([{ code: cause, fields: { shards } }]);
    expect(await world.outcome(world.nodes[0]!.running.metricsText!())).toContain(
      `evenkeel_shards{condition="${condition}",node="n1"} ${shards}\n`,
    );

    const resolved = world.admin.call('resolve', { ...LOCAL, name: 'jobs', shard: Number(shard.at(-1)) });
    expect(
      await world.outcome(
        resolved.then(
          (answer) => answer.condition?.cause,
          (error) => error.data.shardCause,
        ),
      ),
    ).toBe(cause);
  });
});

it("the first line of a handler's error reaches explain and health as text, also under a new Raft leader", async () => {
  const world = await played(SCENES.find(({ cause }) => cause === 'handler_fails')!);
  world.kill(world.leader(world.nodes)!);
  await world.advance(6_000);
  const error = 'no `database`\\u001b[2J';
  const { condition, place } = await world.call('shard.explain', { shard: 'stream:jobs/0' });
  expect(condition).toMatchObject({ error, forMs: expect.toSatisfy((ms: number) => ms > 20_000) });
  expect(place.join()).not.toMatch(/serves it|cop(y|ies)/);
  expect(
    (await world.call('cluster.health', {})).checks.find(({ name }) => name === 'leaders')?.detail,
  ).toContain(error);
});

it('a slow activation is starting at first, and health passes', async () => {
  const world = await ServiceWorld.start();
  const worker = await world.worker('w1', { onActivate: () => new Promise(() => {}) });
  await world.until('its shards', () => worker.shards().length === 8);
  await world.advance(3_000);
  const { condition } = await world.call('shard.show', { shard: 'stream:jobs/0' });
  expect([condition?.condition, condition?.cause, (await world.call('cluster.health', {})).healthy]).toEqual([
    'starting',
    'activating',
    true,
  ]);
});

it('the shards of an owner that has died are in doubt within two seconds', async () => {
  const world = await ServiceWorld.start();
  const [dead] = await world.workers(['w1', 'w2']);
  dead.process.kill();
  await world.advance(2_000);
  const { checks } = await world.call('cluster.health', {});
  expect(checks.find(({ name }) => name === 'leaders')).toMatchObject({
    unknown: true,
    findings: [{ code: 'owner_disconnected' }],
  });
});

it('a heartbeat names at most 1,000 shards in 32 groups, with 200 characters of an error', () => {
  const shards = Array.from(
    { length: 1_001 },
    (_, n) =>
      ({ shard: `stream:s/${n}`, cause: 'handler_fails', forMs: 1, error: `${n}`.repeat(300) }) as const,
  );
  const { unserved = [], moreUnserved } = unservedFields(shards);
  expect([unserved.flatMap((group) => Object.keys(group.shards)).length, moreUnserved]).toEqual([
    1_000,
    true,
  ]);
  expect(unserved.length).toBeLessThanOrEqual(32);
  expect(unserved[0]?.error).toHaveLength(200);
});

describe('workers that return from a silence', () => {
  const IDS = ['w1', 'w2', 'w3', 'w4'] as const;

  it.each([1, 2, 3])(
    'keep their non-exclusive shards and their state if nobody has replaced them (seed %i)',
    async (seed) => {
      const world = await ServiceWorld.start(seed);
      let loads = 0;
      const workers = await world.workers([...IDS], { ...SHARED, onActivate: () => void loads++ });
      await world.advance(5_000);
      const owned = () => workers.map((worker) => worker.shards().map(({ shard, epoch }) => [shard, epoch]));
      const before = [owned(), loads];
      cutOff(world, IDS);
      await world.advance(15_000);
      expect((await world.call('broker.list', {})).items.map(({ lifecycle }) => lifecycle)).toEqual(
        IDS.map(() => 'down'),
      );
      cutOff(world, IDS, false);
      await world.advance(30_000);
      expect([owned(), loads]).toEqual(before);
      expect((await world.call('cluster.health', {})).healthy).toBe(true);
    },
  );

  it('own no exclusive shard that another worker has taken, at any moment', async () => {
    const world = await ServiceWorld.start();
    const [away, other] = await world.workers(['w1', 'w2']);
    cutOff(world, ['w1']);
    await world.until('a failover', () => other.shards().length === 8);
    cutOff(world, ['w1'], false);
    await world.until(
      'its share',
      () => {
        expect(away.shards().length + other.shards().length).toBeLessThanOrEqual(8);
        return away.shards().length === 4;
      },
      60_000,
    );
    expect((await world.call('broker.show', { id: 'w1' })).broker.incarnation).toBe(1);
  });
});

it('a deploy is named by status and health, and by the worker that it keeps shards from', async () => {
  const world = await ServiceWorld.start();
  await world.workers(['w1', 'w2'], { release: 'v1' });
  const fresh = await world.worker('w3', { release: 'v2' });
  expect((await world.call('cluster.health', {})).checks.flatMap(({ findings }) => findings)).toContainEqual({
    code: 'release_untried',
    fields: { release: 'v2', workers: 1, damped: 0 },
  });
  await world.until('the end of the trial', () => fresh.ready);
  const deploy = {
    resource: 'stream:jobs',
    release: 'v2',
    arrived: 1,
    replaced: 2,
    leftMs: expect.any(Number),
  };
  expect((await world.call('placement.status', {})).deploys).toEqual([deploy]);
  expect((await world.call('cluster.status', {})).deploys).toEqual([deploy]);
  expect((await world.call('broker.list', {})).items.map(({ waitsFor }) => waitsFor)).toEqual([
    [deploy],
    [deploy],
    undefined,
  ]);
  expect((await world.call('cluster.health', {})).checks).toContainEqual(
    expect.objectContaining({ name: 'deploy', ok: true, findings: [{ code: 'deploy', fields: deploy }] }),
  );
});

it('without a quorum, resolve still names no owner that has stopped', async () => {
  const world = await played(SCENES.find(({ cause }) => cause === 'scaled_to_zero')!);
  world.nodes.slice(1).forEach((life) => world.kill(life));
  await world.advance(10_000);
  const asked = world.call('resolve', { name: 'jobs', key: 'k', ...LOCAL });
  await expect(asked).rejects.toMatchObject({ code: 'unavailable' });
});
