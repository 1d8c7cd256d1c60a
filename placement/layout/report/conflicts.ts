import {
  balancesTotals,
  compareStrings,
  type ZoneConflict,
  mayHold,
  splitShard,
  type RuleConflict,
} from '../../model/index.ts';
import { type BrokerTable, RANK } from '../input/brokers.ts';
import type { LayoutInput } from '../input/input.ts';
import { EPSILON, rounded, type Shares } from '../input/shares.ts';
import type { Targets } from '../rules/targets.ts';
import { copyParts, zoneRule, type ZoneRule } from '../rules/zones.ts';
import type { WaitList } from '../rules/admission.ts';
import { NONE, type Places } from '../input/sets.ts';

const floor = (x: number): number => Math.floor(x + EPSILON);
const ceiling = (x: number): number => Math.ceil(x - EPSILON);

/**
 * Reports each zone in which balanced brokers and spread zones exclude each other, once for each pool, policy and
 * number of copies. Ignores caps, and whether the shards are placed yet.
 */
export function findZoneConflicts(
  { pools, shards, snapshot }: LayoutInput,
  { zones }: Targets,
): ZoneConflict[] {
  const rules = [...new Set(zones)].filter(({ factor }) => factor > 1);
  rules.sort((a, b) => a.factor - b.factor || compareStrings(a.policy, b.policy));
  return rules.flatMap((rule) => {
    const each = shards.resources.filter((_, r) => zones[r] === rule).map((resource) => resource.shards);
    const sizes = balancesTotals(snapshot) ? [each.reduce((sum, count) => sum + count)] : each;
    return findConflictsOfRule(pools[zones.indexOf(rule)]!, rule, sizes).sort((a, b) =>
      compareStrings(a.zone, b.zone),
    );
  });
}

/**
 * Returns " instead of X" to end a sentence about the figure `own`, or nothing if `own` equals the `usual`
 * figure.
 */
function insteadOf(own: string | undefined, usual: string | undefined): string {
  return own === usual ? '' : ` instead of ${usual}`;
}

/**
 * Returns the zone conflicts under one zone rule.
 *
 * @param sizes - the number of shards in each set of shards that is balanced by itself
 */
