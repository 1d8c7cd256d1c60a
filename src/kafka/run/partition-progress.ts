import { ascending, isSameOrder, nameOf, without, type Replicas } from '../model.ts';
import { reversed, type Move, type Steps } from '../steps.ts';
import { brokersAre, brokersText, listed } from '../words.ts';
import { isDown, originIn, partitionIn, type Cluster } from './polls/cluster.ts';
import { cordonedReceivers, uncordonText } from './cordons.ts';

const BELOW_MINIMUM =
  'without their new replicas they would fall below min.insync.replicas, which needs --below-min-isr';

/**
 * Where a partition stands, compared with its move in the plan.
 *
 * - `opposite`: it is in flight from its target to its start, as when a rollback meets the run that it
 *   undoes.
 * - `gone`: its topic was deleted, created again, or hidden.
 * - `changed`: somebody else has given it replicas that the plan does not know, or is doing so.
 */
export type PartitionProgress = 'pending' | 'moving' | 'done' | 'opposite' | 'gone' | 'changed';

export function assessProgress(move: Move, cluster: Cluster, plan: Pick<Steps, 'topics'>): PartitionProgress {
  const { from, to } = move;
  const present = partitionIn(cluster, move)?.replicas;
  if (present === undefined || !hasTopic(cluster, move.topic, plan)) return 'gone';
  if (cluster.moving.has(nameOf(move))) return flightOf(move, cluster) ?? 'changed';
  if (isSameOrder(present, to)) return 'done';
  const isStart =
    isSameOrder(present, from) || [move, reversed(move)].some((each) => isCancelled(each, present));
  return isStart ? 'pending' : 'changed';
}

/**
 * Returns the direction in which the partition is in flight between the start and the target of the move, or
 * `null` if it is not.
 */
export function flightOf(move: Move, { moving }: Pick<Cluster, 'moving'>): 'moving' | 'opposite' | null {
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

/**
 * Whether `present` is what a cancellation of the move leaves: the old replicas, with those that were to stay
 * first and in their new order.
 */
export function isCancelled({ from, to }: Move, present: Replicas): boolean {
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

/**
 * Returns why starting the move now is impossible or unsafe, or `null`. The text names no partition, so that
 * moves can be grouped by it.
 */
export function whyNotStart(move: Move, cluster: Cluster): string | null {
  const { replicas } = partitionIn(cluster, move)!;
  const cordoned = cordonedReceivers(move, cluster);
  if (cordoned.length > 0)
    return `${brokersAre(cordoned)} cordoned, and ${cordoned.length === 1 ? 'takes' : 'take'} no new replica until you ${uncordonText(cordoned)}`;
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

/** Whether the move replaces a replica that is lost for now, so that its partition lacks one until the copy ends. */
export function isRepair(move: Move, cluster: Cluster): boolean {
  const origin = originIn(cluster, move);
  const { isr } = partitionIn(cluster, move)!.state!;
  const isLost = (id: number): boolean =>
    !isr.includes(id) && (cluster.brokers === null ? !isInSyncAnywhere(id, cluster) : isDown(cluster, id));
  return without(move.to, origin).length > 0 && without(origin, move.to).some(isLost);
}

function isInSyncAnywhere(id: number, { topics }: Cluster): boolean {
  return topics
    .values()
    .some(({ partitions }) =>
      partitions.some(({ state }) => state?.leader !== null && state?.isr.includes(id)),
    );
}

/** Why a reassignment in flight must not be cancelled, or `null`. */
export function whyNotCancel(
  move: Move,
  cluster: Cluster,
  { belowMinIsr }: { readonly belowMinIsr?: boolean | undefined },
): string | null {
  // Where unclean elections are allowed, Kafka would cancel even if only the new replicas have all records,
  // so the check is made here.
  if (inSyncAfterCancel(move, cluster) === 0)
    return 'no old replica is in sync, so cancelling could lose records';
  return belowMinIsr !== true && fallsBelowMinimum(move, cluster) ? BELOW_MINIMUM : null;
}

/** Returns what the operator must hear before these moves are cancelled. */
export function warningsOfCancel(moves: readonly Move[], cluster: Cluster): string[] {
  const names = moves.filter((move) => fallsBelowMinimum(move, cluster)).map(nameOf);
  return names.length === 0
    ? []
    : [
        `these partitions will fall below min.insync.replicas, and refuse writes with acks=all: ${names.join(', ')}`,
      ];
}

function inSyncAfterCancel(move: Move, cluster: Cluster): number {
  const { isr } = partitionIn(cluster, move)!.state!;
  return originIn(cluster, move).filter((id) => isr.includes(id) && !isDown(cluster, id)).length;
}

function fallsBelowMinimum(move: Move, cluster: Cluster): boolean {
  const { isr } = partitionIn(cluster, move)!.state!;
  return (
    inSyncAfterCancel(move, cluster) < Math.min(isr.length, cluster.topics.get(move.topic)!.minInSync ?? 1)
  );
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

/**
 * Groups moves by what blocks them, and returns a line for each cause. A cause that could make partitions
 * refuse writes names all of them.
 */
export function describeCauses(moves: readonly Move[], why: (move: Move) => string | null): string[] {
  const byCause = new Map<string, string[]>();
  for (const move of moves) {
    const cause = why(move);
    if (cause !== null) byCause.getOrInsert(cause, []).push(nameOf(move));
  }
  return [...byCause].map(
    ([cause, names]) =>
      `${cause} (${cause.includes('min.insync.replicas') ? names.join(', ') : listed(names)})`,
  );
}
