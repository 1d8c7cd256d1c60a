import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import type { KeyRange } from '../../../../src/platform/disk/disk.ts';
import { Reclaimer } from '../../../../src/platform/disk/reclaimer.ts';
import { sleep } from '../../../../src/platform/waits.ts';
import { VirtualClock } from '../../../support/fakes/virtual-clock.ts';
import { scaled } from '../../../support/scale.ts';

const MIB = 2 ** 20;
const keyOf = (at: number): Uint8Array => Uint8Array.of(at >> 8, at & 255);
const placeOf = (key: Uint8Array): number => Buffer.from(key).readUInt16BE();

/** A store of logs with one key for each MiB. Each log is given as its dead and then its live MiB. */
function storeOf(logs: readonly (readonly [dead: number, live: number])[]) {
  const clock = new VirtualClock({ thorough: true });
  const keys: ('dead' | 'live' | 'freed')[] = [];
  const within = ({ gte, lt }: KeyRange) =>
    keys.slice(placeOf(gte), placeOf(lt)).filter((key) => key !== 'freed');
  const compacted: number[] = [];
  const faults = { failures: 0, compactionMs: 0 };
  const reclaimer = new Reclaimer(
    {
      sizeOf: async (range) => within(range).length * MIB,
      async compact(range) {
        if (faults.failures-- > 0) throw new Error('input/output error');
        if (faults.compactionMs > 0) await sleep(clock, faults.compactionMs);
        compacted.push(within(range).length);
        for (let at = placeOf(range.gte); at < placeOf(range.lt); at++)
          if (keys[at] === 'dead') keys[at] = 'freed';
      },
    },
    clock,
  );
  const add = ([dead, live]: readonly [number, number]) => {
    reclaimer.add({ gte: keyOf(keys.length), lt: keyOf(keys.length + dead) });
    keys.push(...Array(dead).fill('dead'), ...Array(live).fill('live'));
  };
  logs.forEach(add);
  const count = (kind: string): number => keys.filter((key) => key === kind).length;
  return { clock, reclaimer, compacted, faults, add, count };
}

it('joins small ranges that lie close together, and leaves a small one that lies apart', async () => {
  const { clock, compacted, count } = storeOf([
    [3, 1],
    [3, 1],
    [3, 500],
    [2, 0],
  ]);
  await clock.advance(2_000);
  expect({ compacted, dead: count('dead') }).toEqual({ compacted: [11], dead: 2 });
});

it('remembers small ranges until they add up', async () => {
  const { clock, add, count } = storeOf([[5, 1]]);
  await clock.advance(60_000);
  expect(count('dead')).toBe(5);
  add([5, 1]);
  await clock.advance(2_000);
  expect({ dead: count('dead'), timers: clock.timers }).toEqual({ dead: 0, timers: 0 });
});

it('compacts a range again with the next pass if the first attempt has failed', async () => {
  const { clock, faults, add, count } = storeOf([[20, 100]]);
  faults.failures = 1;
  await clock.advance(2_000);
  add([1, 0]);
  await clock.advance(2_000);
  expect(count('dead')).toBe(1);
});

it('compacts for about 3 % of the time while deletions keep coming', async () => {
  const { clock, faults, add, compacted } = storeOf([]);
  faults.compactionMs = 300;
  for (let second = 0; second < 100; second++) {
    add([4, 0]);
    await clock.advance(1_000);
  }
  const busyPart = (compacted.length * faults.compactionMs) / 100_000;
  expect(busyPart).toBeGreaterThan(0.02);
  expect(busyPart).toBeLessThan(0.04);
});

it('hurries only if enough is dead, and can be asked again', async () => {
  const { clock, reclaimer, count } = storeOf([[5, 1]]);
  await clock.advance(2_000);
  expect([reclaimer.hurry(6 * MIB), count('dead')]).toEqual([null, 5]);
  await reclaimer.hurry(5 * MIB);
  expect(count('dead')).toBe(0);
});

it('compacts nothing after it is stopped', async () => {
  const { clock, reclaimer, compacted } = storeOf([[20, 0]]);
  await reclaimer.stop();
  await clock.advance(60_000);
  expect(compacted).toEqual([]);
});

it('leaves fewer dead bytes than the live ones plus 8 MiB, in slices of 64 MiB that free half of their work', () => {
  const size = fc.oneof(fc.nat(10), fc.nat(300));
  return fc.assert(
    fc.property(fc.array(fc.tuple(size, size), { maxLength: 40 }), async (logs) => {
      const { clock, compacted, count } = storeOf(logs);
      await clock.advance(2_000);
      expect(count('dead')).toBeLessThan(count('live') + 8);
      expect(Math.max(0, ...compacted)).toBeLessThanOrEqual(64);
      expect(compacted.reduce((sum, mib) => sum + mib, 0)).toBeLessThanOrEqual(2 * count('freed'));
    }),
    { numRuns: scaled(300) },
  );
});

it('compacts what is not worth the work when it is hurried, and only once', async () => {
  const { reclaimer, count, add } = storeOf([
    [1, 2],
    [1, 500],
  ]);
  await reclaimer.hurry(0);
  expect([count('dead'), reclaimer.hurry(0)]).toEqual([0, null]);
  add([1, 2]);
  await reclaimer.hurry(0);
  expect(count('dead')).toBe(0);
});
