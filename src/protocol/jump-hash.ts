// 64-bit numbers are kept as two 32-bit words here, since a lookup with BigInt would take several
// microseconds.
const FNV_OFFSET_HIGH = 0xcbf29ce4;
const FNV_OFFSET_LOW = 0x84222325;
/** The low word of the 64-bit FNV prime, which is 2^40 plus this. */
const FNV_PRIME_LOW = 0x1b3;
/** The two words of 2862933555777941757, the multiplier of jump hash. */
const JUMP_HIGH = 0x27bb2ee6;
const JUMP_LOW = 0x87b0b0fd;

const encoder = new TextEncoder();
/** A shared buffer for the bytes of short keys, so that hashing one allocates nothing. */
const scratch = new Uint8Array(1_024);

/**
 * Returns the shard a key belongs to, by jump consistent hashing (Lamping and Veach, 2014) of the 64-bit
 * FNV-1a hash of its UTF-8 bytes. Growing from n to n+1 shards moves 1 key in n+1, always to the new shard.
 * Do not change it: every client in every language must agree (docs/spec/protocol.md has test vectors).
 * @param shards at least 1
 * @returns 0 to `shards - 1`
 */
export function shardOfKey(key: string, shards: number): number {
  let { high, low } = fnv1a64(key);
  let shard = -1;
  let next = 0;
  while (next < shards) {
    shard = next;
    // hash = hash * multiplier + 1. The carry is summed from halves of a word, so that it is exact in doubles.
    const lower = low * (JUMP_LOW & 0xffff) + 1;
    const carry = Math.floor((low * (JUMP_LOW >>> 16) + Math.floor(lower / 2 ** 16)) / 2 ** 16);
    high = (Math.imul(high, JUMP_LOW) + Math.imul(low, JUMP_HIGH) + carry) >>> 0;
    low = (Math.imul(low, JUMP_LOW) + 1) >>> 0;
    // This is exact in doubles, since 2^31 is divided by an integer of at most 2^31, as in the paper.
    next = Math.floor((shard + 1) * (2 ** 31 / ((high >>> 1) + 1)));
  }
  return shard;
}

/** The 64-bit FNV-1a hash of the text in UTF-8, as two unsigned words. */
export function fnv1a64(key: string): { high: number; low: number } {
  // UTF-8 needs at most three bytes for a unit of UTF-16.
  const bytes = key.length * 3 <= scratch.length ? scratch : new Uint8Array(key.length * 3);
  const { written } = encoder.encodeInto(key, bytes);
  let high = FNV_OFFSET_HIGH;
  let low = FNV_OFFSET_LOW;
  for (let at = 0; at < written; at++) {
    const mixed = (low ^ (bytes[at] ?? 0)) >>> 0;
    const carry = Math.floor((mixed * FNV_PRIME_LOW) / 2 ** 32);
    high = (Math.imul(high, FNV_PRIME_LOW) + (mixed << 8) + carry) >>> 0;
    low = Math.imul(mixed, FNV_PRIME_LOW) >>> 0;
  }
  return { high, low };
}
