import { expect, it } from 'vitest';
import { MIN_SAMPLES, trendOf } from '../../../../bench/support/soak/rising.ts';

type Shape = (minute: number) => number;

const SLACK = 1;

/** Samples a shape as a full run does: four times a minute, for 90 minutes. */
function isRising(shape: Shape): boolean {
  const samples = Array.from({ length: 360 }, (_, n) => shape(n / 4));
  return trendOf(samples, SLACK).isRising;
}

const noise: Shape = (minute) => Math.sin(1_000 * minute * minute);
const tooth = (minute: number, period: number): number => (64 * (minute % period)) / period;

it.each<[string, Shape]>([
  ['a flat line', () => 30],
  ['a flat line with noise', (minute) => 30 + 2 * noise(minute)],
  ['a spike at the end', (minute) => (minute > 89 ? 300 : 30)],
  ['a plateau that begins after an hour', (minute) => 10 * Math.min(minute, 61)],
  ['a falling line', (minute) => 100 - minute],
])('%s does not count as rising', (_, shape) => {
  expect(isRising(shape)).toBe(false);
});

it.each([1, 3.3, 7, 11.5, 15])(
  'a saw-tooth of %d minutes does not count as rising at any phase',
  (period) => {
    for (let phase = 0; phase < period; phase += 0.1)
      expect(isRising((minute) => tooth(minute + phase, period) + noise(minute))).toBe(false);
  },
);

it.each<[string, Shape]>([
  ['a slow leak', (minute) => 30 + 0.1 * minute],
  ['a slow leak with noise', (minute) => 30 + 0.15 * minute + noise(minute)],
  ['a leak under a saw-tooth', (minute) => 0.8 * minute + tooth(minute, 11.5)],
  ['a leak that begins after an hour', (minute) => 30 + 0.1 * Math.max(0, minute - 60)],
  ['a leak with one earlier spike', (minute) => (minute === 65 ? 300 : 30 + 0.1 * minute)],
])('%s counts as rising', (_, shape) => {
  expect(isRising(shape)).toBe(true);
});

it('refuses to judge a trend from too few samples', () => {
  const samples = Array.from({ length: MIN_SAMPLES - 1 }, () => 0);
  expect(() => trendOf(samples, SLACK)).toThrow(RangeError);
});
