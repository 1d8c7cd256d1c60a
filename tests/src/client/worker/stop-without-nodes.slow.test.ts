import { describe, expect, it } from 'vitest';
import { KeyedService } from '../../../support/worlds/keyed-service.ts';

/** Stops a worker whose saves need about 3 s, which is most of a lease. */
async function beginStop() {
  const service = await KeyedService.start({ keys: 600, workers: 2, shards: 32, pool: 10 });
  service.queryMs = 100;
  const old = service.workers[0]!;
  const keys = service.keys.filter((key) => old.owns('jobs', key) !== null);
  return { service, world: service.world, keys, closed: old.close() };
}

describe('a worker that saves before its shards leave', () => {
  it.each([
    ['kill', 100],
    ['kill', 600],
    ['stall', 100],
    ['stall', 600],
  ] as const)('keeps its store busy after a %s of the nodes, %i ms into its stop', async (fault, afterMs) => {
    const { service, world, keys } = await beginStop();
    await world.advance(afterMs);
    for (const { process } of world.nodes) process[fault]();
    await world.advance(3_400 - afterMs);
    expect(keys.filter((key) => !service.stored.has(key))).toHaveLength(0);
  });

  it('takes no more changes once it has lacked a connection for half a second', async () => {
    const { service, world } = await beginStop();
    await world.advance(1_000);
    expect(service.shares[0]).toBeGreaterThan(0);
    for (const { process } of world.nodes) process.kill();
    await world.advance(600);
    expect(service.shares[0]).toBe(0);
  });

  it('hands them over if the nodes return', async () => {
    const { service, world, closed } = await beginStop();
    await world.advance(100);
    for (const { process } of world.nodes) process.stall();
    await world.advance(900);
    for (const { process } of world.nodes) process.resume(true);
    await world.outcome(closed);
    await service.untilShares([0, 32]);
    expect([await service.countLost(), service.errors]).toEqual([0, []]);
  });
});

describe('a stopping worker whose lease ends while saves are open', () => {
  async function stopAlone(effect: 'hangs' | null, afterMs = 0) {
    const service = await KeyedService.start({ keys: 60, pool: 1 });
    const beganAtMs = service.clock.now();
    [service.queryMs, service.trouble] = [100, () => effect];
    for (const { process } of service.world.nodes) process.kill();
    await service.world.advance(afterMs);
    const closed = service.workers[0]!.close();
    return service.world.outcome(closed.then(() => [service.stored.size, service.clock.now() - beganAtMs]));
  }

  it.each([0, 4_000])('waits for them, if it stops %i ms after the nodes', async (afterMs) => {
    const [saved, tookMs] = await stopAlone(null, afterMs);
    expect(saved).toBe(60);
    expect(tookMs).toBeLessThan(7_000 + afterMs);
  });

  it('waits for the nodes for all of its time if they hang', async () => {
    const [, tookMs] = await stopAlone('hangs');
    expect(tookMs).toBeGreaterThan(30_000);
    expect(tookMs).toBeLessThan(35_000);
  });
});