function findConflictsOfRule(brokers: BrokerTable, rule: ZoneRule, sizes: readonly number[]): ZoneConflict[] {
  const { factor, policy, most, wanted } = rule;
  const shared = brokers.zones.filter((zone) => zone.length > 1);
  if (shared.length === 0) return [];
  const balanced = copyParts(brokers, zoneRule(brokers, 'broker', factor));
  const spread = copyParts(brokers, zoneRule(brokers, 'zone', factor));
  const own = copyParts(brokers, rule);
  const overAll = (count: (shards: number) => number): number => sizes.reduce((sum, n) => sum + count(n), 0);
  const range = (parts: Float64Array): string => {
    const live = brokers.liveList.map((b) => parts[b]!);
    const low = Math.min(...live);
    const high = Math.max(...live);
    return [...new Set([overAll((n) => floor(low * n)), overAll((n) => ceiling(high * n))])].join(' to ');
  };
  return shared.flatMap((members) => {
    const part = sumOver(members, balanced);
    const bound = sumOver(members, spread);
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
      `with spread zones (policy zone) brokers hold ${range(spread)} copies${insteadOf(range(spread), range(balanced))}`,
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
  const gcd = (x: number, y: number): number => (y === 0 ? x : gcd(y, x % y));
  return `${a / gcd(a, b)}/${b / gcd(a, b)}`;
}

/** States what constraints, leader zones, caps and absent brokers cost once the layout is reached. */
export function findRuleConflicts(
  cluster: LayoutInput,
  targets: Targets,
  end: Places,
  waits: WaitList,
): RuleConflict[] {
  const { brokers, shards, pools } = cluster;
  const lackRoom = [...waits.waiting, ...waits.unplaceable].filter(({ reason }) => reason === 'no_room');
  const full = new Set(lackRoom.map(({ shard }) => splitShard(shard).resource));
  const rows: RuleConflict[] = [];
  const add = (row: Omit<RuleConflict, 'detail'>, details: readonly string[]): unknown =>
    details.length > 0 && rows.push({ ...row, detail: details.join('; ') });
  shards.resourceKeys.forEach((resource, r) => {
    if (pools[r]!.excluded.length > 0)
      add(
        { rule: 'constraints', resource },
        describeConstraintCosts(cluster, targets, r, full.has(resource)),
      );
    if (pools[r]!.leaderZones.length > 0)
      add({ rule: 'leader_zones', resource }, describeLeaderZoneCosts(cluster, r, end));
  });
  const total = end.copies.tally(brokers.counts());
  for (const b of brokers.liveList.filter((each) => total[each]! > brokers.cap[each]!)) {
    const why =
      brokers.takes[b] === 1
        ? 'no other broker can take the rest'
        : `${brokers.stateText(b)} keeps them there`;
    add({ rule: 'max_shards', broker: brokers.id(b) }, [
      `it keeps ${total[b]} copies, above its maxShards ${brokers.cap[b]}: ${why}`,
    ]);
  }
  for (const b of cluster.absent) {
    add({ rule: 'resting', broker: brokers.id(b) }, [
      `its leaderships are away (${brokers.stateText(b)}), and no copy is made to balance them`,
    ]);
  }
  return rows;
}

function describeConstraintCosts(
  cluster: LayoutInput,
  targets: Targets,
  r: number,
  isFull: boolean,
): string[] {
  const { brokers } = cluster;
  const pool = cluster.pools[r]!;
  // The resource's shards are only waiting for a worker, which is not a conflict.
  if (pool.lacksWorkers) return [];
  const resource = cluster.shards.resources[r]!;
  const { shards, replicationFactor } = resource;
  const { factor, policy } = targets.zones[r]!;
  const possible = Math.min(replicationFactor, brokers.liveList.length);
  const zones = Math.min(factor, brokers.zones.length);
  const absent = brokers.rows.filter((row, b) => brokers.live[b] === 0 && mayHold(row, resource));
  const clashes = [
    factor < possible &&
      `${shards * (replicationFactor - factor)} of its ${shards * replicationFactor} copies are missing or stay on other brokers`,
    pool.zones.length < zones && `a shard spans at most ${pool.zones.length} of ${zones} possible zones`,
    isFull && 'their maxShards leave no room for all its copies',
    factor < possible &&
      absent.length > 0 &&
      `matching but not live: ${absent.map(({ id }) => id).join(', ')}`,
  ].filter((text) => text !== false);
  if (clashes.length === 0) return [];
  const [own, balanced] = [pool, brokers].map((among) => {
    const parts = copyParts(among, zoneRule(among, policy, Math.min(possible, among.liveList.length)));
    return range(rounded(parts.map((part) => part * shards)), among.liveList);
  });
  const cost =
    factor === 0 ? [] : [`each of these brokers should hold ${own} of its copies${insteadOf(own, balanced)}`];
  return [
    `its constraints allow ${pool.liveList.length} of ${brokers.liveList.length} live brokers`,
    ...clashes,
    ...cost,
  ];
}

function describeLeaderZoneCosts(
  { pools, shards, brokers }: LayoutInput,
  r: number,
  { leader }: Places,
): string[] {
  const { leaderZones, leading, open, rank } = pools[r]!;
  const count = shards.resources[r]!.shards;
  const best = rank[leading[0] ?? brokers.nowhere]!;
  const away = leader
    .subarray(shards.first[r], shards.first[r + 1])
    .filter((b) => b !== NONE && brokers.rows[b]!.zone !== leaderZones[best]);
  const skipped =
    best > 0 ? [`no broker in zone ${leaderZones.slice(0, best).join(' or ')} can take its leaderships`] : [];
  if (best >= leaderZones.length) return skipped;
  const able = open.filter((b) => rank[b]! < RANK.damped);
  const [own, balanced] = [leading, able].map((among) => range(brokers.sharesAmong(among, count), among));
  return [
    ...skipped,
    leading.length < able.length &&
      `zone ${leaderZones[best]} has ${leading.length} of ${able.length} brokers, and each should lead ${own} of its ${count} shards${insteadOf(own, balanced)}`,
    away.length > 0 &&
      `${away.length} of its leaders stay outside zone ${leaderZones[best]}, for a cap, a cordon or the lack of a copy in sync`,
  ].filter((text) => text !== false);
}

function range({ floor, ceiling }: Shares, among: readonly number[]): string {
  return [
    ...new Set([Math.min(...among.map((b) => floor[b]!)), Math.max(...among.map((b) => ceiling[b]!))]),
  ].join(' to ');
}

/** Returns the conflict of a layout whose search has used up its steps. */
export function cutOffConflict(hasMoves: boolean): RuleConflict {
  const outlook = hasMoves
    ? 'another layout may repair more, balance better or move less. Once the moves are done, `evenkeel placement rebalance` searches on'
    : 'another layout may repair more or balance better';
  return { rule: 'search', detail: `the search has used up its steps, so ${outlook}` };
}
