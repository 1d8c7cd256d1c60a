import { IDLE, type Cluster } from './cluster.ts';
import type { Places } from './objective.ts';
import { Sets } from './sets.ts';
import type { Targets } from './targets.ts';

/** By broker: 1 if it is down with copies that are not replaced yet, because it may come back. */
export function awaitedBrokers(cluster: Cluster): Uint8Array {
  const { brokers, snapshot } = cluster;
  const awaited = new Uint8Array(brokers.nowhere + 1);
  const counts = cluster.copies.tally(brokers.counts());
  brokers.rows.forEach(({ lifecycle, downSinceMs }, b) => {
    const dueMs = (downSinceMs ?? 0) + snapshot.policy.restoreAfterMs;
    if (lifecycle !== 'down' || counts[b] === 0 || dueMs <= snapshot.nowMs) return;
    awaited[b] = 1;
    cluster.expireAt(dueMs);
  });
  return awaited;
}

/** Whether a broker is awaited, and no shard must gain or lose a copy until it is back or lost. */
export function onlyWaits(cluster: Cluster, leader: Int32Array): boolean {
  const { brokers, copies, shards, state } = cluster;
  const awaited = awaitedBrokers(cluster);
  if (!awaited.includes(1)) return false;
  const stays = (count: number, b: number): boolean =>
    count === 0 || brokers.live[b] === 1 || awaited[b] === 1;
  const isWhole = (b: number, s: number): boolean =>
    state[s] === IDLE || (copies.has(s, b) && copies.size(s) === shards.resource(s).replicationFactor);
  return copies.tally(brokers.counts()).every(stays) && leader.every(isWhole);
}

/**
 * Turns the seats of the flow, which knows live brokers only, into whole sets. A copy on another broker stays
 * if nothing replaces it.
 *
 * The flow plans as if an awaited broker were lost. Until it is, only the copies that leaders, drains and
 * short sets need are made: they are part of the layout to come, and the rest is in vain if the broker returns.
 */
export function wholeSets(cluster: Cluster, targets: Targets, planned: Places, awaited: Uint8Array): Sets {
  const build = (levels: boolean): Sets => {
    const sets = new Sets(planned.copies.first);
    sets.broker.set(planned.copies.broker);
    sets.end.set(planned.copies.end);
    for (let s = 0; s < cluster.shards.count; s++) {
      const isSame = cluster.copies.beyond(s, sets) === 0 && !sets.has(s, cluster.brokers.nowhere);
      if (isSame) continue;
      sets.set(
        s,
        cluster.state[s] === IDLE ? cluster.copies.of(s) : wholeSet(cluster, s, { planned, awaited, levels }),
      );
    }
    return sets;
  };
  if (!awaited.includes(1)) return build(true);
  const sets = build(false);
  const total = cluster.brokers.counts();
  cluster.state.forEach((state, s) => state !== IDLE && sets.tally(total, s, s + 1));
  // A full broker needs the optional moves too: they make its capacity free.
  return cluster.brokers.liveList.every((b) => total[b]! <= targets.cap[b]!) ? sets : build(true);
}

function wholeSet(
  { brokers, copies, shards, stale }: Cluster,
  s: number,
  { planned, awaited, levels }: { planned: Places; awaited: Uint8Array; levels: boolean },
): number[] {
  const factor = shards.resource(s).replicationFactor;
  const today = copies.of(s);
  const wanted = planned.copies.of(s).filter((b) => b !== brokers.nowhere);
  const inOrder = [
    wanted.filter((b) => today.includes(b)),
    today.filter((b) => !levels && brokers.live[b] === 1 && !stale.has(copies.seatOf(s, b))),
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
  return set;
}
