import { ascending, isSameOrder, nameOf, without, type Replicas } from '../model.ts';
import { reversed, type Move, type Steps } from '../steps.ts';
import { brokersText, listed } from '../words.ts';
import { isDown, partitionIn, type Cluster } from './cluster.ts';

/**
 * Where a partition is on its way.
 *
 * - `opposite`: it is in flight from its target to its start, as when a rollback meets the run that it undoes.
 * - `gone`: its topic was deleted, or created again.
 * - `changed`: somebody else has given it replicas that the plan does not know, or is doing so.
 */
export type Standing = 'pending' | 'moving' | 'done' | 'opposite' | 'gone' | 'changed';

export function standingOf(move: Move, cluster: Cluster, plan: Pick<Steps, 'topics'>): Standing {
  const { from, to } = move;
  const present = partitionIn(cluster, move)?.replicas;
  if (present === undefined || !hasTopic(cluster, move.topic, plan)) return 'gone';
  if (cluster.moving.has(nameOf(move))) return flightOf(move, cluster) ?? 'changed';
  if (isSameOrder(present, to)) return 'done';
  const isStart =
    isSameOrder(present, from) || [move, reversed(move)].some((each) => isCancelled(each, present));
  return isStart ? 'pending' : 'changed';
}

/** Returns `null` unless the partition is in flight between the start and the target of the move. */
export function flightOf(move: Move, { moving }: Cluster): 'moving' | 'opposite' | null {
  const flight = moving.get(nameOf(move));
  if (flight === undefined || isSameOrder(move.from, move.to)) return null;
  if (isSameOrder(flight.target, move.to)) return 'moving';
  return isSameOrder(flight.target, move.from) && isSameSet(flight.origin, move.to) ? 'opposite' : null;
}

/** Whether the cluster has the topic that the plan means, and not another of the same name. */
export function hasTopic({ topics }: Cluster, name: string, plan: Pick<Steps, 'topics'>): boolean {
  const topic = topics.get(name);
  if (topic === undefined || topic.leftAlone === 'marked for deletion') return false;
  const planned = plan.topics.get(name) ?? null;
  return planned === null || topic.id === null || planned === topic.id;
}

/** A cancelled reassignment keeps the old replicas, but those that were to stay come first, in their new order. */
function isCancelled({ from, to }: Move, present: Replicas): boolean {
  const kept = to.filter((id) => from.includes(id));
  return isSameSet(present, from) && isSameOrder(present.slice(0, kept.length), kept);
}

function isSameSet(a: Replicas, b: Replicas): boolean {
  return isSameOrder(ascending(a), ascending(b));
}

/** Says how a partition differs from the plan. */
export function changeText(move: Move, cluster: Cluster): string {
  const target = cluster.moving.get(nameOf(move))?.target;
  const now = target
    ? `is moving to ${target.join()}`
    : `is on ${partitionIn(cluster, move)?.replicas.join()}`;
  return `${nameOf(move)} ${now}, but the plan moves it from ${move.from.join()} to ${move.to.join()}`;
}

/** Why it is impossible or unsafe to start the move now, or `null`. The text names no partition. */
export function whyNotStart(move: Move, cluster: Cluster): string | null {
  const { replicas } = partitionIn(cluster, move)!;
  if (move.to.length >= replicas.length) return whyNoCopy(move, cluster);
  const minInSync = cluster.topics.get(move.topic)!.minInSync ?? 1;
  if (move.to.length < minInSync && replicas.length >= minInSync)
    return `topic ${move.topic} has min.insync.replicas=${minInSync}, which the new replicas could not meet`;
  return whyNoCopy(move, cluster) ?? whyLagging(move, cluster);
}

/** Why a move in flight cannot end, or `null`. */
export function whyNotEnd(move: Move, cluster: Cluster): string | null {
  return whyNoCopy(move, cluster) ?? whyLagging(move, cluster);
}

/** Where unclean elections are allowed, Kafka cancels a reassignment even if only its new replicas have all records. */
export function whyNotCancel(move: Move, cluster: Cluster): string | null {
  const { origin } = cluster.moving.get(nameOf(move))!;
  const { isr } = partitionIn(cluster, move)!.state!;
  return origin.some((id) => isr.includes(id) && !isDown(cluster, id))
    ? null
    : 'no old replica is in sync, so cancelling could lose records';
}

function whyNoCopy(move: Move, cluster: Cluster): string | null {
  const down = move.to.filter((id) => isDown(cluster, id));
  if (down.length > 0) return `${brokersText(ascending(down))} ${down.length === 1 ? 'is' : 'are'} down`;
  return partitionIn(cluster, move)!.state!.leader === null ? 'no replica leads' : null;
}

function whyLagging(move: Move, cluster: Cluster): string | null {
  const { isr } = partitionIn(cluster, move)!.state!;
  const kept = move.to.filter((id) => move.from.includes(id));
  const lagging = ascending(without(kept, isr));
  return lagging.length === 0 ? null : `a replica that stays on ${brokersText(lagging)} is out of sync`;
}

/** Returns a line for each cause, with the partitions that it holds up. */
export function causesOf(moves: readonly Move[], why: (move: Move) => string | null): string[] {
  const byCause = new Map<string, string[]>();
  for (const move of moves) {
    const cause = why(move);
    if (cause !== null) byCause.set(cause, [...(byCause.get(cause) ?? []), nameOf(move)]);
  }
  return [...byCause].map(([cause, names]) => `${cause} (${listed(names)})`);
}
