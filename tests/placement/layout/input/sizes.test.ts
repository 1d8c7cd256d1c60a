import { expect, it } from 'vitest';
import { sizeClassesOf, sizesOf } from '../../../../placement/layout/input/sizes.ts';
import { assignment } from '../../support/rows.ts';

const sized = (sizes: (number | undefined)[]) =>
  sizes.map((sizeBytes, i) =>
    assignment(`stream:s/${i}`, ['b1'], sizeBytes === undefined ? {} : { sizeBytes }),
  );

it('keeps small sizes apart beside a huge one, and takes an unknown size for the median', () => {
  const [one, two, unknown, huge] = sizeClassesOf(sized([1, 2, undefined, 1e15]));
  expect(one).toBeLessThan(two!);
  expect(two).toBeLessThan(huge!);
  expect(unknown).toBe(two);
});

it('takes an unknown size for the median, and gives no size to a shard without data', () => {
  const rows = [...sized([1, 5, undefined, 9, 100]), undefined];
  expect([...sizesOf(rows, (s) => s !== 4)]).toEqual([1, 5, 5, 9, 0, 0]);
});
