// The last part of every pass: it starts the moves of the layout that stands, and sums the pass up.
import { reasons, type Reasons } from './layout/index.ts';
import {
  compareShards,
  EVENTS,
  findHolder,
  hasBalancedLeaders,
  isLive,
  namedObjective,
  type Findings,
  type Hold,
  type LayoutHeader,
  type PassResult,
} from './model/index.ts';
import { collectCauses, type Replanned } from './replan.ts';
import { reliefMoves } from './service/index.ts';
import {
  decideSettling,
  handOverAll,
  handOverForShutdown,
  replaceFailedCopies,
  startMoves,
  type Cluster,
  type MoveQueue,
  type Pass,
} from './walk/index.ts';

const NO_FINDINGS: Findings = { waiting: [], unplaceable: [], unspread: [], conflicts: [] };

/** The layout that was adopted or previewed. Both are `null` if it was discarded. */
export interface Solution {
  readonly adopted: Replanned | null;
  readonly preview: Replanned | null;
}

/** The layout that a pass follows. By default that is the stored one. */
export interface Course {
  /** A layout that has just been computed. */
  readonly solution?: Solution | undefined;
  /** Present if a new layout is needed. See `LayoutProgress.delay`. */
  readonly awaited?: 'due' | 'late' | 'writing' | 'postponed' | undefined;
  /** See `LayoutProgress.answers`. */
  readonly answers?: number | undefined;
  /** Whether workers over their quota hand shards over. Only one thread may decide that. */
  readonly relieves: boolean;
  readonly findings?: Findings | undefined;
  readonly explainer: () => Pick<Reasons, 'why'>;
}

/** A pass's result, the moves that are left, and their reasons. */
export interface Run extends Pick<Course, 'explainer'> {
  readonly result: PassResult;
  readonly queue: MoveQueue;
  readonly preview: Replanned | null;
  readonly needsLayout: boolean;
}

/** Returns what explains the moves that are left from the present rows. */
export function reasonsOf({ cluster, nowMs, reports }: Pass): Reasons {
  return reasons(cluster.snapshotAt(nowMs), reports.late);
}

export function followLayout(pass: Pass, course: Course): Run {
  const { solution, awaited, answers = Infinity, relieves, findings, explainer } = course;
  const { cluster, nowMs } = pass;
  const { adopted = null, preview = null } = solution ?? {};
  const header = adopted?.decided.header ?? cluster.facts.layout;
  const queue = adopted?.queue ?? cluster.queue;
  const events = adopted === null && cluster.assignments.size > 0 ? cluster.facts.events : [];
  const { dueAtMs, isOutdated: isReplaced } = decideSettling(cluster, events, nowMs);
  const isOutdated = isReplaced || awaitsPromotions(pass);
  // Moves for balance wait for events to settle, but not for a layout that is overdue because it was postponed.
  pass.followsOutdatedLayout = isOutdated && awaited === 'postponed' && dueAtMs <= nowMs;
  const hold = holdOn(pass, header, isOutdated && !pass.followsOutdatedLayout);
  // A stopping broker cannot wait long for the layout that says where its leaderships fit best.
  if (awaited !== 'due') handOverForShutdown(pass, 'brokers', adopted?.decided.aims);
  // A layout that is being computed would not know of moves that start now.
  const isLayoutUnderWay = awaited !== undefined && awaited !== 'postponed';
  if (!isLayoutUnderWay) {
    replaceFailedCopies(pass, hold);
    startMoves(pass, queue, hold, (entry) => explainer().why({ ...entry, shard: entry.row.shard }));
  }
  if (relieves) {
    const unread = isLayoutUnderWay ? events.filter(({ serial }) => serial > answers) : events;
    const replacing = unread.filter(({ cause }) => EVENTS[cause.event].replaces);
    handOverAll(pass, reliefMoves(pass, { replacing, isUnderWay: isLayoutUnderWay }));
  }
  for (const deadlineMs of [dueAtMs, header?.expiresAtMs]) pass.wakeAt(deadlineMs ?? 0);

  const isPending = awaited !== undefined || events.length > 0;
  const stops = pass.stopped.count(queue);
  const result = {
    decided: adopted?.decided ?? null,
    steps: pass.steps,
    waiting: [...pass.waiting.values()].sort((a, b) => compareShards(a.shard, b.shard)),
    findings: findings ?? NO_FINDINGS,
    left: { ...queue.left },
    ...(queue.bytesLeft > 0 && { bytesLeft: queue.bytesLeft }),
    hold,
    ...(stops.length > 0 && { stops }),
    pending: isPending ? { because: collectCauses(pass), atMs: events.length > 0 ? dueAtMs : nowMs } : null,
    minimumLeaderMoves: isPending ? null : minimumLeft(pass, header, queue),
    nextDeadlineMs: pass.nextDeadlineMs,
  };
  return { result, queue, preview, explainer, needsLayout: awaited !== undefined };
}

/**
 * Whether a durable shard will fail over as soon as a lease has ended. A new layout follows then, and moves for balance
 * would only guess who is promoted.
 */
function awaitsPromotions(pass: Pass): boolean {
  const { cluster, waiting } = pass;
  return cluster.unserved
    .values()
    .some(
      (row) =>
        waiting.get(row.shard)?.reason === 'leased' &&
        cluster.resourceOf(row.shard).durable &&
        findHolder(row, (id) => pass.serves(id)) !== undefined,
    );
}

/**
 * Returns the proven minimum of the leadership moves that are left, or `null` if none is proven. If the leaders
 * are balanced and no move is left, the minimum is 0 without a proof.
 */
function minimumLeft({ cluster }: Pass, header: LayoutHeader | null, queue: MoveQueue): number | null {
  if (header === null) return 0;
  if (header.discarded) return null;
  // The layout is from this pass, so its own proof covers the current rows.
  if (queue !== cluster.queue) return header.minimumLeaderMoves;
  const left = queue.left.leaderMoves;
  if (header.minimumLeaderMoves !== null) return left;
  return left === 0 && hasBalancedLeaders(namedObjective(header.objective.after)) && !capCutsShare(cluster)
    ? 0
    : null;
}

/**
 * Whether a cap keeps some broker below its share by weight. The objective counts such a broker as balanced,
 * but a minimum of moves is claimed only for balance by weight.
 */
function capCutsShare({ brokers, assignments, unserved }: Cluster): boolean {
  const live = [...brokers.values()].filter(isLive);
  const weights = live.reduce((sum, { weight }) => sum + weight, 0);
  const led = assignments.size - unserved.size;
  return live.some(({ maxShards, weight }) => maxShards !== null && maxShards * weights < led * weight);
}

function holdOn({ policy }: Pass, header: LayoutHeader | null, isSettling: boolean): Hold | null {
  if (policy.paused) return 'paused';
  if (isSettling) return 'settling';
  return policy.approval === 'rebalance' && header?.approved !== true ? 'awaits_approval' : null;
}
