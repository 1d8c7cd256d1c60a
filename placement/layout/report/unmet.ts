import { hasWorkerLabel, type UnspreadRow } from '../../model/index.ts';
import { RANK, type BrokerTable } from '../input/brokers.ts';
import { IDLE, type LayoutInput } from '../input/input.ts';
import type { Places } from '../input/sets.ts';
import type { WaitList } from '../rules/admission.ts';
import type { Targets } from '../rules/targets.ts';
import { countZones, Spread } from '../rules/zones.ts';
import type { FinalPlaces } from './figures.ts';

/**
 * Lists what even the finished layout leaves undone. Drains and re-replications without a destination are added to
 * `waits`.
 *
 * @returns The shards that break a zone rule.
 */
export function listUnmet(
  cluster: LayoutInput,
  targets: Targets,
  places: FinalPlaces,
  waits: WaitList,
): UnspreadRow[] {
  const { shards, awaited } = cluster;
  const { copies } = places;
  const total = copies.tally(cluster.brokers.counts());
  const spread = new Spread(cluster);
  const unspread: UnspreadRow[] = [];
  const short: number[] = [];
  let missing = 0;
  for (const s of places.touched) {
    if (cluster.state[s] === IDLE || cluster.reserved.has(s)) continue;
    const leader = places.leader[s]!;
    const rule = targets.zones[shards.resourceOf[s]!]!;
    const lacks = shards.resource(s).replicationFactor - spread.read(copies, s).live;
    // A copy on a broker that is still awaited does not count as missing.
    if (lacks > 0 && lacks > copies.of(s).filter((b) => awaited[b] === 1).length) {
      short.push(s);
      missing += rule.factor - spread.live;
    } else if (cluster.pool(s).rank[leader] === RANK.barred) {
      waits.add('waiting', s, 'no_destination', whyNoHandOver(cluster, s, leader));
    }
    if (spread.violations(rule) > 0)
      unspread.push(describeUnspread(cluster, s, { copies, total, spread, rule }));
  }
  for (const s of short) {
    const { reason, detail } = whyShort(cluster, s, places, missing);
    waits.add('waiting', s, reason, detail);
  }
  return unspread;
}

/** Explains why a leader that should lead nothing keeps a shard. */
function whyNoHandOver(cluster: LayoutInput, s: number, leader: number): string {
  const nobody = cluster.shards.resource(s).durable
    ? 'no broker that takes leaderships has a copy in sync'
    : 'no other can take it';
  return `${named(cluster.pool(s), [leader])} should hand it over, but ${nobody}`;
}

/** The facts about a shard that breaks its zone rule in the finished layout. */
interface Breach {
  readonly copies: FinalPlaces['copies'];
  /** The copies on each broker. */
  readonly total: Int32Array;
  /** The shard's copies by zone. */
  readonly spread: Spread;
  readonly rule: Targets['zones'][number];
}

/** Says which zones have too many copies of a shard, and which brokers keep the shard from being spread. */
function describeUnspread(
  cluster: LayoutInput,
  s: number,
  { copies, total, spread, rule }: Breach,
): UnspreadRow {
  const brokers = cluster.pool(s);
  const inZone = (b: number): number => spread.inGroup[brokers.groupOf[b]!]!;
  const limit = (b: number): number => rule.limit[brokers.groupOf[b]!]!;
  const isCrowded = (b: number): boolean => inZone(b) > limit(b);
  const couldTakeCopy = (b: number): boolean => inZone(b) < limit(b) && !copies.has(s, b);

  // A zone is represented by its first broker.
  const crowded = brokers.zones.map((zone) => zone[0]!).filter(isCrowded);
  const full = brokers.liveList.filter((b) => couldTakeCopy(b) && total[b]! >= brokers.cap[b]!);
  const closed = brokers.closed.filter((b) => (copies.has(s, b) ? isCrowded(b) : couldTakeCopy(b)));
  const details = [
    ...crowded.map(
      (b) => `zone ${brokers.zoneName(b)} has ${inZone(b)} copies, and its limit is ${limit(b)}`,
    ),
    ...full.map((b) => `zone ${brokers.zoneName(b)}: ${atCap(cluster, b)}`),
    ...closed.map((b) => `no copy moves to or from ${named(brokers, [b])}`),
  ];
  return {
    shard: cluster.shards.key(s),
    zones: countZones(brokers, copies, s),
    possible: Math.min(rule.factor, brokers.zones.length),
    reason: full.length > 0 ? 'zone_full' : 'pending',
    detail: details.join('; ') || 'a copy must still move to a missing zone',
  };
}

/** Why a shard ends with too few copies on live brokers. */
function whyShort(
  cluster: LayoutInput,
  s: number,
  places: Places,
  missing: number,
): { reason: string; detail: string } {
  const set = places.copies.of(s);
  const leader = places.leader[s]!;
  const brokers = cluster.pool(s);
  const { failures } = cluster;
  const stuck = set.filter((b) => brokers.live[b] === 0);
  const need =
    stuck.length > 0
      ? `its copy on ${named(brokers, stuck)} must be replaced`
      : `it has ${set.length} of ${cluster.shards.resource(s).replicationFactor} copies`;
  const closed = brokers.closed.filter((b) => !set.includes(b));
  const others = brokers.open.filter((b) => !set.includes(b));
  const failed = others.filter((b) => failures.bars(s, b) || failures.shuns(b)).map((b) => brokers.id(b));
  const but = (reason: string, why: string): ReturnType<typeof whyShort> => ({
    reason,
    detail: `${need}, but ${why}`,
  });
  if (others.length === 0 && hasWorkerLabel(cluster.shards.resource(s).constraints?.brokers))
    return { reason: 'no_destination', detail: 'no other worker of its resource can take it' };
  const behind = set.filter(
    (b) => brokers.live[b] === 1 && cluster.behind[cluster.copies.positionOf(s, b)] === 1,
  );
  if (brokers.live[leader] === 0 && behind.length > 0) {
    const ids = behind.map((b) => brokers.id(b)).join(', ');
    return but('no_destination', `no broker can lead it; live but out of sync: ${ids}`);
  }
  if (others.length === 0) {
    if (closed.length > 0) return but('no_destination', `nothing new is put on ${named(brokers, closed)}`);
    const matching = brokers.excluded.length > 0 ? 'that meets its constraints ' : '';
    return but('no_destination', `no live broker ${matching}is outside its set`);
  }
  if (failed.length > 0) {
    const retry = 'a broker is tried again once it registers again or an hour has passed';
    return but('destination_failed', `moves to ${failed.join(', ')} failed; ${retry}`);
  }
  const full = others.map((b) => atCap(cluster, b)).join(', ');
  const lack = `capacity for ${missing} ${missing === 1 ? 'copy' : 'copies'} is missing`;
  return but('no_room', `the brokers outside its set are full: ${full}; ${lack}`);
}

function named(brokers: BrokerTable, list: readonly number[]): string {
  return list.map((b) => `${brokers.id(b)} (${brokers.stateText(b)})`).join(', ');
}

function atCap({ brokers }: LayoutInput, b: number): string {
  return `${brokers.id(b)} at maxShards ${brokers.cap[b]}`;
}
