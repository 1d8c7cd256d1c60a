import type { AimRow, Reason } from '../../model/index.ts';
import { RANK } from '../input/brokers.ts';
import { EMPTY, IDLE, LED, type LayoutInput } from '../input/input.ts';
import type { FinalPlaces } from './figures.ts';
import { balancePromotions } from '../rules/promotions.ts';
import { NONE, type Places } from '../input/sets.ts';
import type { Targets } from '../rules/targets.ts';
import { Spread } from '../rules/zones.ts';

/**
 * Where one shard should be, if that differs from where its move in flight leaves it. The leader is the first
 * of `replicas`. If the shard only needs a promotion or a first placement, the reason is `failover` or `new`.
 */
export interface ShardAim extends AimRow {
  /**
   * The broker that takes over from a lost leader once that leader's lease is over, or `null`. This broker
   * differs from `leader` if the shard moves on afterwards.
   */
  readonly promote: string | null;
  /**
   * The first copies of a new shard, with the leader first, or `null`. The list differs from `replicas` only
   * if a broker that should have a copy is still full.
   */
  readonly place: readonly string[] | null;
}

/**
 * Returns each shard's leader after promotions and placements, but before any move starts. If the final
 * leader of a leaderless shard cannot take over at once, one of the shard's successors stands in.
 */
export function firstLeaders(
  cluster: LayoutInput,
  { classless }: Targets,
  { leader, copies }: Places,
): Int32Array {
  const { state, successors } = cluster;
  const first = cluster.leader.slice();
  for (const s of classless)
    if (state[s] === EMPTY || successors.get(s)?.includes(leader[s]!)) first[s] = leader[s]!;
  const choices = new Map<number, readonly number[]>();
  for (const [s, able] of successors) {
    if (first[s] !== NONE) continue;
    // Any broker could stand in for an ephemeral shard. Prefer a broker that has a copy or will get one, so
    // that no copy is wasted.
    const holders = able.filter((b) => cluster.copies.has(s, b) || copies.has(s, b));
    choices.set(s, holders.length > 0 ? holders : able);
  }
  balancePromotions(cluster, first, choices);
  return first;
}

/**
 * Lists the shards that are not where the layout wants them.
 *
 * @param forLoad The shards whose leadership moves only for load.
 */
export function listAims(
  cluster: LayoutInput,
  targets: Targets,
  outcome: FinalPlaces,
  forLoad: ReadonlySet<number> = new Set(),
): ShardAim[] {
  const { brokers, shards, state } = cluster;
  const aims: ShardAim[] = [];
  const forTotals = movedForTotals(cluster, targets, outcome);
  for (const s of outcome.touched) {
    if (state[s] === IDLE || cluster.reserved.has(s)) continue;
    const needsMoves = hasMovesLeft(cluster, outcome, s);
    if (state[s] === LED && !needsMoves) continue;

    // A shard without a leader is first promoted or placed, and may then have to move on.
    const isPlaced = shards.rows[s] !== undefined;
    const firstLeader = outcome.firstLeader[s]!;
    const leader = outcome.leader[s]!;
    const replicas = idsWithLeaderFirst(cluster, leader, outcome.copies.of(s));
    let place: ShardAim['place'] = null;
    if (!isPlaced)
      place = needsMoves ? idsWithLeaderFirst(cluster, firstLeader, cluster.copies.of(s)) : replicas;
    let reason: ShardAim['reason'] = isPlaced ? 'failover' : 'new';
    if (needsMoves) reason = explainAim(cluster, targets, outcome, s);
    aims.push({
      shard: shards.key(s),
      promote: isPlaced && state[s] !== LED ? brokers.id(firstLeader) : null,
      place,
      leader: brokers.id(leader),
      replicas,
      reason: reason === 'balance' && forLoad.has(s) ? 'load' : reason,
      ...(forTotals.has(s) && !forLoad.has(s) && { forTotals: true }),
    });
  }
  return aims;
}

/** Whether a shard is not yet where the layout wants it once it has its first leader. */
function hasMovesLeft(
  cluster: LayoutInput,
  { leader, firstLeader, copies }: FinalPlaces,
  s: number,
): boolean {
  if (cluster.isNew(s)) return false;
  const today = cluster.copies;
  return leader[s] !== firstLeader[s] || copies.size(s) !== today.size(s) || copies.beyond(s, today) > 0;
}

/** Returns the ids of a shard's brokers, with its leader first. It reorders `set`. */
function idsWithLeaderFirst({ brokers }: LayoutInput, leader: number, set: number[]): string[] {
  if (set[0] !== leader) set.unshift(...set.splice(set.indexOf(leader), 1));
  return Array.from(set, (b) => brokers.id(b));
}

/**
 * Returns the shards whose hand-over serves only the totals: the old leader is not above its ceiling of the
 * resource, and the new leader is not below its floor.
 */
function movedForTotals(
  { brokers, shards }: LayoutInput,
  targets: Targets,
  outcome: FinalPlaces,
): Set<number> {
  const { leader, firstLeader } = outcome;
  const found = new Set<number>();
  const led = brokers.counts();
  const handedOver = outcome.touched.filter((s) => leader[s] !== firstLeader[s]);
  for (const r of new Set(handedOver.map((s) => shards.resourceOf[s]!))) {
    const { floor, ceiling } = targets.leaders.shares[r]!;
    const moved = [];
    led.fill(0);
    for (let s = shards.first[r]!; s < shards.first[r + 1]!; s++) {
      if (leader[s] !== NONE) led[firstLeader[s]!]!++;
      if (leader[s] !== firstLeader[s]) moved.push(s);
    }
    for (const s of moved) {
      const from = firstLeader[s]!;
      const to = leader[s]!;
      if (led[from]! <= ceiling[from]! && led[to]! >= floor[to]!) found.add(s);
      else {
        led[from]!--;
        led[to]!++;
      }
    }
  }
  return found;
}

function explainAim(
  cluster: LayoutInput,
  targets: Targets,
  { leader, firstLeader, copies }: FinalPlaces,
  s: number,
): Reason {
  const brokers = cluster.pool(s);
  const today = cluster.copies;
  const leaving = today.without(s, copies);
  const handsOver = leader[s] !== firstLeader[s];
  const givers = handsOver ? [...leaving, firstLeader[s]!] : leaving;
  if (
    givers.some((b) => cluster.brokers.isDraining(b)) ||
    (handsOver && brokers.rank[firstLeader[s]!] === RANK.barred)
  )
    return 'drain';
  if (givers.some((b) => brokers.isDraining(b))) return 'constraint';
  if (copies.size(s) < today.size(s)) return 'surplus';
  if (copies.size(s) > today.size(s) || leaving.some((b) => brokers.serving[b] === 0)) return 'restore';
  if (handsOver) return 'balance';
  const rule = targets.zones[cluster.shards.resourceOf[s]!]!;
  return new Spread(cluster).read(today, s).violations(rule) > 0 ? 'zone' : 'level';
}
