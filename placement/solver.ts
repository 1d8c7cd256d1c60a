import { followLayout, reasonsOf, type Course, type Run, type Solution } from './follow.ts';
import { layout, PLACED, type ComputedLayout, type Reasons } from './layout/index.ts';
import {
  awaitsColdStart,
  inputKey,
  isCurrent,
  reusablePreview,
  vacancyKey,
  type LastLayout,
  type Memo,
  type Vacancies,
} from './memo.ts';
import { EVENTS, type Cause, type Findings, type PlacementSnapshot, type WaitingRow } from './model/index.ts';
import { besideCurrent, collectCauses, overlooksLate, replan, type Replanned } from './replan.ts';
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
import { decideSettling, place, vacancies, type Pass } from './walk/index.ts';

/**
 * What becomes of a layout that has been computed.
 *
 * - `adopt`: the layout is written, and answers the pending events.
 * - `preview`: the events wait for further events, so the layout is only shown in plans.
 * - `discard`: no event is pending, so only the layout's findings are kept.
 */
type Use = 'adopt' | 'preview' | 'discard';

/** A layout, and how it came about. */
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

/** Computes the layouts of one cluster, and remembers the last one. */
export class Solver {
  memo: Memo | null;
  #basis: Basis | null = null;
  #reasons: Reasons | null = null;

  /** @param memo What another solver of the same rows remembers. Its preview is not taken over. */
  constructor(memo: Memo | null = null) {
    this.memo = memo && { ...memo, previewed: null };
  }

  /** Computes a layout. Its steps place the new shards, and start its first moves. */
  layOut(pass: Pass): Run {
    return this.follow(pass, { solution: this.solve(pass, vacancies(pass)), relieves: false });
  }

  /** Ends a pass, with the findings and the reasons of the last layout. */
  follow(pass: Pass, course: Pick<Course, 'solution' | 'relieves'>): Run {
    const explainer = (): Reasons => (this.#reasons ??= reasonsOf(pass));
    pass.wakeAt(this.memo?.last.expiresAtMs ?? 0);
    return followLayout(pass, { ...course, findings: this.memo?.findings, explainer });
  }

  /** Returns what the last layout has found about a shard, such as that no broker can take it. */
  findingsOf(shard: string): WaitingRow[] {
    const { waiting = [], unplaceable = [], unspread = [] } = this.memo?.findings ?? {};
    return [waiting, unplaceable, unspread].flatMap((rows) => rows.filter((row) => row.shard === shard));
  }

  /** Frees all that refers to the rows. */
  forgetRows(): void {
    this.memo &&= { ...this.memo, previewed: null };
    this.#reasons = null;
  }

  /** Computes a layout for the rows after the steps of the pass so far, places the new shards, and decides whether the layout is adopted. */
  solve(pass: Pass, vacant: Vacancies): Solution {
    const candidate = this.#findLayout(pass, vacant);
    const { layout: made, alone, isBesideCurrent } = candidate;
    for (const aim of made.aims) if (aim.place !== null) place(pass, aim, aim.place, PLACED);
    const hasGivenLeaders = givesLeaders(pass);
    const because = isBesideCurrent ? [] : causesToRecord(pass, hasGivenLeaders);
    const next = alone ? joinWithCurrent(pass, alone, made, because) : replan(pass, made, because);
    const use = decideUse(pass, next, hasGivenLeaders);
    if (use === 'adopt' || isFinal(pass.cluster)) this.#renewBasis(pass, candidate);
    this.memo = remember(pass, vacant, { candidate, next, use, hasGivenLeaders });
    this.#reasons = alone === undefined && !isBesideCurrent ? made.reasons : null;
    return { adopted: use === 'adopt' ? next : null, preview: use === 'preview' ? next : null };
  }

  /** Leaves the solver without a basis while the streams are owed a whole layout. */
  #renewBasis({ cluster }: Pass, { alone, keepsLeaders = false, layout: made }: Candidate): void {
    const isStillOwed = this.#basis === null && keepsLeaders && made.skipBalancingCopies === 'resting';
    const isOwed = alone === undefined && (isStillOwed || waitsForWorker(cluster));
    this.#basis = isOwed ? null : takeBasis(cluster, alone?.measured ?? made, made);
  }

  /** Computes the layout, unless a preview fits. */
  #findLayout(pass: Pass, vacant: Vacancies): Candidate {
    // If the layout only tries again to place new shards, other leaders might undo moves of the current layout.
    const keepsLeaders = onlyRetriesPlacement(pass, vacant);
    const alone = this.#basis && findServicesAlone(pass, vacant, this.#basis);
    if (alone !== null && this.memo !== null) {
      const made = layout(alone.snapshot, pass.reports, { keepsLeaders });
      const { findings } = this.memo;
      return { layout: withOtherFindings(made, alone, findings), isBesideCurrent: false, alone, key: null };
    }

    const snapshot = afterSteps(pass);
    const beside = givesLeaders(pass) ? null : besideCurrent(pass, snapshot);
    if (beside !== null) return { layout: beside, isBesideCurrent: true, key: null };

    const key = keepsLeaders ? null : inputKey(pass);
    const found =
      reusablePreview(this.memo, key, pass.nowMs) ?? layout(snapshot, pass.reports, { keepsLeaders });
    return { layout: found, isBesideCurrent: false, keepsLeaders, key };
  }
}

export function needsLayout(pass: Pass, vacant: Vacancies, last: LastLayout | null): boolean {
  return last === null || givesLeaders(pass) || isDue(pass) || !isCurrent(last, pass, vacant);
}

export function givesLeaders({ steps }: Pass): boolean {
  return steps.some(({ step }) => step === 'place' || step === 'promote');
}

/** Whether the only reason for another layout is that new shards may fit by now. */
function onlyRetriesPlacement(pass: Pass, vacant: Vacancies): boolean {
  const { facts, unplaced } = pass.cluster;
  return facts.layout !== null && unplaced > 0 && vacant.size === 0 && collectCauses(pass).length === 0;
}

/** Returns the causes for the new header. New leaders replace the current layout, and are a cause only if nothing else does that. */
function causesToRecord(pass: Pass, hasGivenLeaders: boolean): Cause[] {
  const causes = collectCauses(pass);
  const others = causes.filter(({ event }) => event !== 'leader_needed');
  if (others.some(({ event }) => EVENTS[event].replaces)) return others;
  const isUnnamed = hasGivenLeaders && pass.cluster.facts.layout !== null && others.length === causes.length;
  return isUnnamed ? [...causes, { event: 'leader_needed' }] : causes;
}

function decideUse(pass: Pass, next: Replanned, hasGivenLeaders: boolean): Use {
  const { assignments, facts, queue } = pass.cluster;
  // The aims of shards with new leaders must be written with those leaders.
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
    last: {
      layoutId: use === 'adopt' ? next.decided.header.id : current?.id,
      vacancyKey: hasGivenLeaders ? null : vacancyKey(pass, vacant, awaitsWorkers),
      expiresAtMs: made.expiresAtMs ?? Infinity,
      awaitsWorkers,
      firstUnanswered: use === 'adopt' ? undefined : events[0]?.serial,
    },
    findings: findingsToReport(pass, made, vacant),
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
