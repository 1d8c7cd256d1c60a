import { EvenkeelError } from '../../errors.ts';
import { ascending, isSameOrder, nameOf, without, type Note } from '../model.ts';
import { reversed, type Move } from '../steps.ts';
import { listed, noteOn } from '../words.ts';
import { isDown, partitionIn, type Cluster } from './polls/cluster.ts';
import type { Context } from './context.ts';
import { uncordonText } from './cordons.ts';
import { MOST_TRIES } from './pace.ts';
import {
  describeCauses,
  hasTopic,
  isCancelled,
  isRepair,
  warningsOfCancel,
  whyNotCancel,
} from './partition-progress.ts';
import { tidy } from './ending/tidy.ts';

/** What `--cancel` has done. */
export interface CancelResult {
  /** The partitions that were in flight, and have been seen back on their old replicas. */
  readonly cancelled: readonly string[];
  readonly notes: readonly Note[];
}

/**
 * Cancels the moves of a plan that are in flight, in either direction. Puts their old order and leaders back, and removes the throttle.
 * @throws EvenkeelError `conflict` if some stay in flight
 */
export async function cancelPlan(context: Context, first: Cluster): Promise<CancelResult> {
  const { fullPolls, pace } = context;
  const done: Cancelling = { asked: new Map(), reordered: new Map() };
  let cluster = first;
  for (let round = 0; round < MOST_TRIES; round++) {
    const hasActed = await pace.retried(async (isFirstTry) => {
      if (!isFirstTry) cluster = await fullPolls.poll();
      return cancelOrReorder(context, cluster, done);
    });
    if (!hasActed) break;
    if (round > 1) await pace.pause(round);
    cluster = await pace.retried(() => fullPolls.poll());
  }
  const undone = [...new Map([...done.asked, ...done.reordered]).values()].map(reversed);
  cluster = await tidy(context, cluster, undone);
  checkNoneInFlight(context, cluster);
  context.elections.check(undone, cluster);
  return describeResult(context, cluster, done);
}

/** The moves that a cancellation has acted on so far, by the name of their partition. */
interface Cancelling {
  /** The moves that Kafka was asked to cancel. */
  readonly asked: Map<string, Move>;
  /** The moves whose replicas Kafka was asked to put back into their old order. */
  readonly reordered: Map<string, Move>;
}

/**
 * Cancels the moves that are safe to cancel, or else restores the order of cancelled ones. Returns whether
 * it has done either.
 */
async function cancelOrReorder(context: Context, cluster: Cluster, done: Cancelling): Promise<boolean> {
  const { admin, fullPolls, throttles, cordons, noteOnce } = context;
  const moving = fullPolls.inFlight(cluster);
  const safe = moving.filter((move) => whyItStays(context, move, cluster) === null);
  if (safe.length > 0) {
    for (const move of safe) done.asked.set(nameOf(move), move);
    const repairs = safe.filter((move) => isRepair(move, cluster)).map(nameOf);
    if (repairs.length > 0)
      noteOnce(`cancelling repairs, so these partitions will lack a replica: ${listed(repairs)}`);
    for (const warning of warningsOfCancel(safe, cluster)) noteOnce(warning);
    const visible = moving.filter((move) => partitionIn(cluster, move) !== undefined);
    await throttles.adopt(visible, cluster);
    await admin.cancel(safe);
    return true;
  }
  // Kafka refuses a reassignment that names a broker that is down, and may refuse one that names a cordoned broker.
  const orderable = misordered(context, cluster, done.asked).filter(
    (move) =>
      !move.from.some((id) => isDown(cluster, id)) && cordons.refusedIn(reversed(move), cluster).length === 0,
  );
  if (orderable.length === 0) return false;
  noteOnce(
    `putting back the order of replicas, and so the preferred leaders: ${listed(orderable.map(nameOf))}`,
  );
  for (const move of orderable) done.reordered.set(nameOf(move), move);
  const { cordoned } = await admin.execute(orderable.map(reversed), cluster.moving.size > 0);
  cordons.noteRefusals(orderable.map(reversed), cordoned);
  return true;
}

/** Returns why a move in flight is not cancelled, or `null` if it may be. */
function whyItStays({ options }: Context, move: Move, cluster: Cluster): string | null {
  return partitionIn(cluster, move) === undefined
    ? 'Kafka does not show their topic'
    : whyNotCancel(move, cluster, options);
}

/** @throws EvenkeelError `conflict`, with the causes, if moves of the plan are still in flight */
function checkNoneInFlight(context: Context, cluster: Cluster): void {
  const left = context.fullPolls.inFlight(cluster);
  if (left.length === 0) return;
  const causes = describeCauses(
    left,
    (move) => whyItStays(context, move, cluster) ?? 'Kafka keeps them in flight',
  );
  throw new EvenkeelError('conflict', `cannot cancel some partitions: ${causes.join('; ')}`, {
    partitions: left.map(nameOf),
  });
}

function describeResult(context: Context, cluster: Cluster, { asked }: Cancelling): CancelResult {
  const isBack = (move: Move): boolean => {
    const isKnown = hasTopic(cluster, move.topic, context.plan);
    const replicas = isKnown ? partitionIn(cluster, move)?.replicas : undefined;
    return replicas?.length === move.from.length && without(replicas, move.from).length === 0;
  };
  const left = misordered(context, cluster, asked);
  const cordoned = ascending(
    new Set(left.flatMap((move) => context.cordons.refusedIn(reversed(move), cluster))),
  );
  const remedy =
    cordoned.length === 0
      ? 'Run --cancel again once their brokers are up'
      : `Kafka refuses to reorder them beside a cordon. For the old order, ${uncordonText(cordoned)} and run --cancel again`;
  const text = `these partitions have their old replicas in another order, and so perhaps another preferred leader. ${remedy}`;
  return {
    cancelled: [...asked.values()].filter(isBack).map(nameOf),
    notes: noteOn('not_reordered', text, left.map(nameOf)),
  };
}

/**
 * Returns the cancelled moves whose replicas are not yet back in their original order. An earlier call may
 * have cancelled them.
 * @param asked The moves that this call has cancelled, in the direction in which they were moving.
 */
function misordered({ plan }: Context, cluster: Cluster, asked: ReadonlyMap<string, Move>): Move[] {
  return plan.steps
    .flatMap(({ moves }) => moves.map((move) => asked.get(nameOf(move)) ?? move))
    .filter((move) => {
      if (!hasTopic(cluster, move.topic, plan) || cluster.moving.has(nameOf(move))) return false;
      const present = partitionIn(cluster, move)?.replicas ?? [];
      return isCancelled(move, present) && !isSameOrder(present, move.from) && !isSameOrder(present, move.to);
    });
}
