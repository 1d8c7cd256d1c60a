import type { WorkerOptions } from '../../../src/client/index.ts';
import { shardOf } from '../../../src/client/keys.ts';
import { sleep } from '../../../src/platform/waits.ts';
import { ServiceWorld } from './service-world.ts';

export type Options = Partial<WorkerOptions>;

export const jobs = (shards: number): Options => ({ resources: { jobs: { shards } } });
export const ids = (prefix: string, count: number): string[] =>
  Array.from({ length: count }, (_, n) => `${prefix}${n}`);
export const counts = (workers: readonly { shards(): unknown[] }[]): number[] =>
  workers.map((each) => each.shards().length);
export const total = (workers: readonly { shards(): unknown[] }[]): number =>
  counts(workers).reduce((a, b) => a + b, 0);
export const keyOf = (shard: number, shards: number): string =>
  ids('k', 20 * shards).find((key) => shardOf(key, shards) === shard)!;
export const fail = (): never => {
  throw new Error('no database');
};

export async function failingChecks(world: ServiceWorld) {
  const { checks } = await world.call('cluster.health', {});
  return Object.fromEntries(checks.filter(({ ok }) => !ok).map(({ name, detail }) => [name, detail]));
}

export async function parked(world: ServiceWorld): Promise<string[]> {
  const { items } = await world.call('shard.list', {});
  return items.filter((row) => row.parked !== undefined).map(({ shard }) => shard);
}

/** Workers that a supervisor restarts a second after each crash. `isDeadly` is asked when a shard has run for 200 ms. */
export async function supervised(workers: number, shards: number, { newIds = false, seed = 1 } = {}) {
  const world = await ServiceWorld.start(seed);
  const fleet = {
    world,
    crashes: 0,
    release: 'v1',
    lost: [] as number[][],
    isDeadly: (_shard: number, _slot: number): boolean => false,
  };
  const running: Awaited<ReturnType<typeof world.worker<undefined>>>[] = [];
  const restartAtMs = new Map<number, number>();
  const kill = (slot: number): void => {
    if (!running[slot]!.process.alive) return;
    fleet.lost.push(running[slot]!.shards().map(({ shard }) => shard));
    running[slot]!.process.kill();
    fleet.crashes++;
    restartAtMs.set(slot, world.world.nowMs + 1_000);
  };
  const { clock } = world.process('handlers');
  const start = async (slot: number): Promise<void> => {
    running[slot] = await world.worker(newIds ? `w${slot}-${fleet.release}-${fleet.crashes}` : `w${slot}`, {
      ...jobs(shards),
      release: fleet.release,
      async onShard({ shard }) {
        const self = running[slot];
        await sleep(clock, 200);
        if (running[slot] === self && fleet.isDeadly(shard, slot)) kill(slot);
      },
    });
  };
  const alive = () => running.filter(({ process }) => process.alive);
  const run = async (forMs: number): Promise<void> => {
    for (const endMs = world.world.nowMs + forMs; world.world.nowMs < endMs; await world.advance(250))
      for (const [slot, atMs] of restartAtMs)
        if (atMs <= world.world.nowMs && restartAtMs.delete(slot)) await start(slot);
  };
  for (let slot = 0; slot < workers; slot++) await start(slot);
  await run(5_000);
  const slotOf = (shard: number): number =>
    running.findIndex((each) => each.shards().some((own) => own.shard === shard));
  const poison = (...bad: number[]): void => {
    fleet.isDeadly = (shard) => bad.includes(shard);
    bad.map(slotOf).forEach(kill);
  };
  const deploy = async (release: string): Promise<void> => {
    fleet.release = release;
    for (let slot = 0; slot < workers; slot++) {
      await world.outcome(running[slot]!.close());
      await start(slot);
      await run(2_000);
    }
  };
  return Object.assign(fleet, { deploy, run, kill, alive, poison });
}
