// The disk stage of a layout. Many layouts are equally balanced by count, and the flows choose among them
// without regard to size. This stage picks a layout that also balances the bytes. It works in two steps, each
// a local search: first it makes the disks as even as it can, and then it copies the fewest bytes that keep
// every broker within 2 % of that result.
// Example: a new broker gets 3 of 6 shards with 900, 700, 500, 30, 20 and 10 GB. It gets 930 GB, and not the
// smallest 60 GB.
import type { Cost, RuleConflict } from '../../model/index.ts';
import type { LayoutInput } from '../input/input.ts';
import type { Places } from '../input/sets.ts';
import { leadersAmong } from '../rules/hand-overs.ts';
import {
  compareObjectives,
  copiesMade,
  leaderParts,
  leadersHaveCopies,
  measureObjective,
} from '../rules/objective.ts';
import type { Targets } from '../rules/targets.ts';
import { withOtherCopies, type Stage } from '../stage.ts';
import { chooseMovingCopies } from './choose.ts';
import { Disks } from './disks.ts';
import type { Goal } from './exchange.ts';
import { balanceBytes, NEAR } from './balance.ts';
import { relieve } from './relieve.ts';
import { bytesOn, byteShares } from './shares.ts';

/**
 * To copy fewer bytes, a broker may end this far from the most balanced layout, as a fraction of its share.
 */
const SLACK = 0.02;
/**
 * Taking one byte off a broker above its limit is worth copying this many bytes. The bound keeps shards of
 * nearly equal size from being exchanged.
 */
const WORTH_OF_RELIEF = 50;
/**
 * Once copies move at all, a broker is brought within this fraction of the tolerance. The margin keeps a
 * small change of sizes from starting new moves.
 */
const AIM = 0.8;

/**
 * Further searches free a broker that a few large shards keep full. If brokers have more copies than this, and a smaller
 * part of them moves, a broker stays full because too little moves, and no search changes that.
 */
const ONE_SEARCH = { copiesPerBroker: 500, moving: 0.02 };

/** The least and the most bytes for each broker. */
type Range = Readonly<Record<'least' | 'most', Float64Array>>;

/**
 * Returns a layout with the same counts and the same number of copies made, but more balanced disks. Returns
 * the given layout if the search finds nothing better.
 */
export const balanceDisks: Stage = (cluster, targets, given) => {
  const counted = given.places;
  const made = cluster.shards.hasSizes ? copiesMade(cluster, targets, counted) : 0;
  if (made === 0) return given;
  const copies = counted.copies.broker.length;
  const searchesOnce =
    copies > ONE_SEARCH.copiesPerBroker * cluster.brokers.nowhere && made < ONE_SEARCH.moving * copies;
  const kept = balanceBytes(new Disks(cluster, targets, counted), { searchesOnce });
  const mayGain = !searchesOnce && !cluster.keepsLeaders && kept.fullest > 1 + NEAR;
  const disks = (mayGain ? withOtherLeaders(kept, counted) : null) ?? kept;
  return withOtherCopies(given, saveBytes(disks, rangeAround(disks)));
};

/**
 * Searches again, and also allows exchanges that need more hand-overs. That helps when the fullest broker
 * leads its large shards. Returns `null` if the result is not clearly better.
 */
function withOtherLeaders(kept: Disks, counted: Places): Disks | null {
  const { cluster, targets } = kept;
  const { copies, fullest } = balanceBytes(new Disks(cluster, targets, kept), { ignoresLeaders: true });
  if (fullest > kept.fullest - NEAR) return null;
  const places = { leader: leadersAmong(cluster, targets, copies), copies };
  const partsOf = (own: Places): number[] => leaderParts(measureObjective(cluster, targets, own));
  const isBalanced = compareObjectives(partsOf(places), partsOf(counted)) <= 0;
  return isBalanced && leadersHaveCopies(cluster, places) ? new Disks(cluster, targets, places) : null;
}

/**
 * Returns, for each broker, the range of bytes in which the broker counts as about as balanced as it is now.
 */
function rangeAround({ bytes, share }: Disks): Range {
  return {
    least: share.map((own, b) => Math.min(own, bytes[b]!) - SLACK * own),
    most: share.map((own, b) => Math.max(own, bytes[b]!) + SLACK * own),
  };
}

