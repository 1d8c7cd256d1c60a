import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { StoreMark } from '../../../../src/broker/store/mark.ts';
import type { Disk, FixedFile } from '../../../../src/platform/disk/disk.ts';
import { ManualDisk } from '../../../support/fakes/manual-disk.ts';
import { scaled } from '../../../support/scale.ts';

/** A file whose next write may be torn by a power cut. */
class TornFile {
  bytes = new Uint8Array(8_192);
  /** How many bytes of the next write reach the disk; `null` for all of them. */
  tearAt: number | null = null;
  /** Of each write, whether it was synced. */
  readonly synced: boolean[] = [];

  readonly disk = { openFixedFile: async () => this.#file() } as unknown as Disk;

  #file(): FixedFile {
    return {
      read: async () => this.bytes.slice(),
      writeAt: async (offset, data, { sync }) => {
        this.synced.push(sync);
        this.bytes.set(data.subarray(0, this.tearAt ?? data.length), offset);
      },
      close: async () => {},
    };
  }
}

async function open(file: TornFile): Promise<{ mark: StoreMark; value: number | null }> {
  return await StoreMark.open(file.disk, 'mark', (error) => {
    throw error;
  });
}

/** Each run raises the number of writes step by step and ends with a power cut during the last one. */
const runs = fc.array(
  fc.record({
    steps: fc.array(fc.integer({ min: 1, max: 3 }), { minLength: 1, maxLength: 4 }),
    tearAt: fc.integer({ min: 0, max: 12 }),
  }),
  { minLength: 1, maxLength: 6 },
);

test('the mark can be read after any number of power cuts, each in the middle of a write', async () => {
  await fc.assert(
    fc.property(runs, async (plan) => {
      const file = new TornFile();
      let writes = 0;
      let whole = 0;
      for (const { steps, tearAt } of plan) {
        const { mark, value } = await open(file);
        expect(value).toBeGreaterThanOrEqual(whole);
        expect(value).toBeLessThanOrEqual(writes);
        whole = value ?? 0;
        for (const [n, step] of steps.entries()) {
          if (n > 0) whole = writes;
          writes += step;
          file.tearAt = n === steps.length - 1 ? tearAt : null;
          mark.raise(writes);
          await new Promise((resolve) => setImmediate(resolve));
        }
        file.tearAt = null;
      }
      expect((await open(file)).value).toBeGreaterThanOrEqual(whole);
    }),
    { numRuns: scaled(60) },
  );
});

test('one raise in 256 is synced, also where the number jumps over the one that is due', async () => {
  const file = new TornFile();
  const { mark } = await open(file);
  for (const writes of [255, 300, 511, 512, 900]) {
    mark.raise(writes);
    await new Promise((resolve) => setImmediate(resolve));
  }
  expect(file.synced).toEqual([false, true, false, true, true]);
});

test.each([
  [0, 3],
  [4_096, 2],
])('a mark raised to 1, 2 and 3 whose slot at byte %d is damaged counts %d', async (at, value) => {
  const file = new TornFile();
  const { mark } = await open(file);
  for (const writes of [1, 2, 3]) {
    mark.raise(writes);
    await new Promise((resolve) => setImmediate(resolve));
  }
  file.bytes[at + 10] = 0xff;
  expect((await open(file)).value).toBe(value);
});

test('a mark file that is cut short cannot be read', async () => {
  const file = new TornFile();
  file.bytes = new Uint8Array(11);
  expect((await open(file)).value).toBeNull();
});

test('a mark that could not be written says so once, and writes no more', async () => {
  const disk = new ManualDisk();
  const failures: unknown[] = [];
  const { mark } = await StoreMark.open(disk, 'mark', (error) => failures.push(error));
  disk.overwriting.failure = new Error('cannot write');
  for (const writes of [1, 2]) {
    mark.raise(writes);
    await new Promise((resolve) => setImmediate(resolve));
  }
  expect(failures).toEqual([disk.overwriting.failure]);
});

test('a mark that is given the value that it has still writes the next one', async () => {
  const file = new TornFile();
  const { mark } = await open(file);
  mark.raise(0);
  mark.raise(1);
  await mark.close();
  expect((await open(file)).value).toBe(1);
});
