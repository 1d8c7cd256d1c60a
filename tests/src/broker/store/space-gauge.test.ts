import { expect, it } from 'vitest';
import { SpaceGauge } from '../../../../src/broker/store/space-gauge.ts';
import { SpaceRelief } from '../../../../src/broker/store/space-relief.ts';
import type { Disk } from '../../../../src/platform/disk/disk.ts';
import { VirtualClock } from '../../../support/fakes/virtual-clock.ts';

const MIB = 2 ** 20;

async function gaugeOf(mib: { free: number | null; used: number; keepFree?: number }) {
  const clock = new VirtualClock();
  const disk = {
    freeBytes: async () => mib.free && mib.free * MIB,
    usedBytes: async () => mib.used * MIB,
  } as unknown as Disk;
  const gauge = new SpaceGauge({ disk, dataDir: 'data', clock, keepFreeBytes: (mib.keepFree ?? 0) * MIB });
  await gauge.measure();
  return { gauge, clock, mib };
}

it.each([
  [{ used: 10_000, free: 1_385 }, 'ok'],
  [{ used: 10_000, free: 1_383 }, 'low'],
  [{ used: 10_000, free: 289 }, 'low'],
  [{ used: 10_000, free: 287 }, 'full'],
  [{ used: 10_000, free: 191 }, 'exhausted'],
  [{ used: 0, free: 20 }, 'ok'],
  [{ used: 30, free: 50 }, 'full'],
  [{ used: 0, free: 900, keepFree: 1_000 }, 'low'],
  [{ used: 10_000, free: null }, 'ok'],
])('a disk with %j MiB is %s', async (mib, space) => {
  expect((await gaugeOf(mib)).gauge.judge()).toBe(space);
});

it('counts the writes since its last measurement', async () => {
  const { gauge } = await gaugeOf({ used: 1_000, free: 600 });
  gauge.noteWrite(320 * MIB);
  expect(gauge.judge()).toBe('full');
});

it('measures again without being told, and is full until there is a little more than the reserve', async () => {
  const { gauge, clock, mib } = await gaugeOf({ used: 1_000, free: 280 });
  const seen = [];
  for (const free of [300, 310]) {
    mib.free = free;
    await clock.advance(2_000);
    gauge.judge();
    await clock.settle();
    seen.push(gauge.judge());
  }
  expect(seen).toEqual(['full', 'low']);
});

it.each([
  [{ used: 30, free: 50 }, 0],
  [{ used: 30, free: 36 }, 0],
  [{ used: 30, free: 20 }, 18],
  [{ used: 10_000, free: 190 }, 0],
  [{ used: 10_000, free: 20 }, 9_988],
])('with %j MiB, a compaction is hurried if %i MiB are dead', async (mib, dead) => {
  const { gauge, clock } = await gaugeOf(mib);
  const asked: number[] = [];
  new SpaceRelief(gauge, clock, (leastBytes) => (asked.push(leastBytes / MIB), null)).judge();
  expect(asked).toEqual([dead]);
});
