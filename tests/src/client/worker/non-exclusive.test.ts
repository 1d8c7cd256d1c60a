import { describe, expect, it } from 'vitest';
import { ownerHeaders, type Target } from '../../../../src/client/index.ts';
import { CuttableNet } from '../../../../src/testing/cuttable-net.ts';
import { ServiceWorld } from '../../../support/worlds/service-world.ts';

const sessions = { shards: 2, exclusive: false };

function stallNodes(world: ServiceWorld): () => void {
  for (const { process } of world.nodes) process.stall();
  return () => world.nodes.forEach(({ process }) => process.resume(true));
}

const cuttable = (world: ServiceWorld, name: string) =>
  new CuttableNet(world.connection(world.process(name)).net);

describe('a worker of a non-exclusive resource', () => {
  it('serves through an outage of the nodes, unsure, and restarts no handler', async () => {
    const world = await ServiceWorld.start();
    let starts = 0;
    const [w1] = await world.workers(['w1'], { resources: { sessions }, onShard: () => void starts++ });
    const owned = w1.owns('sessions', 'a');
    expect(owned?.sure).toBe(true);
    const resume = stallNodes(world);
    await world.advance(12_000);
    expect([w1.owns('sessions', 'a'), owned?.sure, w1.state]).toEqual([owned, false, 'serving']);
    expect(await w1.run('sessions', 'a', ({ sure, signal }) => [sure, signal.aborted])).toEqual([
      false,
      false,
    ]);
    expect(w1.errors).toMatchObject([
      { message: expect.stringContaining('serves its shards without being sure') },
    ]);
    resume();
    await world.until('a lease', () => owned?.sure === true);
    await world.advance(7_000);
    expect([starts, owned?.signal.aborted]).toEqual([2, false]);
  });

  it('stops only its exclusive shards without a lease', async () => {
    const world = await ServiceWorld.start();
    const [w1] = await world.workers(['w1'], { resources: { sessions, jobs: { shards: 2 } } });
    const job = w1.owns('jobs', 'a');
    stallNodes(world);
    await world.advance(3_500);
    expect([job?.signal.aborted, job?.sure, w1.state]).toEqual([true, true, 'withoutLease']);
    expect(w1.shards().map(({ resource }) => resource)).toEqual(['sessions', 'sessions']);
    expect(w1.errors[0]?.message).toContain('has stopped its exclusive shards');
  });

  it('gives its shards up once it learns that the cluster has gone on without it', async () => {
    const world = await ServiceWorld.start();
    const net = cuttable(world, 'w1');
    const w1 = await world.worker('w1', { resources: { sessions }, net });
    await world.until('its shards', () => w1.shards().length === 2);
    const w2 = await world.worker('w2', { resources: { sessions } });
    const before = w1.shards();
    net.cut();
    await world.until('the failover', () => w2.shards().length === 2);
    expect(w1.shards().map(({ sure }) => sure)).toEqual([false, false]);
    net.mend();
    await world.until('the aborts', () => before.every(({ signal }) => signal.aborted), 3_000);
  });

  it.each([
    [undefined, true, 0, ''],
    [undefined, false, 2, ''],
    [false, true, 0, 'run `evenkeel resource alter stream:sessions --no-exclusive`'],
    [true, false, 0, 'the cluster has it as not exclusive'],
  ])(
    'that declares %s, where the cluster has %s, keeps %d shards',
    async (declared, exclusive, kept, report) => {
      const world = await ServiceWorld.start();
      await world.outcome(
        (await world.worker('creator', { resources: { sessions: { shards: 2 } } })).close(),
      );
      const [w1] = await world.workers(['w1'], {
        resources: { sessions: { shards: 2, exclusive: declared } },
      });
      if (!exclusive) await world.call('resource.alter', { name: 'sessions', exclusive });
      await world.advance(100);
      expect(w1.errors).toMatchObject(report === '' ? [] : [{ message: expect.stringContaining(report) }]);
      stallNodes(world);
      await world.advance(4_000);
      expect(w1.shards()).toHaveLength(kept);
    },
  );
});

it('a router that is cut off learns each newer owner from a refusal, and does not cling to it', async () => {
  const world = await ServiceWorld.start();
  const resources = { jobs: { shards: 1 } };
  const w1 = await world.worker('w1', { resources });
  await world.until('the shard', () => w1.shards().length === 1);
  const workers = {
    w1,
    w2: await world.worker('w2', { resources }),
    w3: await world.worker('w3', { resources }),
  };
  const net = cuttable(world, 'router');
  const router = await world.router({ resources: ['jobs'], net });
  net.cut();
  const move = async (to: keyof typeof workers) => {
    await world.call('move.start', { shard: 'jobs/0', to });
    await world.until('the move', () => workers[to].shards().length === 1);
  };
  const workerOf = ({ leader }: Target) => workers[leader as keyof typeof workers];

  await move('w2');
  const direct = router.send('jobs', 'a', (target) => workerOf(target).run('jobs', 'a', () => target.leader));
  expect(await world.outcome(direct)).toBe('w2');

  await move('w3');
  const overHttp = router.send('jobs', 'a', (target) => {
    const worker = workerOf(target);
    const headers = ownerHeaders(worker.ownerOf('jobs', 'a'));
    return new Response(worker.id, { status: worker.owns('jobs', 'a') ? 200 : 421, headers });
  });
  expect(await (await world.outcome(overHttp)).text()).toBe('w3');
  expect(router.route('jobs', 'a')).toMatchObject({
    address: 'http://w3',
    epoch: workers.w3.shards()[0]?.epoch,
  });

  let attempts = 0;
  const inCircles = router.send(
    'jobs',
    'a',
    ({ leader }) => {
      attempts++;
      return new Response('', {
        status: 421,
        headers: ownerHeaders(leader === 'w1' ? { leader: 'w2', epoch: 99 } : null),
      });
    },
    { timeoutMs: 1_000 },
  );
  await expect(world.outcome(inCircles)).rejects.toMatchObject({ code: 'deadline_exceeded' });
  expect(attempts).toBeLessThan(30);
});
