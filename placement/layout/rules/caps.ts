// Keeps brokers within `maxShards`. A leader needs a copy, but only the flow of copies knows whether a broker
// has room.
// Example: b1 is full, and should lead two shards that it has no copy of. If b1 can pass only one of its
// copies on, both flows run again, and b1 may lead only one of the two shards.
import { EMPTY, IDLE, LEADERLESS, type LayoutInput } from '../input/input.ts';
import { balanceCopies, type ChooseCopies } from './copies.ts';
import { chooseLeaders, type Penalty, type Planned } from './leaders.ts';
import { onlyWaits } from './whole-sets.ts';
import { NONE, type Places, type Sets } from '../input/sets.ts';
import { NO_CAP } from '../input/shares.ts';
import { changeTargets, type Targets } from './targets.ts';
import { isSmall } from './costs.ts';

/** Chooses leaders, then copies, until no broker ends above its cap or nothing more can be done. */
export function chooseWithinCaps(
  cluster: LayoutInput,
  targets: Targets,
  penalty: Penalty,
  chooseCopies: ChooseCopies,
  planned?: Planned,
): Places {
  const { brokers } = cluster;
  /**
   * For each broker that was over its cap, the only shards that the broker may lead without having a copy
   * now.
   */
  const rations = new Map<number, Set<number>>();
  const closed = new Set<number>();
  const cap = targets.cap.slice();
  const rationed: Penalty = (s, b) =>
    rations.get(b)?.has(s) === false && !cluster.copies.has(s, b) && !cluster.isNew(s)
      ? Infinity
      : penalty(s, b);
  for (let haste = 1; ;) {
    const leader = chooseLeaders(
      cluster,
      changeTargets(targets, { cap }),
      rations.size === 0 ? penalty : rationed,
      planned,
    );
    // Skip the flow of copies if all its moves would be deferred anyway, because a large failover must not
    // wait for that flow.
    const keepsPositions = !isSmall(cluster) && onlyWaits(cluster, leader);
    const places = { leader, copies: chooseCopies(targets, { leader, closed, keepsPositions }) };
    const total = places.copies.tally(brokers.counts());
    const over = brokers.liveList.filter((b) => total[b]! > targets.cap[b]!);
    if (over.length === 0 || !fitsToday(cluster, places)) return places;
    const arriving = arrivals(cluster, places);
    if (over.every((b) => arriving[b]!.length === 0 && cap[b]! >= Math.min(total[b]!, targets.hardCap[b]!)))
      return places;
    // Without steps left, the rations shrink ever faster, so that each broker needs only a few more rounds.
    if (!cluster.effort.allowsMore('large')) haste *= 2;
    for (const b of over) {
      // If the broker must keep copies above its cap anyway, it may as well lead those shards.
      cap[b] = Math.max(cap[b]!, Math.min(total[b]!, targets.hardCap[b]!));
      const newcomers = arriving[b]!.filter((s) => leader[s] === b);
      rations.set(b, new Set(newcomers.slice(haste * (total[b]! - targets.cap[b]!))));
      if (newcomers.length === 0) closed.add(b);
    }
  }
}

/**
 * Returns targets without shares and zone limits for copies, so that only missing copies and caps cost
 * anything.
 */
export function capsAlone(targets: Targets): Targets {
  const { shares, totals } = targets.copies;
  const unbounded = {
    ...totals,
    floor: totals.floor.map(() => 0),
    ceiling: totals.ceiling.map(() => NO_CAP),
  };
  return changeTargets(targets, {
    copies: { shares: shares.map(() => unbounded), totals: unbounded },
    zones: targets.zones.map((rule) => ({
      ...rule,
      span: 0,
      limit: rule.limit.map(() => rule.factor),
      tradesZones: false,
    })),
    tradesZones: false,
    regainsZones: false,
    mayDouble: targets.mayDouble.slice().fill(0xff),
  });
}

