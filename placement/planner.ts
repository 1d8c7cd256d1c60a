import { besideCurrent, collectCauses, overlooksLate, replan, type Replanned } from './replan.ts';
import { layout, PLACED, reasons, type ComputedLayout, type Reasons } from './layout/index.ts';
import {
  awaitsColdStart,
  inputKey,
  isCurrent,
  reusablePreview,
  vacancyKey,
  type Memo,
  type Vacancies,
} from './memo.ts';
import {
  compareShards,
  EVENTS,
  hasBalancedLeaders,
  isLive,
  namedObjective,
  type AimRow,
  type Cause,
  type Findings,
  type Hold,
  type LayoutHeader,
  type PassResult,
  type PendingEvent,
  type PlacementSnapshot,
  type Reports,
  type WaitingRow,
  type Why,
} from './model/index.ts';
import {
  advanceMovesInFlight,
  giveOwnersWithoutLayout,
  handOverAll,
  mayLead,
  Pass,
  place,
  promote,
  replaceFailedCopies,
  decideSettling,
  spreadSuspects,
  startMoves,
  startUrgentHandOvers,
  vacancies,
  type Cluster,
  type MoveQueue,
  type QueuedMove,
} from './walk/index.ts';
import { reliefMoves } from './service/index.ts';
import {
  findServicesAlone,
  isFinal,
  joinWithCurrent,
  takeBasis,
  waitsForWorker,
  withOtherFindings,
  type Basis,
  type ServicesAlone,
} from './services-alone.ts';

/**
 * What a pass does with the layout that it has computed.
 *
 * - `adopt`: the layout is written, and answers the pending events.
 * - `preview`: the events wait for further events, so the layout is only shown in plans.
 * - `discard`: no event is pending, so only the layout's findings are kept.
 */
type Use = 'adopt' | 'preview' | 'discard';

/** The layout that a pass has adopted or previewed. Both are `null` if the pass did neither. */
interface Replanning {
  readonly adopted: Replanned | null;
  readonly preview: Replanned | null;
}

const NO_NEW_LAYOUT: Replanning = { adopted: null, preview: null };
export const NO_FINDINGS: Findings = { waiting: [], unplaceable: [], unspread: [], conflicts: [] };

/** A pass's result, the moves that are left, and their reasons. */
export interface Run {
  readonly result: PassResult;
  readonly queue: MoveQueue;
  readonly preview: Replanned | null;
  readonly explainer: () => Reasons;
  /** Whether the pass needed a new layout, and was told to go on without one. */
  readonly isPostponed?: boolean;
}

/** A layout for the current pass, and how it came about. */
interface Candidate {
  readonly layout: ComputedLayout;
  /** Whether the layout only places new resources, so that the current layout can stay. */
  readonly isBesideCurrent: boolean;
  /** Present if the layout is only that of some services. */
  readonly alone?: ServicesAlone;
  /** Whether the layout only tries again to place new shards. It then skips the copies that the current layout skips. */
  readonly keepsLeaders?: boolean;
  /** The layout's `inputKey`, or `null` if the layout cannot be reused. */
  readonly key: string | null;
}

/**
 * Runs passes over a cluster. A pass computes a new layout if events ask for one, and then takes the next
 * steps towards the current layout.
 */
export class Planner {
  readonly #cluster: Cluster;
  #memo: Memo | null = null;
  #basis: Basis | null = null;
  #reasons: Reasons | null = null;

