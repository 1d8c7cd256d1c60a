import type { UnspreadRow } from '../../model/index.ts';
import { RANK, type Brokers } from '../input/brokers.ts';
import { IDLE, type LayoutInput } from '../input/input.ts';
import type { Places } from '../rules/objective.ts';
import type { Targets } from '../rules/targets.ts';
import { spanOf, Spread } from '../rules/zones.ts';

/**
 * Lists what even the finished layout leaves undone. Drains and restores without a destination are added to
 * the cluster's `waiting`.
 *
 * @returns The shards that break a zone rule.
 */
export function listUnmet(cluster: LayoutInput, targets: Targets, places: Places): UnspreadRow[] {
  const { shards, awaited } = cluster;
  const { copies } = places;
  const total = copies.tally(cluster.brokers.counts());
  const spread = new Spread(cluster);
  const unspread: UnspreadRow[] = [];
  const short: number[] = [];
  let missing = 0;
  for (let s = 0; s < shards.count; s++) {
    if (cluster.state[s] === IDLE || cluster.reserved.has(s)) continue;
    const brokers = cluster.pool(s);
    const leader = places.leader[s]!;
    const rule = targets.zones[shards.resourceOf[s]!]!;
    const lacks = shards.resource(s).replicationFactor - spread.read(copies, s).live;
    if (lacks > 0 && lacks > copies.of(s).filter((b) => awaited[b] === 1).length) {
      short.push(s);
      missing += rule.factor - spread.live;
    } else if (brokers.rank[leader] === RANK.barred) {
      cluster.list(
        'waiting',
        s,
        'no_destination',
        `${named(brokers, [leader])} should hand it over, but no broker that takes leaderships has a copy in sync`,
      );
    }
    if (spread.violations(rule) === 0) continue;
    const excess = (b: number): number =>
      spread.inGroup[brokers.groupOf[b]!]! - rule.limit[brokers.groupOf[b]!]!;
    const over = brokers.zones.map((zone) => zone[0]!).filter((b) => excess(b) > 0);
    const full = brokers.liveList.filter(
      (b) => excess(b) < 0 && total[b]! >= brokers.cap[b]! && !copies.has(s, b),
    );
    const closed = brokers.closed.filter((b) => (copies.has(s, b) ? excess(b) > 0 : excess(b) < 0));
    const details = [
      ...over.map(
        (b) =>
          `zone ${brokers.zoneName(b)} has ${spread.inGroup[brokers.groupOf[b]!]} copies, and its limit is ${rule.limit[brokers.groupOf[b]!]}`,
      ),
      ...full.map((b) => `zone ${brokers.zoneName(b)}: ${atCap(cluster, b)}`),
      ...closed.map((b) => `no copy moves to or from ${named(brokers, [b])}`),
    ];
    unspread.push({
      shard: shards.key(s),
      zones: spanOf(brokers, copies, s),
      possible: Math.min(rule.factor, brokers.zones.length),
      reason: full.length > 0 ? 'zone_full' : 'pending',
      detail: details.join('; ') || 'a copy must still move to a missing zone',
    });
  }
  for (const s of short) listShort(cluster, s, { set: copies.of(s), leader: places.leader[s]!, missing });
  return unspread;
}

function listShort(
  cluster: LayoutInput,
  s: number,
  end: { set: number[]; leader: number; missing: number },
): void {
  const { set, leader, missing } = end;
  const [brokers, { failures }] = [cluster.pool(s), cluster];
  const stuck = set.filter((b) => brokers.live[b] === 0);
  const need =
    stuck.length > 0
      ? `its copy on ${named(brokers, stuck)} must be replaced`
      : `it has ${set.length} of ${cluster.shards.resource(s).replicationFactor} copies`;
  const closed = brokers.closed.filter((b) => !set.includes(b));
  const others = brokers.open.filter((b) => !set.includes(b));
  const failed = others.filter((b) => failures.bars(s, b) || failures.shuns(b)).map((b) => brokers.id(b));
  const wait = (reason: string, why: string): void =>
    cluster.list('waiting', s, reason, `${need}, but ${why}`);
  const behind = set.filter(
    (b) => brokers.live[b] === 1 && cluster.behind[cluster.copies.seatOf(s, b)] === 1,
  );
  if (brokers.live[leader] === 0 && behind.length > 0)
    wait(
      'no_destination',
      `no broker can lead it; live but out of sync: ${behind.map((b) => brokers.id(b)).join(', ')}`,
    );
  else if (others.length === 0 && closed.length > 0)
    wait('no_destination', `nothing new is put on ${named(brokers, closed)}`);
  else if (others.length === 0)
    wait(
      'no_destination',
      `no live broker ${brokers.excluded.length > 0 ? 'that meets its constraints ' : ''}is outside its set`,
    );
  else if (failed.length > 0)
    wait(
      'destination_failed',
      `moves to ${failed.join(', ')} failed; a broker is tried again once it registers again or an hour has passed`,
    );
  else
    wait(
      'no_room',
      `the brokers outside its set are full: ${others.map((b) => atCap(cluster, b)).join(', ')}; capacity for ${missing} ${missing === 1 ? 'copy' : 'copies'} is missing`,
    );
}

function named(brokers: Brokers, list: readonly number[]): string {
  return list.map((b) => `${brokers.id(b)} (${brokers.standing(b)})`).join(', ');
}

function atCap({ brokers }: LayoutInput, b: number): string {
  return `${brokers.id(b)} at maxShards ${brokers.cap[b]}`;
}
