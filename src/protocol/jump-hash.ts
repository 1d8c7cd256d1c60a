const FNV_OFFSET = 0xcbf29ce484222325n;
const FNV_PRIME = 0x100000001b3n;
const JUMP_MULTIPLIER = 2862933555777941757n;
const MASK = (1n << 64n) - 1n;

/**
 * Returns the shard a key belongs to, by jump consistent hashing (Lamping and Veach, 2014) of the 64-bit
 * FNV-1a hash of its UTF-8 bytes. Growing from n to n+1 shards moves 1 key in n+1, always to the new shard.
 * Do not change it: every client in every language must agree (docs/reference/protocol.md has test vectors).
 * @param shards at least 1
 * @returns 0 to `shards - 1`
 */
export function shardOfKey(key: string, shards: number): number {
  let hash = fnv1a64(key);
  let shard = -1;
  let next = 0;
  while (next < shards) {
    shard = next;
    hash = (hash * JUMP_MULTIPLIER + 1n) & MASK;
    // Exact in doubles: 2^31 divided by an integer of at most 2^31, as in the paper.
    next = Math.floor((shard + 1) * (2 ** 31 / (Number(hash >> 33n) + 1)));
  }
  return shard;
}

/** The 64-bit FNV-1a hash of the text in UTF-8. */
export function fnv1a64(key: string): bigint {
  let hash = FNV_OFFSET;
  for (const byte of new TextEncoder().encode(key)) hash = ((hash ^ BigInt(byte)) * FNV_PRIME) & MASK;
  return hash;
}
