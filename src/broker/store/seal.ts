import { crc32 } from 'node:zlib';
import type { StoreOperation } from '../../platform/disk/disk.ts';
import { EvenkeelError } from '../../errors.ts';
import { METAS } from './record-codec.ts';

const SEAL_KEY = Uint8Array.of('s'.charCodeAt(0));
export const SEAL = { gte: SEAL_KEY, lt: Uint8Array.of('s'.charCodeAt(0) + 1) };
const SEAL_BYTES = 20;
const SUM_LIMIT = 2 ** 48;

/**
 * Detects writes that LevelDB has lost. Every write to the record store replaces one row, the seal, with the
 * write's number and a checksum over all shard descriptions. If LevelDB drops a write from the middle of its
 * log, an old description no longer matches the checksum. If it drops writes from the end, the number is
 * below that in the mark file.
 */
export class StoreSeal {
  #writes = 0;
  #sum = 0;
  /** The checksum of each description, keyed by the description's key. */
  readonly #descriptions = new Map<string, number>();

  /** The number of writes so far. */
  get writes(): number {
    return this.#writes;
  }

  /** Loads the descriptions from the store. Throws `corrupt` if they do not match the seal. */
  load(seal: Uint8Array | null, descriptions: readonly (readonly [Uint8Array, Uint8Array])[]): void {
    for (const [key, value] of descriptions) this.#note(key, value);
    const found = seal === null ? { writes: 0, sum: 0 } : decode(seal);
    if (found === null || found.sum !== this.#sum) {
      const what = 'a write is missing, or the last one cannot be read';
      throw new EvenkeelError(
        'corrupt',
        `the descriptions of the shards do not match their checksum: ${what}`,
      );
    }
    this.#writes = found.writes;
  }

  /**
   * Returns the operation that updates the seal for these operations. It must go into the same write as they
   * do.
   */
  next(operations: readonly StoreOperation[]): StoreOperation {
    for (const operation of operations) {
      if (operation.key[0] === METAS.gte[0])
        this.#note(operation.key, operation.type === 'put' ? operation.value : null);
    }
    this.#writes += 1;
    const value = Buffer.alloc(SEAL_BYTES);
    value.writeBigUInt64BE(BigInt(this.#writes), 4);
    value.writeBigUInt64BE(BigInt(this.#sum), 12);
    value.writeUInt32BE(crc32(value.subarray(4)), 0);
    return { type: 'put', key: SEAL_KEY, value };
  }

  #note(key: Uint8Array, value: Uint8Array | null): void {
    const name = Buffer.from(key).toString('latin1');
    const before = this.#descriptions.get(name) ?? 0;
    const after = value === null ? 0 : crc32(value);
    if (value === null) this.#descriptions.delete(name);
    else this.#descriptions.set(name, after);
    this.#sum = (this.#sum + after - before + SUM_LIMIT) % SUM_LIMIT;
  }
}

function decode(bytes: Uint8Array): { readonly writes: number; readonly sum: number } | null {
  const value = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  if (value.length !== SEAL_BYTES || crc32(value.subarray(4)) !== value.readUInt32BE(0)) return null;
  return { writes: Number(value.readBigUInt64BE(4)), sum: Number(value.readBigUInt64BE(12)) };
}
