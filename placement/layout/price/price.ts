// Says why a layout makes each of its copies, and what the optional copies achieve.
// Example: a drain makes 522 copies. 30 replace the copies of the drained broker, and 492 take a topic's
// spread of copies from 3 to 1.
import {
  emptyPrice,
  storedBytes,
  type CopyCause,
  type Evenness,
  type Gain,
  type Price,
} from '../../model/index.ts';
import { bytesOn } from '../disks/shares.ts';
import { RANK } from '../input/brokers.ts';
import type { LayoutInput } from '../input/input.ts';
import { Sets, type Places } from '../input/sets.ts';
import type { FinalPlaces } from '../report/figures.ts';
import { Pools } from '../report/pools.ts';
import { Peers, spreadOf } from '../report/spreads.ts';
import { countNewCopies } from '../rules/objective.ts';
import type { Targets } from '../rules/targets.ts';
import { Spread } from '../rules/zones.ts';
import { couldStay, withoutOptional } from './optional.ts';

/** What the copies of a layout cost and buy. All bytes are sums of the known sizes. */
export interface Prices {
  /** The copies that have not started, by cause. */
  readonly price: Price;
  /** What the optional copies achieve. It is absent if the layout has no optional copy. */
  readonly gain?: Gain;
  /**
   * The bytes on each broker: `before` once the moves in flight have finished, and `after` the whole layout.
   * It is absent if no shard has a size.
   */
  readonly bytes?: Readonly<Record<'before' | 'after', Readonly<Record<string, number>>>>;
}

export function computePrices(cluster: LayoutInput, targets: Targets, end: FinalPlaces): Prices {
  const price = priceByCause(cluster, targets, end);
  const hasGain = price.zones.copies + price.levelling.copies > 0;
  return {
    price,
    ...(hasGain && { gain: measureGain(cluster, targets, end) }),
    ...(cluster.shards.hasSizes && {
      bytes: { before: bytesById(cluster, cluster), after: bytesById(cluster, end) },
    }),
  };
}

function priceByCause(cluster: LayoutInput, targets: Targets, { copies, touched }: FinalPlaces): Price {
  const { shards, copies: today } = cluster;
  const price = emptyPrice();
  const spread = new Spread(cluster);
  for (const s of touched) {
    const made = countNewCopies(cluster, copies, s);
    if (made === 0) continue;
    const add = (cause: CopyCause, count: number): void => {
      price[cause].copies += count;
      price[cause].bytes += count * (shards.rows[s]?.sizeBytes ?? 0);
    };
    const staying = couldStay(cluster, copies, s).length;
    const optional = Math.min(made, staying);
    const drained = today.without(s, copies).filter((b) => cluster.pool(s).isDraining(b));
    const drain = Math.min(made - optional, drained.length);
    const rule = targets.zones[shards.resourceOf[s]!]!;
    const mended = spread.read(today, s).tooMany(rule) - spread.read(copies, s).tooMany(rule);
    // Dropping a surplus copy can fix a zone violation without any new copy, so those fixes are not charged
    // to zones.
    const zones = Math.max(0, Math.min(optional, mended - (staying - optional)));
    add('drain', drain);
    add('repair', made - optional - drain);
    add('zones', zones);
    add('levelling', optional - zones);
  }
  return price;
}

/** Compares the balance after the whole layout with the balance after only its needed moves. */
function measureGain(cluster: LayoutInput, targets: Targets, end: FinalPlaces): Gain {
  const { copies, change } = withoutOptional(cluster, targets, end).draft;
  const { zoneViolations } = end.objective;
  const leader = end.firstLeader.slice();
  for (const s of end.touched) {
    const { live, rank } = cluster.pool(s);
    if (live[leader[s]!] !== 1 || rank[leader[s]!] === RANK.barred) leader[s] = end.leader[s]!;
  }
  return {
    without: measureEvenness(
      cluster,
      targets,
      { leader, copies },
      zoneViolations + change.zoneViolations > 0,
    ),
    with: measureEvenness(cluster, targets, end, zoneViolations > 0),
  };
}

function measureEvenness(
  cluster: LayoutInput,
  targets: Targets,
  { leader, copies }: Places,
  breaksZones: boolean,
): Evenness {
  const { brokers, shards, snapshot } = cluster;
  const leaders = Sets.ofOne(leader);
  // The layout's own pools would compare a late broker with no other.
  const compared = new Pools(snapshot.brokers, snapshot.policy);
  const [leading, open] = [new Peers(brokers, 'leading'), new Peers(brokers, 'open')];
  for (const pool of new Set(shards.resources.map((resource) => compared.of(resource)))) {
    leading.add(pool);
    open.add(pool);
  }
  const spread = new Spread(cluster);
  let shardsBreakingZones = 0;
  const examined = breaksZones ? shards.count : 0;
  for (let s = 0; s < examined; s++)
    if (spread.read(copies, s).violations(targets.zones[shards.resourceOf[s]!]!) > 0) shardsBreakingZones++;
  return {
    maxLeaderSpreadPerResource: widestSpread(cluster, leaders, 'leading'),
    leaderSpreadTotal: leading.spread(leaders.tally(brokers.counts())),
    maxCopySpreadPerResource: widestSpread(cluster, copies, 'open'),
    copySpreadTotal: open.spread(copies.tally(brokers.counts())),
    shardsBreakingZones,
    fullestBytes: shards.hasSizes ? storedBytes(Math.max(...bytesOn(cluster, copies, shards.knownSizes))) : 0,
  };
}

/**
 * Returns the largest spread of any resource: the highest count on a broker minus the lowest. The lowest
 * count is computed only for a resource whose highest count could beat the widest spread so far.
 */
function widestSpread(
  { brokers, shards, pools }: LayoutInput,
  sets: Sets,
  among: 'leading' | 'open',
): number {
  const counts = brokers.counts();
  let widest = 0;
  pools.forEach((pool, r) => {
    let most = 0;
    for (let s = shards.first[r]!; s < shards.first[r + 1]!; s++) {
      for (let position = sets.first[s]!; position < sets.end[s]!; position++)
        most = Math.max(most, ++counts[sets.broker[position]!]!);
    }
    if (most > widest) widest = Math.max(widest, spreadOf(counts, pool[among]));
    counts.fill(0);
  });
  return widest;
}

function bytesById(cluster: LayoutInput, { copies }: Places): Record<string, number> {
  const bytes = bytesOn(cluster, copies, cluster.shards.knownSizes);
  return Object.fromEntries(cluster.brokers.rows.map(({ id }, b) => [id, bytes[b]!]));
}
