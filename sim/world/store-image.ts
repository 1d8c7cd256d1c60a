import type { StoreOperation } from '../../src/platform/disk/disk.ts';
import type { SimRandom } from './random.ts';

/** The number of newest writes that can be undone. */
const MAX_UNDOS = 64;

/** The contents of a LevelDB: a map with keys in byte order. Values are never changed in place. */
export class SimStoreImage {
  /** Sorted keys as Latin-1 strings: one UTF-16 unit for each byte keeps the order. */
  #keys: string[] = [];
  #values = new Map<string, Uint8Array>();
  /** The operations that undo each of the newest writes, oldest first. */
  #undos: StoreOperation[][] = [];

  get size(): number {
    return this.#keys.length;
  }

  /** The size of all values. */
  get bytes(): number {
    let bytes = 0;
    for (const value of this.#values.values()) bytes += value.byteLength;
    return bytes;
  }

  get(key: Uint8Array): Uint8Array | null {
    return this.#values.get(latin1(key))?.slice() ?? null;
  }

  range(options: {
    gte: Uint8Array;
    lt: Uint8Array;
    limit: number;
    maxBytes?: number | undefined;
  }): [Uint8Array, Uint8Array][] {
    const out: [Uint8Array, Uint8Array][] = [];
    const lt = latin1(options.lt);
    let leftBytes = options.maxBytes ?? Infinity;
    for (let at = this.#find(latin1(options.gte)); out.length < options.limit && leftBytes >= 0; at++) {
      const key = this.#keys[at];
      if (key === undefined || key >= lt) break;
      const value = this.#values.get(key) as Uint8Array;
      leftBytes -= key.length + value.length;
      out.push([new Uint8Array(Buffer.from(key, 'latin1')), value.slice()]);
    }
    return out;
  }

  apply(operations: readonly StoreOperation[]): void {
    const undo: StoreOperation[] = [];
    for (const operation of operations) {
      const key = latin1(operation.key);
      const before = this.#values.get(key);
      undo.push(
        before === undefined
          ? { type: 'delete', key: operation.key }
          : { type: 'put', key: operation.key, value: before },
      );
      if (operation.type === 'put') {
        if (before === undefined) this.#keys.splice(this.#find(key), 0, key);
        this.#values.set(key, operation.value);
      } else if (this.#values.delete(key)) {
        this.#keys.splice(this.#find(key), 1);
      }
    }
    this.#undos.push(undo.reverse());
    if (this.#undos.length > MAX_UNDOS) this.#undos = this.#undos.slice(-MAX_UNDOS / 2);
  }

  /**
   * Undoes up to `writes` of the newest writes.
   * @returns whether there was one
   */
  undo(writes: number): boolean {
    const undos = this.#undos.slice(-writes);
    for (const operations of undos.reverse()) this.apply(operations);
    this.#undos = [];
    return undos.length > 0;
  }

  copy(): SimStoreImage {
    const twin = new SimStoreImage();
    twin.#keys = [...this.#keys];
    twin.#values = new Map(this.#values);
    return twin;
  }

  /**
   * Flips a random bit of a random value.
   * @returns whether there was a bit to flip
   */
  flipBit(random: SimRandom): boolean {
    const full = this.#keys.filter((key) => (this.#values.get(key) as Uint8Array).length > 0);
    if (full.length === 0) return false;
    const key = random.pick(full);
    const value = (this.#values.get(key) as Uint8Array).slice();
    const at = random.below(value.length);
    value[at] = (value[at] as number) ^ (1 << random.below(8));
    this.#values.set(key, value);
    return true;
  }

  /** The index at which the key is or would be. */
  #find(key: string): number {
    let low = 0;
    let high = this.#keys.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((this.#keys[middle] as string) < key) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

function latin1(key: Uint8Array): string {
  // The key is not wrapped in a Buffer, because asking a small array for its `buffer` moves it off the heap,
  // which is slow.
  return Reflect.apply(String.fromCharCode, null, key) as string;
}
