// Keeps brokers within `maxShards`. A leader needs a copy, and only the flow of copies knows whether a broker has room.
// Example: b1 is full, and should lead two shards that it has no copy of. If it can pass only one of its copies on, both
// flows run again, and b1 may lead only one of the two.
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
  /** By broker: the only shards that it may lead without having a copy today. */
  const rations = new Map<number, Set<number>>();
  const closed = new Set<number>();
  const cap = targets.cap.slice();
  const rationed: Penalty = (s, b) =>
    rations.get(b)?.has(s) === false && !cluster.copies.has(s, b) && !cluster.isNew(s)
      ? Infinity
      : penalty(s, b);
  for (;;) {
    const leader = chooseLeaders(
      cluster,
      changeTargets(targets, { cap }),
      rations.size === 0 ? penalty : rationed,
      planned,
    );
    // A large failover must not wait for a flow whose moves would all be deferred.
    const keepsPositions = !isSmall(cluster) && onlyWaits(cluster, leader);
    const places = { leader, copies: chooseCopies(targets, { leader, closed, keepsPositions }) };
    const total = places.copies.tally(brokers.counts());
    const over = brokers.liveList.filter((b) => total[b]! > targets.cap[b]!);
    if (over.length === 0 || !fitsToday(cluster, places)) return places;
    const arriving = arrivals(cluster, places);
    if (over.every((b) => arriving[b]!.length === 0 && cap[b]! >= Math.min(total[b]!, targets.hardCap[b]!)))
      return places;
    for (const b of over) {
      // A broker that must keep copies above its cap may as well lead them.
      cap[b] = Math.max(cap[b]!, Math.min(total[b]!, targets.hardCap[b]!));
      const newcomers = arriving[b]!.filter((s) => leader[s] === b);
      rations.set(b, new Set(newcomers.slice(total[b]! - targets.cap[b]!)));
      if (newcomers.length === 0) closed.add(b);
    }
  }
}

/** Targets that all sets meet. Only missing copies and caps are left to cost something. */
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

/** By broker: the placed shards of which it gets a copy. */
function arrivals(cluster: LayoutInput, { leader, copies }: Places): number[][] {
  const lists = [...cluster.brokers.live].map((): number[] => []);
  leader.forEach((_, s) => {
    for (const b of copies.of(s)) if (!cluster.isNew(s) && !cluster.copies.has(s, b)) lists[b]!.push(s);
  });
  return lists;
}

/** Whether every copy has a broker, and none is above its cap. */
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
 * Places the new shards in today's free capacity, as near to `wanted` as it allows. They may move on
 * from there.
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
  // A new copy in a place that another is on its way to could close a ring of full brokers.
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

/** By broker that is above its cap: its copies that break a constraint. */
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