/** Returns, for each broker, the existing shards of which the broker gets a new copy. */
function arrivals(cluster: LayoutInput, { leader, copies }: Places): number[][] {
  const lists = [...cluster.brokers.live].map((): number[] => []);
  leader.forEach((_, s) => {
    for (const b of copies.of(s)) if (!cluster.isNew(s) && !cluster.copies.has(s, b)) lists[b]!.push(s);
  });
  return lists;
}

/** Whether every copy has a broker, and no broker is above its cap. */
export function fitsInTheEnd({ brokers }: LayoutInput, { cap }: Targets, { copies }: Places): boolean {
  const total = copies.tally(brokers.counts());
  return total[brokers.nowhere] === 0 && total.every((count, b) => count <= cap[b]!);
}

/** Whether the new shards can be placed at once with all their copies, before any other copy leaves. */
export function fitsToday(cluster: LayoutInput, { copies }: Places): boolean {
  const counts = cluster.brokers.counts();
  const { state } = cluster;
  for (let s = state.indexOf(EMPTY); s >= 0; s = state.indexOf(EMPTY, s + 1))
    if (cluster.isPlacedNow(s)) copies.tally(counts, s, s + 1);
  return counts[cluster.brokers.nowhere] === 0 && counts.every((count, b) => count <= cluster.free[b]!);
}

/**
 * Places the new shards in the capacity that is free now, as near to `wanted` as possible. Returns an input
 * in which the shards are placed, so that a second search can move them on.
 */
export function placeToday(cluster: LayoutInput, targets: Targets, wanted: Places): LayoutInput {
  const { leader, copies: positions } = wanted;
  const isLoose = (s: number): boolean => cluster.isPlacedNow(s);
  const pinned = new Uint8Array(positions.broker.length);
  const others = cluster.brokers.counts();
  leader.forEach((b, s) => {
    if (b === NONE || isLoose(s)) return;
    pinned.fill(1, positions.first[s], positions.end[s]);
    positions.tally(others, s, s + 1);
  });
  const hardCap = others.map((count, b) => Math.min(NO_CAP, count + cluster.free[b]!));
  // Keep to the final caps too. A new copy in a place that another copy is heading for could close a ring of
  // full brokers.
  const cap = hardCap.map((most, b) => Math.min(most, targets.cap[b]!));
  const today = changeTargets(targets, { cap, hardCap, capYieldsToZones: true });
  const preferred = leader.map((b, s) => (isLoose(s) ? b : NONE));
  balanceCopies(
    cluster,
    today,
    { leader },
    { positions, pinned, preferred, classOf: leader.map(() => NONE) },
  );
  const placed = cluster.draft();
  for (const s of [...leader.keys()].filter(isLoose)) {
    const set = positions.of(s);
    const heard = set.filter((b) => cluster.heard[b] === 1);
    placed.copies.set(s, set);
    placed.state[s] = LEADERLESS;
    placed.successors.set(s, cluster.pool(s).best(heard.length > 0 ? heard : set));
  }
  return placed.with({ fullAtShare: brokersFullAtShare(cluster, targets) });
}

function brokersFullAtShare({ brokers, shards, copies, free }: LayoutInput, targets: Targets): Set<number> {
  const counts = brokers.counts();
  const fullAtShare = new Set(brokers.liveList.filter((b) => free[b] === 0));
  targets.copies.shares.forEach(({ ceiling }, r) => {
    copies.tally(counts.fill(0), shards.first[r], shards.first[r + 1]);
    for (const b of fullAtShare) if (counts[b]! > ceiling[b]!) fullAtShare.delete(b);
  });
  return fullAtShare;
}

/** Counts, for each broker that is above its cap, the copies on that broker that break a constraint. */
export function misplacedAboveCaps(cluster: LayoutInput, sets: Sets): Int32Array {
  const { brokers, state } = cluster;
  const total = sets.tally(brokers.counts());
  const misplaced = brokers.counts();
  const over = brokers.liveList.filter((b) => total[b]! > brokers.cap[b]!);
  state.forEach((own, s) => {
    for (const b of over)
      if (own !== IDLE && cluster.pool(s).live[b] === 0 && sets.has(s, b)) misplaced[b]!++;
  });
  return misplaced;
}
