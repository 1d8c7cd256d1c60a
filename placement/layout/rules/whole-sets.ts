// The flow knows only live brokers. A copy on another broker stays if nothing replaces it, or if that broker may return.
// Example: b3 of b1+b2+b3 is down, and the flow chooses b1+b2+b4. The shard keeps b3 until `restoreAfterMs` is over.
// Until then only the copies that leaders, drains and short sets need are made.
import { IDLE, type LayoutInput } from '../input/input.ts';
import { touchedShards } from './classes.ts';
import type { Places, Sets } from '../input/sets.ts';
import type { Targets } from './targets.ts';

/** Whether copies that only serve balance wait for a broker that is away. */
export function defersBalance({ awaited, skipBalancingCopies }: LayoutInput): boolean {
  return awaited.includes(1) || skipBalancingCopies === 'resting';
}

/** Whether a broker is awaited or absent, and no shard must gain or lose a copy until it is back or lost. */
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
  const build = (levels: boolean): Sets => {
    const sets = planned.copies.clone();
    for (const s of touchedShards(cluster, targets, planned)) {
      const isSame = cluster.copies.beyond(s, sets) === 0 && !sets.has(s, cluster.brokers.nowhere);
      if (isSame) continue;
      const isIdle = cluster.state[s] === IDLE;
      sets.set(s, isIdle ? cluster.copies.of(s) : wholeSet(cluster, s, { planned, levels }));
    }
    return sets;
  };
  if (!defersBalance(cluster)) return build(true);
  const sets = build(false);
  const total = sets.tally(cluster.brokers.counts());
  for (const s of targets.classless) if (cluster.state[s] === IDLE) for (const b of sets.of(s)) total[b]!--;
  // A full broker needs the optional moves too: they make its capacity free.
  return cluster.brokers.open.every((b) => total[b]! <= targets.cap[b]!) ? sets : build(true);
}

function wholeSet(
  cluster: LayoutInput,
  s: number,
  { planned, levels }: { planned: Places; levels: boolean },
): number[] {
  const { copies, shards, stale, awaited } = cluster;
  const brokers = cluster.pool(s);
  const factor = shards.resource(s).replicationFactor;
  const today = copies.of(s);
  const wanted = planned.copies.of(s).filter((b) => b !== brokers.nowhere);
  const inOrder = [
    wanted.filter((b) => today.includes(b)),
    today.filter((b) => !levels && brokers.live[b] === 1 && !stale.has(copies.positionOf(s, b))),
    today.filter((b) => awaited[b] === 1 && today.length <= factor),
    wanted,
    today.filter((b) => brokers.isDraining(b)),
    today.filter((b) => brokers.serving[b] === 0),
  ];
  const set = [planned.leader[s]!];
  const crowding = (b: number): number =>
    set.filter((other) => brokers.zone[other] === brokers.zone[b]).length;
  for (const candidates of inOrder) {
    const left = candidates.filter((b) => !set.includes(b));
    while (left.length > 0 && set.length < factor)
      set.push(left.sort((a, b) => crowding(a) - crowding(b)).shift()!);
  }
  // A new leader takes the place of an awaited copy. The shard must not lose that copy's zone meanwhile.
  const span = (list: number[]): number => new Set(list.map((b) => brokers.zone[b])).size;
  const narrows = !levels && !today.includes(set[0]!) && span(set) < Math.min(span(today), span(wanted));
  return narrows && wanted.length === factor && wanted.includes(set[0]!) ? wanted : set;
}
