// Completes the result of the flow, which knows only live brokers. A copy on any other broker stays if
// nothing replaces it, or if its broker may return.
// Example: a shard is on b1+b2+b3, b3 is down, and the flow chooses b1+b2+b4. The shard keeps b3 until
// `restoreAfterMs` is over. Until then, copies are made only for leaders, for drains, and for shards with too
// few copies.
import { IDLE, type LayoutInput } from '../input/input.ts';
import { touchedShards } from './classes.ts';
import type { Places, Sets } from '../input/sets.ts';
import type { Targets } from './targets.ts';

/** Whether copies that only serve balance are deferred, because a broker is away and may come back. */
export function defersBalance({ awaited, skipBalancingCopies }: LayoutInput): boolean {
  return awaited.includes(1) || skipBalancingCopies === 'resting';
}

/** Whether a broker is away, and no shard needs to gain or lose a copy until that broker is back or lost. */
export function onlyWaits(cluster: LayoutInput, leader: Int32Array): boolean {
  const { brokers, copies, shards, state, awaited } = cluster;
  if (!defersBalance(cluster)) return false;
  const stays = (count: number, b: number): boolean =>
    count === 0 || brokers.live[b] === 1 || awaited[b] === 1;
  const isWhole = (b: number, s: number): boolean =>
    state[s] === IDLE ||
    (copies.has(s, b) &&
      copies.size(s) === shards.resource(s).replicationFactor &&
      !cluster.pool(s).excluded.some((other) => copies.has(s, other)));
  return copies.tally(brokers.counts()).every(stays) && leader.every(isWhole);
}

/** Returns the copies of every shard, on live brokers and on others. */
export function wholeSets(cluster: LayoutInput, targets: Targets, planned: Places): Sets {
  const build = (movesForBalance: boolean): Sets => {
    const sets = planned.copies.clone();
    for (const s of touchedShards(cluster, targets, planned)) {
      const isSame = cluster.copies.beyond(s, sets) === 0 && !sets.has(s, cluster.brokers.nowhere);
      if (isSame) continue;
      const isIdle = cluster.state[s] === IDLE;
      sets.set(s, isIdle ? cluster.copies.of(s) : wholeSet(cluster, s, { planned, movesForBalance }));
    }
    return sets;
  };
  if (!defersBalance(cluster)) return build(true);
  const sets = build(false);
  const total = sets.tally(cluster.brokers.counts());
  for (const s of targets.classless) if (cluster.state[s] === IDLE) for (const b of sets.of(s)) total[b]!--;
  // If deferring would leave a broker above its cap, make the optional moves too, because they free that
  // broker's capacity.
  return cluster.brokers.open.every((b) => total[b]! <= targets.cap[b]!) ? sets : build(true);
}

function wholeSet(
  cluster: LayoutInput,
  s: number,
  { planned, movesForBalance }: { planned: Places; movesForBalance: boolean },
): number[] {
  const { copies, shards, stale, awaited } = cluster;
  const brokers = cluster.pool(s);
  const factor = shards.resource(s).replicationFactor;
  const today = copies.of(s);
  const wanted = planned.copies.of(s).filter((b) => b !== brokers.nowhere);
  const set = [planned.leader[s]!];
  const fill = (candidates: readonly number[]): void => fillByZone(set, factor, candidates, brokers.zone);
  fill(wanted.filter((b) => copies.has(s, b)));
  if (!movesForBalance)
    fill(today.filter((b) => brokers.live[b] === 1 && !stale.has(copies.positionOf(s, b))));
  if (today.length <= factor) fill(today.filter((b) => awaited[b] === 1));
  fill(wanted);
  if (set.length < factor) {
    fill(today.filter((b) => brokers.isDraining(b)));
    fill(today.filter((b) => brokers.serving[b] === 0));
  }
  if (movesForBalance || today.includes(set[0]!)) return set;
  // The copy of a new leader displaces an awaited copy. If the shard would lose a zone by that, use the
  // flow's copies instead.
  const span = (list: number[]): number => new Set(list.map((b) => brokers.zone[b])).size;
  const narrows = span(set) < Math.min(span(today), span(wanted));
  return narrows && wanted.length === factor && wanted.includes(set[0]!) ? wanted : set;
}

/** Adds candidates to `set` until it has `size` brokers, each time from the zone that the set uses least. */
function fillByZone(set: number[], size: number, candidates: readonly number[], zone: Int32Array): void {
  if (set.length >= size || candidates.length === 0) return;
  const left = candidates.filter((b) => !set.includes(b));
  const crowding = (b: number): number => set.filter((other) => zone[other] === zone[b]).length;
  while (left.length > 0 && set.length < size) {
    if (left.length > 1) left.sort((a, b) => crowding(a) - crowding(b));
    set.push(left.shift()!);
  }
}
