import { describe, expect, it } from 'vitest';
import { metaKey } from '../../../../src/broker/store/record-codec.ts';
import { StoreSeal } from '../../../../src/broker/store/seal.ts';
import type { StoreOperation } from '../../../../src/platform/disk/disk.ts';

type Row = readonly [Uint8Array, Uint8Array];

const describeShard = (id: number, text: string): Row => [metaKey(id), Buffer.from(text)];
const put = ([key, value]: Row): StoreOperation => ({ type: 'put', key, value });

/** Seals one write after another. Returns the seal of each. */
function sealsOf(...writes: readonly (readonly StoreOperation[])[]): Uint8Array[] {
  const seal = new StoreSeal();
  return writes.map((operations) => {
    const next = seal.next(operations);
    if (next.type !== 'put') throw new Error('a seal is a row');
    return next.value;
  });
}

/** Opens a store with these rows. Returns the number of its writes. */
function open(seal: Uint8Array | null, ...rows: readonly Row[]): number {
  const opened = new StoreSeal();
  opened.load(seal, rows);
  return opened.writes;
}

describe("the seal of a broker's record store", () => {
  const [first, other, later] = [describeShard(1, 'a'), describeShard(2, 'b'), describeShard(1, 'c')];
  const remove: StoreOperation = { type: 'delete', key: other[0] };
  const [one, two, three, four] = sealsOf([put(first)], [put(other)], [put(later)], [remove]);

  it('matches the store after each write, and counts the writes', () => {
    expect(open(null)).toBe(0);
    expect(open(one ?? null, first)).toBe(1);
    expect(open(two ?? null, first, other)).toBe(2);
    expect(open(three ?? null, later, other)).toBe(3);
    expect(open(four ?? null, later)).toBe(4);
  });

  it('shows that the store has lost a write before the last one', () => {
    const corrupt = expect.objectContaining({ code: 'corrupt' }) as Error;
    expect(() => open(three ?? null, later)).toThrow(corrupt);
    expect(() => open(four ?? null, first)).toThrow(corrupt);
    expect(() => open(null, first)).toThrow(corrupt);
  });

  it('is refused if one of its bits has changed', () => {
    const corrupt = expect.objectContaining({ code: 'corrupt' }) as Error;
    for (let at = 0; at < 20; at++) {
      const damaged = Uint8Array.from(one ?? []);
      damaged[at] = (damaged[at] ?? 0) ^ 1;
      expect(() => open(damaged, first)).toThrow(corrupt);
    }
  });
});
