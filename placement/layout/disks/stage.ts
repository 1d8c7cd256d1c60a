// Levels bytes per broker among the layouts that are equally level by count. It levels first, and then copies
// the fewest bytes that keep every broker within 2 % of that.
// Example: a new broker gets 3 of 6 shards with 900, 700, 500, 30, 20 and 10 GB. It gets 930 GB, not the smallest 60.
import type { Cost, RuleConflict } from '../../model/index.ts';
import type { LayoutInput } from '../input/input.ts';
import type { Places } from '../input/sets.ts';
import { leadersAmong } from '../rules/hand-overs.ts';
import {
  compareObjectives,
  copiesMade,
  leaderParts,
  leadersHaveCopies,
  objectiveOf,
} from '../rules/objective.ts';
import type { Targets } from '../rules/targets.ts';
import { withOtherCopies, type Stage } from '../stage.ts';
import { chooseMovingCopies } from './choose.ts';
import { Disks } from './disks.ts';
import type { Goal } from './exchange.ts';
import { levelled, NEAR } from './level.ts';
import { relieve } from './relieve.ts';
import { bytesOn, byteShares } from './shares.ts';

/** How far a broker may end from the most level layout so that fewer bytes are copied, as a part of its share. */
const SLACK = 0.02;
/** One byte off a broker above its limit is worth this many bytes copied. So shards of nearly one size are not exchanged. */
const WORTH_OF_RELIEF = 50;
/** Once copies move, a broker is brought within this part of the tolerance. So a small change of sizes moves nothing. */
const AIM = 0.8;

/** By broker, in bytes. */
type Range = Readonly<Record<'least' | 'most', Float64Array>>;

/** Returns a layout with the same counts and as many copies, whose disks are more level. It is the given one if it finds none. */
export const levelDisks: Stage = (cluster, targets, given) => {
  const counted = given.places;
  if (!cluster.shards.hasSizes || copiesMade(cluster, targets, counted) === 0) return given;
  const kept = levelled(new Disks(cluster, targets, counted), { ignoresLeaders: false });
  const mayGain = !cluster.keepsLeaders && kept.fullest > 1 + NEAR;
  const disks = (mayGain ? withOtherLeaders(kept, counted) : null) ?? kept;
  return withOtherCopies(given, saveBytes(disks, rangeAround(disks)));
};

/** Also tries the exchanges that take more hand-overs, as where the fullest broker leads its large shards. */
function withOtherLeaders(kept: Disks, counted: Places): Disks | null {
  const { cluster, targets } = kept;
  const { copies, fullest } = levelled(new Disks(cluster, targets, kept), { ignoresLeaders: true });
  if (fullest > kept.fullest - NEAR) return null;
  const places = { leader: leadersAmong(cluster, targets, copies), copies };
  const partsOf = (own: Places): number[] => leaderParts(objectiveOf(cluster, targets, own));
  const isLevel = compareObjectives(partsOf(places), partsOf(counted)) <= 0;
  return isLevel && leadersHaveCopies(cluster, places) ? new Disks(cluster, targets, places) : null;
}

/** By broker: the bytes with which it counts as about as level as it is now. */
function rangeAround({ bytes, share }: Disks): Range {
  return {
    least: share.map((own, b) => Math.min(own, bytes[b]!) - SLACK * own),
    most: share.map((own, b) => Math.max(own, bytes[b]!) + SLACK * own),
  };
}

/** Copies the fewest bytes that keep every broker within its range. */
function saveBytes(disks: Disks, { least, most }: Range): Places {
  const { bytes, change } = disks;
  // Half an exchange may leave the range, so its cost is finite, but above any saving.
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
 * Makes further copies, until no broker is more than `sizeTolerance` above its share. Returns `start` if it makes none.
 *
 * @param budget The most that these copies may cost.
 */
export function relieveDisks(cluster: LayoutInput, targets: Targets, start: Places, budget: Cost): Places {
  const limit = limitsOf(cluster, targets, start);
  if (limit === null) return start;
  const disks = new Disks(cluster, targets, start);
  const before = disks.bytes.slice();
  const most = { ...budget, handOvers: Infinity };
  const relieveTo = (own: Float64Array): void => {
    // The step finishes a broker that is nearly within its limit. The square lets the fuller of two such brokers give.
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
  // A budget may allow only a small step of a relief that pays as a whole.
  const least = budget.copies === Infinity && budget.bytes === Infinity ? SLACK : 0;
  const after = fullnessRanked(disks);
  // Where the aim is out of reach, noise alone offers small gains for ever, or lets two brokers take turns to be full.
  const pays = ranked.some((fullness, i) => after[i]! < fullness * (1 - least));
  if (!pays && aim.some((own, b) => disks.bytes[b]! > own)) return start;
  // A broker may go back towards where it was, but not above its aim.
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

/** Names the brokers that end above `sizeTolerance`. */
export function sizeConflicts(cluster: LayoutInput, targets: Targets, end: Places): RuleConflict[] {
  const limit = limitsOf(cluster, targets, end);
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

/** By broker: the most bytes that `sizeTolerance` allows. `null` if that is off, or nobody is above it. */
function limitsOf(cluster: LayoutInput, targets: Targets, { copies }: Places): Float64Array | null {
  const { sizeTolerance = null } = cluster.snapshot.policy;
  if (sizeTolerance === null || !cluster.shards.hasSizes) return null;
  const bytes = bytesOn(cluster, copies, cluster.shards.sizes);
  const limit = byteShares(cluster, targets, copies).map(
    (share) => (share * (100 + sizeTolerance)) / 100 || Infinity,
  );
  return limit.some((most, b) => bytes[b]! > most) ? limit : null;
}