/** Copies the fewest bytes that keep every broker within its range. */
function saveBytes(disks: Disks, { least, most }: Range): Places {
  const { bytes, change } = disks;
  // The first move of an exchange may leave the range. So leaving it has a finite cost, but a cost above any
  // possible saving.
  const barrier = 4 * bytes.reduce((highest, own) => Math.max(highest, own), 0);
  const goal: Goal = {
    cost: (b, own) => (least[b]! <= own && own <= most[b]! ? 0 : barrier),
    perByteCopied: 1,
    leastGain: disks.noise,
    most: { ...change },
  };
  chooseMovingCopies(disks, goal, (position, to) => disks.copiesAdded(position, to) < 0);
  return { leader: disks.leader, copies: disks.copies };
}

/**
 * Plans additional copies until no broker is more than `sizeTolerance` above its share. Returns `start` if it
 * plans none.
 *
 * @param budget - the most that the additional copies may cost
 */
export function relieveDisks(cluster: LayoutInput, targets: Targets, start: Places, budget: Cost): Places {
  const limit = computeSizeLimits(cluster, targets, start);
  if (limit === null) return start;
  const disks = new Disks(cluster, targets, start);
  const before = disks.bytes.slice();
  const most = { ...budget, handOvers: Infinity };
  const relieveTo = (own: Float64Array): void => {
    // The constant term rewards bringing a broker all the way within its limit. The square makes the fuller
    // of two brokers give first.
    const cost = (b: number, bytes: number): number => {
      const excess = bytes - own[b]!;
      return excess <= 0 ? 0 : disks.share[b]! + WORTH_OF_RELIEF * excess * (1 + excess / disks.share[b]!);
    };
    relieve(disks, { cost, perByteCopied: 1, leastGain: disks.noise, most }, own);
  };
  const aim = limit.map((own, b) => {
    const lower = own === Infinity ? own : disks.share[b]! + AIM * (own - disks.share[b]!);
    return before[b]! > own ? lower : Math.max(lower, before[b]!);
  });
  const ranked = fullnessRanked(disks).slice(0, before.filter((own, b) => own > limit[b]!).length);
  relieveTo(aim);
  relieveTo(limit);
  // A budget may allow only a small part of a relief that is worthwhile as a whole, so under a budget any
  // gain counts.
  const least = budget.copies === Infinity && budget.bytes === Infinity ? SLACK : 0;
  const after = fullnessRanked(disks);
  // If the aim cannot be reached, keep the result only for a clear gain. Otherwise noise in the sizes would
  // offer small gains for ever, or two brokers would take turns being full.
  const pays = ranked.some((fullness, i) => after[i]! < fullness * (1 - least));
  if (!pays && aim.some((own, b) => disks.bytes[b]! > own)) return start;
  // To save bytes, a broker may go back towards its earlier fullness, but not above its aim.
  const range = rangeAround(disks);
  return saveBytes(disks, {
    least: range.least.map((own, b) => Math.min(own, before[b]!)),
    most: range.most.map((own, b) => Math.max(disks.bytes[b]!, Math.min(aim[b]!, Math.max(own, before[b]!)))),
  });
}

/** The fullness of the open brokers, the fullest first. */
function fullnessRanked(disks: Disks): number[] {
  return disks
    .byFullness()
    .map((b) => disks.fullness(b))
    .reverse();
}

/** Returns a conflict for each broker that ends above `sizeTolerance`. */
export function sizeConflicts(cluster: LayoutInput, targets: Targets, end: Places): RuleConflict[] {
  const limit = computeSizeLimits(cluster, targets, end);
  if (limit === null) return [];
  const { brokers, shards, snapshot } = cluster;
  const bytes = bytesOn(cluster, end.copies, shards.sizes);
  const share = byteShares(cluster, targets, end.copies);
  return brokers.open
    .filter((b) => bytes[b]! > limit[b]!)
    .map((b) => ({
      rule: 'size',
      broker: brokers.id(b),
      detail: `it ends with ${(bytes[b]! / share[b]!).toFixed(2)} times its share of bytes, above the sizeTolerance of ${snapshot.policy.sizeTolerance} %; the planner found no further exchange that keeps the counts, the zones and any budget`,
    }));
}

/**
 * Returns the most bytes that `sizeTolerance` allows each broker. Returns `null` if the tolerance is off, or
 * if no broker exceeds it.
 */
function computeSizeLimits(cluster: LayoutInput, targets: Targets, { copies }: Places): Float64Array | null {
  const { sizeTolerance = null } = cluster.snapshot.policy;
  if (sizeTolerance === null || !cluster.shards.hasSizes) return null;
  const bytes = bytesOn(cluster, copies, cluster.shards.sizes);
  const limit = byteShares(cluster, targets, copies).map(
    (share) => (share * (100 + sizeTolerance)) / 100 || Infinity,
  );
  return limit.some((most, b) => bytes[b]! > most) ? limit : null;
}
