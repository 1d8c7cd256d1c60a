import { describe, expect, it } from 'vitest';
import type { IncomingShard, WorkerOptions } from '../../../../src/client/index.ts';
import { sleep } from '../../../../src/platform/waits.ts';
import { ServiceWorld } from '../../../support/worlds/service-world.ts';

const SHARDS = 60;
const WORKERS = 10;

async function fleet() {
  const world = await ServiceWorld.start();
  const running = new Map<string, Awaited<ReturnType<typeof world.worker>>>();
  let ownerships = 0;
  const start = async (id: string, release: string): Promise<void> => {
    const options = { release, resources: { jobs: { shards: SHARDS } }, onShard: () => ownerships++ };
    running.set(id, await world.worker(id, options));
  };
  const stop = async (id: string): Promise<void> => {
    await world.outcome(running.get(id)!.close());
    running.delete(id);
  };
  const counts = (): number[] => [...running.values()].map((worker) => worker.shards().length);
  const isLevel = (): boolean =>
    counts().reduce((sum, n) => sum + n) === SHARDS && Math.max(...counts()) - Math.min(...counts()) <= 1;
  /** Returns the moves for each shard since the last call. */
  const moves = async (): Promise<number> => {
    for (let s = 0; s < 30 && !isLevel(); s++) await world.advance(1_000);
    expect(counts()).toSatisfy(isLevel);
    const each = ownerships / SHARDS;
    ownerships = 0;
    return each;
  };
  for (let n = 0; n < WORKERS; n++) await start(`old${n}`, 'v1');
  await moves();
  return { world, running, start, stop, moves };
}

describe('a deploy', () => {
  it.each([
    { batch: 1, stepMs: 2_000 },
    { batch: 3, stepMs: 15_000 },
  ])('that starts $batch at a time, $stepMs ms apart, moves each shard once', async ({ batch, stepMs }) => {
    const { world, start, stop, moves } = await fleet();
    for (let first = 0; first < WORKERS; first += batch) {
      const numbers = Array.from({ length: Math.min(batch, WORKERS - first) }, (_, n) => first + n);
      for (const n of numbers) await start(`new${n}`, 'v2');
      await world.advance(stepMs);
      for (const n of numbers) await stop(`old${n}`);
    }
    expect(await moves()).toBeLessThanOrEqual(1.1);
  });

  it.each([
    { prefix: 'new', stepMs: 2_000 },
    { prefix: 'old', stepMs: 15_000 },
  ])(
    'that stops a worker first and starts $prefix ids, $stepMs ms apart, costs a fifth more',
    async ({ prefix, stepMs }) => {
      const { world, start, stop, moves } = await fleet();
      for (let n = 0; n < WORKERS; n++) {
        await stop(`old${n}`);
        await world.advance(500);
        await start(`${prefix}${n}`, 'v2');
        await world.advance(stepMs);
      }
      expect(await moves()).toBeLessThanOrEqual(1.25);
    },
  );

  it('turns round in a rollback, and gives a canary that stays its share', async () => {
    const { world, running, start, stop, moves } = await fleet();
    for (const n of [0, 1]) await start(`new${n}`, 'v2').then(() => stop(`old${n}`));
    await start('back', 'v1');
    await stop('new0');
    await world.advance(1_000);
    expect([running.get('back')?.shards().length, running.get('new1')?.shards().length]).toEqual([6, 6]);
    await start('canary', 'v2');
    await start('autoscaled', 'v1');
    await stop('old2');
    await world.advance(110_000);
    expect([running.get('canary')?.shards().length, running.get('autoscaled')?.shards().length]).toEqual([
      6, 0,
    ]);
    await moves();
    await start('later', 'v1');
    await world.until('its share', () => running.get('later')?.shards().length === 5);
  });
});

describe('onPrepare', () => {
  async function pair(onPrepare: (shard: IncomingShard, pause: (ms: number) => Promise<void>) => unknown) {
    const world = await ServiceWorld.start();
    const [old] = await world.workers(['old']);
    const given: unknown[] = [];
    const options: Partial<WorkerOptions> = {
      prepareMs: 3_000,
      onPrepare: (shard) => onPrepare(shard, (ms) => sleep(old.process.clock, ms)),
      onActivate: ({ prepared }) => void given.push(prepared),
    };
    return { world, old, given, next: await world.worker('next', options) };
  }

  it('runs while the old owner serves, and hands its result to onActivate', async () => {
    const { world, old, next, given } = await pair(({ from, shard }, pause) =>
      pause(1_000).then(() => `${from}/${shard}`),
    );
    let gapMs = 0;
    const closed = world.advance(0).then(async () => {
      for (let ms = 0; ms < 2_500; ms += 10) {
        await world.advance(10);
        if (old.shards().length + next.shards().length < 8) gapMs += 10;
      }
    });
    await closed;
    expect(gapMs).toBeLessThan(200);
    await world.outcome(old.close());
    await world.until('all shards', () => given.length === 8);
    expect(given.map(String).toSorted()).toEqual(Array.from({ length: 8 }, (_, n) => `old/${n}`));
  });

  it.each([
    ['hangs', () => new Promise(() => {}), 'has not returned within 3000 ms'],
    ['throws', () => Promise.reject(new Error('no database')), 'no database'],
  ])('that %s holds no shard back', async (_, handler, message) => {
    const signals: AbortSignal[] = [];
    const { world, next, given } = await pair(({ signal }) => (signals.push(signal), handler()));
    await world.advance(4_000);
    expect(given).toEqual([undefined, undefined, undefined, undefined]);
    expect(signals.map(({ aborted }) => aborted)).toEqual([true, true, true, true]);
    expect(next.errors[0]?.message).toContain(message);
  });

  it('is skipped by a failover', async () => {
    const { world, old, given } = await pair(() => 'warm');
    await world.until('its share', () => given.length === 4);
    old.process.kill();
    await world.until('all shards', () => given.length === 8);
    expect(given).toEqual([...Array(4).fill('warm'), ...Array(4).fill(undefined)]);
  });
});
