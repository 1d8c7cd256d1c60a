import { describe, expect, it } from 'vitest';
import { shares } from '../../../../placement/layout/input/shares.ts';

function of(
  total: number,
  weights: number[],
  caps: number[] = weights.map(() => 0x7fffffff),
  live = weights.map(() => 1),
) {
  const { floor, ceiling } = shares(total, {
    live: Uint8Array.from(live),
    weight: Int32Array.from(weights),
    cap: Int32Array.from(caps),
  });
  return { floor: [...floor], ceiling: [...ceiling] };
}

describe('shares', () => {
  it('are equal for equal weights, with floor and ceiling one apart if the total does not divide', () => {
    expect(of(12, [1, 1, 1])).toEqual({ floor: [4, 4, 4], ceiling: [4, 4, 4] });
    expect(of(13, [1, 1, 1])).toEqual({ floor: [4, 4, 4], ceiling: [5, 5, 5] });
  });

  it('follow weights', () => {
    expect(of(12, [2, 1, 1])).toEqual({ floor: [6, 3, 3], ceiling: [6, 3, 3] });
    expect(of(5, [2, 1, 1])).toEqual({ floor: [2, 1, 1], ceiling: [3, 2, 2] });
  });

  it('leave out brokers that are not live', () => {
    expect(of(12, [1, 1, 1], undefined, [1, 0, 1])).toEqual({
      floor: [6, 0, 6],
      ceiling: [6, 0, 6],
    });
    expect(of(3, [1], undefined, [0])).toEqual({ floor: [0], ceiling: [0] });
  });

  it('give a capped broker its cap and divide the rest, again if that fills another broker', () => {
    expect(of(12, [1, 1, 1], [2, 9, 9])).toEqual({ floor: [2, 5, 5], ceiling: [2, 5, 5] });
    // 30 in three shares is 10, so the first broker gets its cap of 2. Then 28 in two shares is 14, so the
    // second gets its cap of 11.
    expect(of(30, [1, 1, 1], [2, 11, 99])).toEqual({
      floor: [2, 11, 17],
      ceiling: [2, 11, 17],
    });
  });

  it('end at the caps if those are below the total', () => {
    expect(of(30, [1, 1], [2, 3])).toEqual({ floor: [2, 3], ceiling: [2, 3] });
  });
});
