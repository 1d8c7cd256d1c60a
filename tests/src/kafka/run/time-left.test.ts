import { expect, it } from 'vitest';
import { logDirsOf } from '../../../../src/kafka/input/log-dirs.ts';
import { ByteMeter } from '../../../../src/kafka/run/progress/byte-meter.ts';
import type { Step } from '../../../../src/kafka/steps.ts';

const RATE = 50e6;

/** Plays batches that take a second and the time of their copy. Returns each estimate divided by the true time left. */
function errorsFor(sizes: readonly number[], speed = RATE): number[] {
  const steps = sizes.map((_, partition): Step => ({
    name: String(partition),
    kind: 'copy',
    moves: [{ topic: 't', partition, from: [1], to: [2] }],
  }));
  const partitions = sizes.map((size, number) => ({ partition: `t-${number}`, size }));
  const meter = new ByteMeter();
  meter.measure(
    steps.flatMap(({ moves }) => moves),
    logDirsOf([{ broker: 1, logDirs: [{ partitions }] }]),
  );
  let nowMs = 0;
  meter.sample(nowMs);
  const estimates = steps.map((step, at) => {
    meter.begin(steps.slice(at), nowMs, RATE);
    nowMs += 1_000 + (1_000 * sizes[at]!) / speed;
    meter.arrived(step.moves[0]!);
    meter.end(nowMs);
    return { atMs: nowMs, leftMs: meter.progress.leftMs };
  });
  expect(estimates.at(-1)!.leftMs).toBeNull();
  return estimates.slice(1, -1).map(({ atMs, leftMs }) => (leftMs ?? 0) / (nowMs - atMs));
}

const times = (count: number, size: number) => Array<number>(count).fill(size);

it.each([
  ['nearly empty batches before a large one', [...times(127, 1_000), 200e6], RATE],
  ['empty batches after a large one', [1e9, ...times(127, 0)], RATE],
  ['only empty batches', times(20, 0), RATE],
  ['equal batches below the throttle', times(20, 1e9), RATE / 10],
  ['hours of batches below the throttle', times(4, 20e9), RATE / 10],
  ['equal batches without a throttle', times(20, 10e9), RATE * 10],
])('the time left is right within about a factor of two for %s', (_, sizes, speed) => {
  expect(errorsFor(sizes, speed).filter((ratio) => ratio < 0.49 || ratio > 2)).toEqual([]);
});
