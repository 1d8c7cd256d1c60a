// Decides whether a layout makes copies to win zones back.
// Example: in zones of 2, 2 and 1 brokers, balance needs 48 of 120 shards on only two zones. If 60 shards are
// on two zones, 12 get their third zone back. A zone that only the rounding of shares allows is not worth a
// copy, because the next new stream would take it away again.
import { VACANT, type BrokerTable } from '../input/brokers.ts';
import { IDLE, type LayoutInput } from '../input/input.ts';
import type { Sets } from '../input/sets.ts';
import type { ZoneLimits } from './zones.ts';

/** A tolerance for comparing sums of shares, larger than their rounding error. */
const SLACK = 1e-4;

/**
 * Whether the resources that trade zones have more copies that share a zone than their exact shares require.
 */
export function wastesZones(cluster: LayoutInput, zones: readonly ZoneLimits[], copies: Sets): boolean {
  const { shards, state, brokers } = cluster;
  let surplus = 0;
  zones.forEach(({ tradesZones, part }, r) => {
    if (!tradesZones) return;
    const needed = part.reduce((sum, own, group) => (group > VACANT ? sum + Math.max(0, own - 1) : sum), 0);
    for (let s = shards.first[r]!; s < shards.first[r + 1]!; s++)
      if (state[s] !== IDLE) surplus += countDoubled(copies, s, brokers) - needed;
  });
  return surplus > SLACK;
}

/**
 * Whether some zone ends with fewer copies that share it than today. Shards then give up zones and win them back at once.
 * That takes the fewest copies if any shard may do either, which a search that keeps each shard's zones does not allow.
 */
export function relievesZone(cluster: LayoutInput, zones: readonly ZoneLimits[], copies: Sets): boolean {
  const { shards, brokers } = cluster;
  const relief = new Map<number, number>();
  const counting = (by: number) => (zone: number) => relief.set(zone, (relief.get(zone) ?? 0) + by);
  const [today, then] = [counting(1), counting(-1)];
  for (let s = 0; s < shards.count; s++) {
    if (!zones[shards.resourceOf[s]!]!.tradesZones || copies.isSame(s, cluster.copies)) continue;
    countDoubled(cluster.copies, s, brokers, today);
    countDoubled(copies, s, brokers, then);
  }
  return relief.values().some((count) => count > 0);
}

/**
 * Counts the shard's copies that share a zone with an earlier copy. A copy on a leaving broker counts too,
 * because a search that wins no zone back would usually replace that copy within its zone.
 */
function countDoubled(
  { first, end, broker }: Sets,
  s: number,
  { zone, nowhere }: BrokerTable,
  onDoubled?: (zone: number) => void,
): number {
  let doubled = 0;
  for (let position = first[s]! + 1; position < end[s]!; position++) {
    const b = broker[position]!;
    let same = first[s]!;
    while (zone[broker[same]!] !== zone[b]) same++;
    if (same === position || b === nowhere) continue;
    doubled++;
    onDoubled?.(zone[b]!);
  }
  return doubled;
}
