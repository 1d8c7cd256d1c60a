import { expect, it } from 'vitest';
import { estimateSizes } from '../../../../placement/layout/input/sizes.ts';
import { assignment } from '../../support/rows.ts';

const sized = (sizes: (number | undefined)[]) =>
  sizes.map((sizeBytes, i) =>
    assignment(`stream:s/${i}`, ['b1'], sizeBytes === undefined ? {} : { sizeBytes }),
  );

it('takes an unknown size for the median, and gives no size to a shard without data', () => {
  const rows = [...sized([1, 5, undefined, 9, 100]), undefined];
  expect([...estimateSizes(rows, (s) => s !== 4)]).toEqual([1, 5, 5, 9, 0, 0]);
});
