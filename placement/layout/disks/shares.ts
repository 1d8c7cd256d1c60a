import { IDLE, type LayoutInput } from '../input/input.ts';
import type { BrokerTable } from '../input/brokers.ts';
import type { Sets } from '../input/sets.ts';

/** Returns by broker the bytes of its copies. */
export function bytesOn({ brokers }: LayoutInput, copies: Sets, sizes: Float64Array): Float64Array {
  const bytes = new Float64Array(brokers.nowhere + 1);
  for (let s = 0; s < sizes.length; s++) {
    for (let position = copies.first[s]!; position < copies.end[s]!; position++)
      bytes[copies.broker[position]!]! += sizes[s]!;
  }
  return bytes;
}

/** Returns by broker its share of bytes. The open brokers of a pool divide by weight what they hold of its resources. */
export function byteShares(cluster: LayoutInput, copies: Sets): Float64Array {
  const { brokers, shards, pools, state } = cluster;
  const byPool = new Map<BrokerTable, number>();
  pools.forEach((pool, r) => {
    let bytes = byPool.get(pool) ?? 0;
    for (let s = shards.first[r]!; s < shards.first[r + 1]!; s++) {
      if (state[s] === IDLE) continue;
      for (let position = copies.first[s]!; position < copies.end[s]!; position++)
        bytes += pool.takes[copies.broker[position]!]! * shards.sizes[s]!;
    }
    byPool.set(pool, bytes);
  });
  const shares = new Float64Array(brokers.nowhere + 1);
  for (const [{ open }, bytes] of byPool) {
    const holders = open.filter((b) => brokers.cap[b]! > 0);
    const weights = holders.reduce((sum, b) => sum + brokers.weight[b]!, 0);
    for (const b of holders) shares[b]! += (bytes * brokers.weight[b]!) / weights;
  }
  return shares;
}
