import { describe, expect, it } from 'vitest';
import { KeyedService } from '../../../support/worlds/keyed-service.ts';

const JOBS = { kind: 'stream', name: 'jobs' } as const;

describe('the deletion of a resource', () => {
  it.each([
    ['resource.delete', JOBS],
    ['resource.delete', { ...JOBS, dryRun: true }],
    ['resources.delete', { all: true }],
    ['resources.apply', { resources: [], prune: true, all: true }],
  ] as const)('by %s with %j is refused while a worker runs, and names it', async (method, params) => {
    const service = await KeyedService.start({ keys: 20 });
    await expect(service.world.call(method, params)).rejects.toMatchObject({
      code: 'refused',
      message: expect.stringContaining('stream:jobs is still served by worker w1'),
    });
    expect(await service.countLost()).toBe(0);
  });

  it('is accepted as soon as the workers have stopped', async () => {
    const service = await KeyedService.start({ keys: 20, workers: 2 });
    expect(await service.countLost()).toBe(0);
    await service.world.call('resource.delete', JOBS);
    expect((await service.world.call('resource.list', {})).items).toEqual([]);
  });

  it.each([false, true])('waits for the lease of an evicted worker (dry run: %s)', async (dryRun) => {
    const { world } = await KeyedService.start({ keys: 20 });
    await world.call('broker.evict', { id: 'w1', force: true });
    await expect(world.call('resource.delete', { ...JOBS, dryRun })).rejects.toThrow(
      /worker w1 may serve stream:jobs for another \d s/,
    );
    await world.advance(7_000);
    await world.call('resource.delete', { ...JOBS, dryRun });
  });
});

describe('an evicted worker', () => {
  async function evict(exclusive: boolean, trouble: 'hangs' | null = null) {
    const service = await KeyedService.start({ keys: 200, workers: 2, pool: 10, exclusive });
    const own = service.keys.filter((key) => service.workers[0]!.owns('jobs', key) !== null);
    service.queryMs = 100;
    service.trouble = (worker) => (worker === 'w1' ? trouble : null);
    await service.world.call('broker.evict', { id: 'w1' });
    return { service, own };
  }

  it.each([true, false])(
    'stops serving at its next heartbeat, and saves (exclusive: %s)',
    async (exclusive) => {
      const { service, own } = await evict(exclusive);
      await service.world.advance(1_500);
      expect(service.shares[0]).toBe(0);
      await service.untilShares([0, 8]);
      await service.world.advance(3_000);
      expect(own.filter((key) => service.stored.get(key) !== 1)).toEqual([]);
      expect(service.errors.join()).toContain('was evicted by an operator');
    },
  );

  it('joins again after a readmission, also if its saves hang', async () => {
    const { service } = await evict(true, 'hangs');
    await service.untilShares([0, 8]);
    service.trouble = () => null;
    await service.world.call('broker.readmit', { id: 'w1' });
    await service.untilShares([4, 4]);
    expect(service.errors.join()).toContain('state may be lost');
  });
});