  /**
   * @param cluster The rows to plan. The caller must write the results of each pass to it, and every other
   * change too.
   */
  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /**
   * Decides one pass, without changing the cluster. Unless an event asks for a layout, the cost of a pass
   * depends only on the moves that are in flight or that it starts.
   *
   * @param nowMs Cluster time, ms.
   * @param reports What leaders have reported to this Raft leader.
   */
  pass(nowMs: number, reports: Reports): PassResult {
    return this.run(new Pass(this.#cluster, nowMs, reports)).result;
  }

  /**
   * Like `pass`, and also returns the moves that are left, and their reasons.
   *
   * @param postponesLayout - whether to follow the current layout even if a new one is needed
   * @internal
   */
  run(pass: Pass, postponesLayout = false): Run {
    const { cluster } = pass;
    const vacant = vacancies(pass);
    advanceMovesInFlight(pass, vacant);
    const promoted = spreadSuspects(pass, vacant);
    const needsLayout =
      this.#memo === null || promoted > 0 || isDue(pass) || !isCurrent(this.#memo, pass, vacant);
    const isPostponed = needsLayout && postponesLayout;
    if (isPostponed) giveOwnersWithoutLayout(pass, vacant, 'all');
    const { adopted, preview } =
      needsLayout && !isPostponed ? this.#replan(pass, vacant, promoted) : NO_NEW_LAYOUT;
    const memo = this.#memo;
    const header = adopted?.decided.header ?? cluster.facts.layout;
    const queue = adopted?.queue ?? cluster.queue;
    const events = adopted === null && cluster.assignments.size > 0 ? cluster.facts.events : [];
    const { dueAtMs: atMs, isOutdated } = decideSettling(cluster, events, pass.nowMs);
    // Moves for balance wait for events to settle, but not for a layout that is overdue because it was postponed.
    pass.followsOutdatedLayout = isOutdated && isPostponed && atMs <= pass.nowMs;
    const hold = holdOn(pass, header, isOutdated && !pass.followsOutdatedLayout);
    takeSteps(pass, {
      queue,
      hold,
      newAims: adopted?.decided.aims ?? [],
      events,
      why: (entry) => this.#explainer(pass).why({ ...entry, shard: entry.row.shard }),
    });
    for (const deadlineMs of [atMs, memo?.expiresAtMs, header?.expiresAtMs]) pass.wakeAt(deadlineMs ?? 0);
    const awaitsLayout = isPostponed || events.length > 0;
    const stops = pass.stopped.count(queue);
    const result = {
      decided: adopted?.decided ?? null,
      steps: pass.steps,
      waiting: [...pass.waiting.values()].sort((a, b) => compareShards(a.shard, b.shard)),
      findings: memo?.findings ?? NO_FINDINGS,
      left: { ...queue.left },
      ...(queue.bytesLeft > 0 && { bytesLeft: queue.bytesLeft }),
      hold,
      ...(stops.length > 0 && { stops }),
      pending: awaitsLayout
        ? { because: collectCauses(pass), atMs: events.length > 0 ? atMs : pass.nowMs }
        : null,
      minimumLeaderMoves: awaitsLayout ? null : minimumLeft(pass, header, queue),
      nextDeadlineMs: pass.nextDeadlineMs,
    };
    return { result, queue, preview, explainer: () => this.#explainer(pass), isPostponed };
  }

  /**
   * What the planner remembers of its last layout. A planner of the same rows can take it over.
   *
   * @internal
   */
  get memo(): Memo | null {
    return this.#memo && { ...this.#memo, previewed: null };
  }

  /** @internal */
  set memo(memo: Memo | null) {
    this.#memo = memo;
  }

  /**
   * Returns what the last layout has found about a shard, such as that no broker can take it.
   *
   * @internal
   */
  findingsOf(shard: string): WaitingRow[] {
    const { waiting, unplaceable, unspread } = this.#memo?.findings ?? NO_FINDINGS;
    return [waiting, unplaceable, unspread].flatMap((rows) => rows.filter((row) => row.shard === shard));
  }

  /**
   * Computes a layout, gives leaders to the shards that lack one, and decides whether the
   * layout is adopted.
   *
   * @param promoted - how many shards have already got a leader in this pass
   */
  #replan(pass: Pass, vacant: Vacancies, promoted: number): Replanning {
    const candidate = this.#findLayout(pass, vacant, promoted);
    const hasGivenLeaders = promoted + this.#giveLeaders(pass, candidate.layout, vacant) > 0;
    const because = candidate.isBesideCurrent ? [] : causesToRecord(pass, hasGivenLeaders);
    const { layout: made, alone } = candidate;
    const next = alone ? joinWithCurrent(pass, alone, made, because) : replan(pass, made, because);
    const use = decideUse(pass, next, hasGivenLeaders);
    if (use === 'adopt' || isFinal(pass.cluster)) this.#renewBasis(candidate);
    this.#memo = remember(pass, vacant, { candidate, next, use, hasGivenLeaders });
    return { adopted: use === 'adopt' ? next : null, preview: use === 'preview' ? next : null };
  }

  /** Leaves the planner without a basis while the streams are owed a whole layout. */
  #renewBasis({ alone, keepsLeaders = false, layout: made }: Candidate): void {
    const isStillOwed = this.#basis === null && keepsLeaders && made.skipBalancingCopies === 'resting';
    const isOwed = alone === undefined && (isStillOwed || waitsForWorker(this.#cluster));
    this.#basis = isOwed ? null : takeBasis(this.#cluster, alone?.measured ?? made);
  }

  /** Returns the layout for the rows after this pass's steps so far. It is computed unless a preview fits. */
  #findLayout(pass: Pass, vacant: Vacancies, promoted: number): Candidate {
    this.#reasons = null;
    const alone = this.#basis && findServicesAlone(pass, vacant, this.#basis);
    if (alone !== null && this.#memo !== null) {
      const made = layout(alone.snapshot, pass.reports, { keepsLeaders: onlyRetriesPlacement(pass, vacant) });
      const { findings } = this.#memo;
      return { layout: withOtherFindings(made, alone, findings), isBesideCurrent: false, alone, key: null };
    }

    const snapshot = afterSteps(pass);
    const beside = promoted > 0 ? null : besideCurrent(pass, snapshot);
    if (beside !== null) return { layout: beside, isBesideCurrent: true, key: null };

    // If the pass only tries again to place new shards, other leaders might undo moves of the current layout.
    const keepsLeaders = onlyRetriesPlacement(pass, vacant);
    const key = keepsLeaders ? null : inputKey(pass);
    const found =
      reusablePreview(this.#memo, key, pass.nowMs) ?? layout(snapshot, pass.reports, { keepsLeaders });
    this.#reasons = found.reasons;
    return { layout: found, isBesideCurrent: false, keepsLeaders, key };
  }

  /**
   * Gives leaders to new and vacant shards, as the layout says. Returns the number of steps that this has
   * added to the pass.
   */
  #giveLeaders(pass: Pass, made: ComputedLayout, vacant: Vacancies): number {
    const before = pass.steps.length;
    for (const aim of made.aims) {
      const { shard, promote: to } = aim;
      const row = to === null ? undefined : vacant.get(shard);
      if (aim.place !== null) {
        place(pass, aim, aim.place, PLACED);
      } else if (row !== undefined && to !== null && !pass.written.has(shard) && mayLead(pass, row, to)) {
        const move = { shard, role: 'leader', from: row.leader, to, reason: 'failover' } as const;
        promote(pass, row, { to, keeps: aim.replicas }, this.#explainer(pass).why(move));
      }
    }
    return pass.steps.length - before;
  }

  #explainer({ cluster, nowMs, reports }: Pass): Reasons {
    return (this.#reasons ??= reasons(cluster.snapshotAt(nowMs), reports.late));
  }
}

/** The layout that a pass follows. */
interface Course {
  readonly queue: MoveQueue;
  readonly hold: Hold | null;
  /** The aims that this pass writes. */
  readonly newAims: readonly AimRow[];
  /** The events that the layout does not answer. */
  readonly events: readonly PendingEvent[];
  readonly why: (entry: QueuedMove) => Why;
}

/** Starts the moves of a pass once its layout is known, the most urgent first. */
export function takeSteps(pass: Pass, { queue, hold, newAims, events, why }: Course): void {
  startUrgentHandOvers(pass, newAims);
  replaceFailedCopies(pass, hold);
  startMoves(pass, queue, hold, why);
  handOverAll(pass, reliefMoves(pass, events[0]?.atMs ?? Infinity));
}

/** Whether the only reason for another layout is that new shards may fit by now. */
function onlyRetriesPlacement(pass: Pass, vacant: Vacancies): boolean {
  const { facts, unplaced } = pass.cluster;
  return facts.layout !== null && unplaced > 0 && vacant.size === 0 && collectCauses(pass).length === 0;
}

/** Returns the causes for the new header. A layout that has given leaders must replace the current layout. */
function causesToRecord(pass: Pass, hasGivenLeaders: boolean): Cause[] {
  const causes = collectCauses(pass);
  const hasCurrent = pass.cluster.facts.layout !== null;
  const replacesCurrent = causes.some(({ event }) => EVENTS[event].replaces);
  return hasGivenLeaders && hasCurrent && !replacesCurrent ? [...causes, { event: 'leader_needed' }] : causes;
}

function decideUse(pass: Pass, next: Replanned, hasGivenLeaders: boolean): Use {
  const { assignments, facts, queue } = pass.cluster;
  // Placements and promotions follow this layout, so its aims must be written with them.
  if (isDue(pass) || hasGivenLeaders) return 'adopt';
  if (assignments.size === 0 || facts.events.length === 0) return 'discard';
  // Events that move nothing need not wait for further events.
  return next.queue.isEmpty && queue.isEmpty ? 'adopt' : 'preview';
}

function remember(
  pass: Pass,
  vacant: Vacancies,
  {
    candidate,
    next,
    use,
    hasGivenLeaders,
  }: { candidate: Candidate; next: Replanned; use: Use; hasGivenLeaders: boolean },
): Memo {
  const { layout: current, events } = pass.cluster.facts;
  const { layout: made, key } = candidate;
  const awaitsWorkers = awaitsColdStart(pass, made, vacant);
  return {
    findings: findingsToReport(pass, made, vacant),
    layoutId: use === 'adopt' ? next.decided.header.id : current?.id,
    vacancyKey: hasGivenLeaders ? null : vacancyKey(pass, vacant, awaitsWorkers),
    expiresAtMs: made.expiresAtMs ?? Infinity,
    awaitsWorkers,
    firstUnanswered: use === 'adopt' ? undefined : events[0]?.serial,
    previewed: use === 'preview' && key !== null ? { layout: made, inputKey: key } : null,
  };
}

/** Returns the layout's findings, without the shards whose old leader may not be replaced yet, as during its lease. */
function findingsToReport({ cluster }: Pass, made: ComputedLayout, vacant: Vacancies): Findings {
  const { waiting, unplaceable, unspread, conflicts } = made;
  const isReported = ({ shard }: { shard: string }): boolean =>
    !cluster.unserved.has(shard) || vacant.has(shard);
  return {
    waiting: waiting.filter(isReported),
    unplaceable: unplaceable.filter(isReported),
    unspread,
    conflicts,
  };
}

/** Whether a layout must be written now: none stands, the current one has expired, or the wait for more events is over. */
function isDue(pass: Pass): boolean {
  const { layout: current, events } = pass.cluster.facts;
  const dueMs =
    current === null
      ? 0
      : Math.min(decideSettling(pass.cluster, events, pass.nowMs).dueAtMs, current.expiresAtMs ?? Infinity);
  return pass.cluster.assignments.size > 0 && (pass.nowMs >= dueMs || overlooksLate(pass));
}

/** Returns the cluster as it will be after the steps of this pass so far. */
function afterSteps({ cluster, nowMs, written }: Pass): PlacementSnapshot {
  const snapshot = cluster.snapshotAt(nowMs);
  if (written.size === 0) return snapshot;
  return { ...snapshot, assignments: snapshot.assignments.map((row) => written.get(row.shard) ?? row) };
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

export function holdOn({ policy }: Pass, header: LayoutHeader | null, isSettling: boolean): Hold | null {
  if (policy.paused) return 'paused';
  if (isSettling) return 'settling';
  return policy.approval === 'rebalance' && header?.approved !== true ? 'awaits_approval' : null;
}
