// Decides whether a layout makes copies to win zones back.
// Example: in zones of 2, 2 and 1 brokers, balance needs 48 of 120 shards on two zones. If 60 are, 12 get their third zone.
// A zone that only the rounding of shares allows is worth no copy, because the next new stream would take it away again.
import { VACANT, type BrokerTable } from '../input/brokers.ts';
import { IDLE, type LayoutInput } from '../input/input.ts';
import type { Sets } from '../input/sets.ts';
import type { ZoneLimits } from './zones.ts';

/** Above the rounding error of a sum of shares. */
const SLACK = 1e-4;

/** Whether the resources that trade zones have more doubled copies than their exact shares need. */
export function wastesZones(cluster: LayoutInput, zones: readonly ZoneLimits[], copies: Sets): boolean {
  const { shards, state, brokers } = cluster;
  let surplus = 0;
  zones.forEach(({ tradesZones, part }, r) => {
    if (!tradesZones) return;
    const needed = part.reduce((sum, own, group) => (group > VACANT ? sum + Math.max(0, own - 1) : sum), 0);
    for (let s = shards.first[r]!; s < shards.first[r + 1]!; s++)
      if (state[s] !== IDLE) surplus += doubledOf(copies, s, brokers) - needed;
  });
  return surplus > SLACK;
}

/** A copy on a broker that is leaving counts too: a search that wins no zone back would mostly replace it in its zone. */
function doubledOf({ first, end, broker }: Sets, s: number, { zone, nowhere }: BrokerTable): number {
  let doubled = 0;
  for (let position = first[s]! + 1; position < end[s]!; position++) {
    const b = broker[position]!;
    let same = first[s]!;
    while (zone[broker[same]!] !== zone[b]) same++;
    if (same < position && b !== nowhere) doubled++;
  }
  return doubled;
}
