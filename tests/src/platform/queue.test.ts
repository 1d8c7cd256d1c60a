import { expect, test } from 'vitest';
import { Queue } from '../../../src/platform/queue.ts';

test('a queue behaves like an array while it grows, shrinks and runs empty', () => {
  const queue = new Queue<number>();
  const array: number[] = [];
  for (let step = 0; step < 600; step++) {
    const pushes = step % 200 < 80 ? step % 4 !== 0 : step % 5 === 0;
    if (pushes) {
      queue.push(step);
      array.push(step);
    } else expect(queue.shift()).toBe(array.shift());
    expect(queue.list()).toEqual(array);
    expect([queue.size, queue.at(0), queue.at(-1), queue.at(3)]).toEqual([
      array.length,
      array[0],
      undefined,
      array[3],
    ]);
  }
});
