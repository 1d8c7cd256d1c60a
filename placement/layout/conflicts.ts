import { compareStrings, type ZoneConflict } from '../model/index.ts';
import type { Brokers } from './brokers.ts';
import type { Cluster } from './cluster.ts';
import { EPSILON } from './shares.ts';
import type { Targets } from './targets.ts';
import { copyParts, zoneRule, type ZoneRule } from './zones.ts';

const floor = (x: number): number => Math.floor(x + EPSILON);
const ceiling = (x: number): number => Math.ceil(x - EPSILON);

/**
 * Reports each zone in which balanced brokers and spread zones exclude each other, once for each pool, policy and
 * number of copies. Ignores caps, and whether the shards are placed yet.
 */
export function conflictsOf({ pools, shards }: Cluster, { zones }: Targets): ZoneConflict[] {
  const rules = [...new Set(zones)].filter(({ factor }) => factor > 1);
  rules.sort((a, b) => a.factor - b.factor || compareStrings(a.policy, b.policy));
  return rules.flatMap((rule) => {
    const sizes = shards.resources.filter((_, r) => zones[r] === rule).map((resource) => resource.shards);
    return conflictsOfRule(pools[zones.indexOf(rule)]!, rule, sizes).sort((a, b) =>
      compareStrings(a.zone, b.zone),
    );
  });
}

/** Ends a sentence that states `own` with the figure that it replaces, unless the two are the same. */
export function insteadOf(own: string | undefined, usual: string | undefined): string {
  return own === usual ? '' : ` instead of ${usual}`;
}

/** @param sizes The number of shards of each resource. */
function conflictsOfRule(brokers: Brokers, rule: ZoneRule, sizes: readonly number[]): ZoneConflict[] {
  const { factor, policy, most, wanted } = rule;
  const shared = brokers.zones.filter((zone) => zone.length > 1);
  if (shared.length === 0) return [];
  const level = copyParts(brokers, zoneRule(brokers, 'broker', factor));
  const spread = copyParts(brokers, zoneRule(brokers, 'zone', factor));
  const own = copyParts(brokers, rule);
  const overAll = (count: (shards: number) => number): number => sizes.reduce((sum, n) => sum + count(n), 0);
  const range = (parts: Float64Array): string => {
    const live = brokers.liveList.map((b) => parts[b]!);
    const [low, high] = [Math.min(...live), Math.max(...live)];
    return [...new Set([overAll((n) => floor(low * n)), overAll((n) => ceiling(high * n))])].join(' to ');
  };
  return shared.flatMap((members) => {
    const [part, bound] = [sumOver(members, level), sumOver(members, spread)];
    // Compare whole copies: rounding alone does not make a conflict.
    const clashes = sizes.some((n) => floor(part * n) > ceiling(bound * n));
    if (!clashes && ceiling(sumOver(members, own)) <= wanted) return [];
    const withAtLeast = (copies: number): number =>
      overAll((n) => Math.max(0, Math.min(n, ceiling(part * n) - (copies - 1) * n)));
    const zone = brokers.zoneName(members[0]!);
    const brokersShare = fraction(
      sumOver(members, brokers.weight),
      sumOver(brokers.liveList, brokers.weight),
    );
    const limit = fraction(Math.max(1, factor - brokers.zones.length + 1), factor);
    const shardsDoubled = withAtLeast(2);
    const details = [
      `zone ${zone} has ${brokersShare} of the weight but can hold only ${limit} of the copies without a second copy of some shard`,
      `with balanced brokers (policy broker) ${shardsDoubled} of ${overAll((n) => n)} shards have two or more copies in it, and ${withAtLeast(Math.ceil(factor / 2))} lose their majority with it`,
      `with spread zones (policy zone) brokers hold ${range(spread)} copies${insteadOf(range(spread), range(level))}`,
    ];
    if (most > wanted)
      details.push(
        `the limit of ${wanted} a zone is raised to ${most}, the lowest that fits ${factor} copies`,
      );
    return { zone, brokersShare, limit, policy, shardsDoubled, detail: details.join('; ') };
  });
}

function sumOver(brokers: readonly number[], values: ArrayLike<number>): number {
  return brokers.reduce((sum, b) => sum + values[b]!, 0);
}

function fraction(a: number, b: number): string {
  let [x, y] = [a, b];
  while (y > 0) [x, y] = [y, x % y];
  return `${a / x}/${b / x}`;
}
