import { crc32 } from 'node:zlib';
import type { KeyValueStore } from '../../platform/disk/disk.ts';

const DESCRIPTIONS = { gte: Buffer.from('m'), lt: Buffer.from('n'), limit: Infinity };
const SEAL_KEY = Buffer.from('s');
const SUM_LIMIT = 2 ** 48;

/** Whether a parsed `broker.json` is that of 0.0.0. It has format 1 like that of 0.1.0, but no count of starts. */
export function isOldBrokerIdentity(identity: { readonly formatVersion?: unknown }): boolean {
  return identity.formatVersion === 1 && !('starts' in identity) && !('lineage' in identity);
}

/**
 * Adds the seal (`src/broker/store/seal.ts`) that a store of 0.0.0 lacks. Records and descriptions stay as they are, and
 * 0.0.0 does not read the row.
 */
export async function sealOldStore(store: KeyValueStore): Promise<void> {
  const descriptions = await store.range(DESCRIPTIONS);
  const sum = descriptions.reduce((total, [, value]) => (total + crc32(value)) % SUM_LIMIT, 0);
  const value = Buffer.alloc(20);
  // The seal counts this as the store's first write.
  value.writeBigUInt64BE(1n, 4);
  value.writeBigUInt64BE(BigInt(sum), 12);
  value.writeUInt32BE(crc32(value.subarray(4)), 0);
  await store.write([{ type: 'put', key: SEAL_KEY, value }]);
}
