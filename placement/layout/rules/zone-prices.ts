// Shifts the cost of a zone's second copy from the shards to the brokers of the zones that must have such
// copies (a change of potentials). The shift makes no layout cheaper or dearer than another, but a balanced
// cluster then starts the flow at its optimum.
// Example: zones of 2, 2 and 1 brokers. Without prices, each of the 40 % of shards that lack the small zone
// would first take that zone, and the flow would have to send them all back. With prices, a second copy in a
// large zone costs a shard as much as the first copy in the small zone.
import { VACANT } from '../input/brokers.ts';
import type { LayoutInput } from '../input/input.ts';
import { EPSILON } from '../input/shares.ts';
import type { Minor } from './costs.ts';
import type { Targets } from './targets.ts';

/**
 * Returns the price of each group: a broker of the group pays the price for each copy, and the shard gets it
 * back. Only zones with more copies than shards have a price.
 */
export function zonePrices(
  { brokers, shards }: LayoutInput,
  { zones, regainsZones }: Targets,
  { tradedZone }: Minor,
): number[] {
  const surplusOf = (group: number): number =>
    zones.reduce(
      (sum, { part }, r) =>
        part[group] === 0 ? sum : sum + (part[group]! - 1) * shards.resources[r]!.shards,
      0,
    );
  return brokers.groups.map((_, group) =>
    regainsZones && group > VACANT && surplusOf(group) > EPSILON ? tradedZone : 0,
  );
}
