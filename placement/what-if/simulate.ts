import {
  DueLater,
  nextModeEndMs,
  nextPauseEndMs,
  type ClusterFile,
  type DueRow,
  type Findings,
  type LayoutHeader,
  type Levels,
  type Plan,
  type Step,
  assignmentFields,
  brokerFields,
  policyFields,
  resourceFields,
  type FieldTable,
  raisedLosses,
  type ZoneRisk,
} from '../model/index.ts';
import { measureLevels, withZeros } from '../layout/index.ts';
import { plan, planCluster } from '../plan/plan.ts';
import { Planner } from '../planner.ts';
import type { Cluster } from '../walk/index.ts';
import { applyAction, EventRefused, type WhatIfAction, type WhatIfRows } from './events.ts';
import { type WhatIfObserver, WhatIfCluster, type WhatIfMove } from './cluster.ts';
import { finishShutdowns } from './departures.ts';
import { OutageLog, type Outage } from './outages.ts';

/** The most passes in one phase, unless the caller sets another limit. */
export const DEFAULT_MAX_PASSES = 100_000;

/** Something that happens to the simulated cluster. */
export interface WhatIfEvent {
  readonly action: WhatIfAction;
  /**
   * Applies the event this long after the previous event (virtual ms), whether the cluster has converged or
   * not. With `null`, the event is applied once the cluster has converged.
   */
  readonly afterMs: number | null;
  /**
   * Applies the event after this many passes at the latest. Simulated moves take no time, so this is the only
   * way for an event to meet a move in flight.
   */
  readonly afterPasses?: number;
  /**
   * A check that runs right before the event, and may throw `EventRefused`. `parseEvents` uses it to enforce
   * the rules of a live cluster.
   */
  readonly check?: (rows: WhatIfRows) => void;
  /** The event as the caller wrote it, to be printed with its phase. */
  readonly source: unknown;
}

/** What is simulated, and for how long at most. */
export interface SimulateOptions {
  readonly events: readonly WhatIfEvent[];
  /** The most passes in one phase. Default: 100,000. */
  readonly maxPasses?: number | undefined;
  readonly observer?: WhatIfObserver | undefined;
  /** Whether `levels.leaders` leaves out the brokers that lead none of a resource, which is far cheaper in a large cluster. */
  readonly omitZeros?: boolean | undefined;
}

/** One written step, as `simulate` prints it. */
export interface WhatIfStep extends Pick<
  Step,
  'step' | 'shard' | 'role' | 'from' | 'to' | 'drops' | 'reason' | 'copies'
> {
  /**
   * The pass that decided the step, counted from 1 in each phase. It is 0 if the event itself led to the
   * step.
   */
  readonly pass: number;
}

/** The part of a simulation that follows one event, or the start. */
export interface Phase extends Findings {
  readonly event: unknown;
  readonly settled: boolean;
  readonly passes: number;
  /** Virtual time at the end of the phase, ms. */
  readonly virtualMs: number;
  readonly steps: readonly WhatIfStep[];
  /** The layouts that were made in the phase. */
  readonly layouts: readonly LayoutHeader[];
  readonly moves: readonly WhatIfMove[];
  /** The proven minimum of the phase's leadership moves; `null` if it cannot be proven. */
  readonly minimumLeaderMoves: number | null;
  readonly levels: Levels;
  /** The zones whose loss would stop the appends of more shards than before the phase, or than before all events that came at once. Absent if there is none. */
  readonly zoneRisks?: readonly ZoneRisk[];
  readonly cluster: ClusterFile;
}

/** A whole simulation: the start and every event. */
export interface Simulation {
  /** Whether the last phase converged and no phase ran out of passes. */
  readonly settled: boolean;
  readonly passes: number;
  readonly phases: readonly Phase[];
  /** What clients notice on the way, the earliest first. Absent if they notice nothing. */
  readonly outages?: readonly Outage[];
}

/**
 * Runs passes over a cluster and carries out each step at once. When a pass wants nothing, the next event
 * happens (`docs/reference/cluster-file.md`). A pass takes no virtual time: the clock moves to the next deadline only
 * when a pass writes nothing.
 *
 * @param file The cluster to start from. `parseClusterFile` of `evenkeel/cluster-file` reads one.
 * @param plannerOf Returns the planner to run; the one of this package by default.
 * @returns One phase for the start and one for each event.
 * @throws {EventRefused} If the cluster cannot take an event, such as a second broker with the same id.
 */
export function simulate(
  file: ClusterFile,
  { events: given, maxPasses = DEFAULT_MAX_PASSES, observer, omitZeros = false }: SimulateOptions,
  plannerOf: (rows: Cluster) => Pick<Planner, 'pass'> = (rows) => new Planner(rows),
): Simulation {
  checkWhole(file);
  const cluster = new WhatIfCluster(file);
  const log = new OutageLog(cluster);
  cluster.observer = (change, timeMs) => {
    log.note(change);
    observer?.(change, timeMs);
  };
  const planner = plannerOf(cluster);
  const phases: Phase[] = [];
  const events = [null, ...given];
  let lossesBefore = measureLevels(cluster.snapshot()).zoneLosses;
  for (const [i, event] of events.entries()) {
    const byHand = event === null ? [] : happen(cluster, event, i);
    log.update();
    const untilMs = cluster.nowMs + (events[i + 1]?.afterMs ?? Infinity);
    const untilPass = Math.max(events[i + 1]?.afterPasses ?? Infinity, i === 0 ? passesToPlace(file) : 0);
    const { end, passes, steps, ...run } = runPhase(cluster, planner, log, { maxPasses, untilMs, untilPass });
    const { waiting, unplaceable, unspread, conflicts, levels } = plan(cluster.snapshot(), cluster.reports());
    const head = {
      event: event?.source ?? null,
      settled: end === 'settled',
      passes,
      virtualMs: cluster.virtualMs,
    };
    // Events without a pass between them are one change, such as the loss of a zone, so they are judged together.
    const isHalfway = passes === 0 && i + 1 < events.length;
    const zoneRisks =
      lossesBefore === undefined || isHalfway ? [] : raisedLosses(lossesBefore, levels.zoneLosses ?? []);
    if (!isHalfway) lossesBefore = levels.zoneLosses;
    const result = {
      waiting,
      unplaceable,
      unspread,
      conflicts,
      levels: omitZeros ? levels : withZeros(levels),
      ...(zoneRisks.length > 0 && { zoneRisks }),
      cluster: cluster.file(),
    };
    phases.push({ ...head, steps: [...byHand, ...steps], ...run, ...result });
    if (end === 'exhausted') break;
    if (untilMs < Infinity) cluster.nowMs = untilMs;
  }
  const settled = phases.length === events.length && phases.at(-1)?.settled === true;
  const passes = phases.reduce((sum, phase) => sum + phase.passes, 0);
  const outages = log.list(phases.at(-1)?.unplaceable ?? []);
  return { settled, passes, phases, ...(outages.length > 0 && { outages }) };
}

/**
 * Plans a cluster file at the time of its export: its layout or a new one, every move to come, the next pass, and
 * what is due `later`.
 *
 * @param file A whole cluster file. `parseClusterFile` of `evenkeel/cluster-file` reads one and fills in defaults.
 * @example
 * const { moves } = planFile(parseClusterFile(await readFile('cluster.json', 'utf8')));
 */
export function planFile(
  file: ClusterFile,
  { omitZeros = false }: Pick<SimulateOptions, 'omitZeros'> = {},
): Plan & { readonly later: readonly DueRow[] } {
  checkWhole(file);
  const cluster = new WhatIfCluster(file);
  cluster.beginPass();
  const snapshot = cluster.snapshot();
  const due = new DueLater(snapshot);
  if (due.needsAssignments) for (const row of snapshot.assignments) due.add(row);
  const made = planCluster(cluster, snapshot, cluster.reports(), (rows) =>
    omitZeros ? measureLevels(rows) : withZeros(measureLevels(rows)),
  );
  return Object.assign(made, { later: due.list() });
}

/**
 * Returns the passes that precede the first event at least, since an event cannot harm a shard that has no place. A new
 * cluster may wait before it places anything. A running one places new resources in its next pass.
 */
function passesToPlace({ resources, assignments }: ClusterFile): number {
  if (assignments.length === 0) return Infinity;
  return assignments.length < resources.reduce((sum, { shards }) => sum + shards, 0) ? 1 : 0;
}

/**
 * Returns a file with a place for each shard that has none, if the planner finds one. The other shards stay where they are.
 * A file without assignments becomes the cluster at rest.
 */
export function placedFirst(file: ClusterFile): ClusterFile {
  const passes = passesToPlace(file);
  if (passes === 0) return file;
  const maxPasses = Math.min(passes, DEFAULT_MAX_PASSES);
  const { cluster } = simulate(file, { events: [], maxPasses, omitZeros: true }).phases[0]!;
  if (file.assignments.length === 0) return cluster;
  const known = new Map(file.assignments.map((row) => [row.shard, row]));
  return {
    ...file,
    assignments: cluster.assignments.map(({ aim: _aim, ...placed }) => known.get(placed.shard) ?? placed),
  };
}

function happen(cluster: WhatIfCluster, event: WhatIfEvent, number: number): WhatIfStep[] {
  try {
    event.check?.(cluster);
    return applyAction(cluster, event.action).map((step) => printed(step, 0));
  } catch (error) {
    if (!(error instanceof EventRefused)) throw error;
    const name = event.action.type === 'setMode' ? event.action.mode : event.action.type;
    throw new EventRefused(`event ${number} (${name}): ${error.message}`);
  }
}

interface Run extends Pick<Phase, 'passes' | 'steps' | 'layouts' | 'moves' | 'minimumLeaderMoves'> {
  readonly end: 'settled' | 'interrupted' | 'exhausted';
}

/** Runs passes until the cluster has converged, the time has come for the next event, or the passes are used up. */
function runPhase(
  cluster: WhatIfCluster,
  planner: Pick<Planner, 'pass'>,
  log: OutageLog,
  { maxPasses, untilMs, untilPass }: { maxPasses: number; untilMs: number; untilPass: number },
): Run {
  const run = {
    passes: 0,
    steps: [] as WhatIfStep[],
    layouts: [] as LayoutHeader[],
    moves: [] as WhatIfMove[],
  };
  // The proven least number of leader moves in this phase. It is `undefined` until a layout is finished, and
  // `null` if nothing is proven.
  let minimum: number | null | undefined;
  const ended = (end: Run['end']): Run => ({ ...run, minimumLeaderMoves: minimum ?? null, end });
  while (run.passes < Math.min(maxPasses, untilPass)) {
    cluster.beginPass();
    run.passes++;
    const result = planner.pass(cluster.nowMs, cluster.reports());
    const { decided, steps, minimumLeaderMoves: left } = result;
    const isNew = decided !== null && decided.header.id !== cluster.facts.layout?.id;
    if (isNew) run.layouts.push(decided.header);
    if (result.pending === null && (isNew || minimum === undefined)) {
      const made = run.moves.filter(({ role }) => role === 'leader').length;
      // A proven minimum holds for the whole phase only if no leadership has moved before it, or if it agrees
      // with the earlier minimum.
      minimum = left !== null && (made === 0 || made + left === minimum) ? made + left : null;
    }
    const stopsBefore = cluster.stops;
    if (decided !== null) cluster.adopt(decided);
    for (const step of steps) {
      const finished = cluster.carryOut(step);
      if (finished !== null) run.moves.push(finished);
      run.steps.push(printed(step, run.passes));
    }
    // A change of the pauses and cancellations can free moves, so it calls for another pass, as a step does.
    const isBusy = steps.length > 0 || cluster.awaitsCopies || cluster.stops !== stopsBefore;
    const hasStopped = finishShutdowns(cluster, { isLate: !isBusy });
    log.update();
    if (hasStopped || isBusy) continue;
    const nextDeadlineMs = nextStopMs(cluster, result.nextDeadlineMs, untilMs);
    if (nextDeadlineMs === null) return ended('settled');
    if (nextDeadlineMs <= cluster.nowMs) {
      throw new Error(
        `a pass at ${cluster.nowMs} ms wrote nothing but set a deadline in the past, ${nextDeadlineMs} ms`,
      );
    }
    if (nextDeadlineMs >= untilMs) return ended('interrupted');
    cluster.nowMs = nextDeadlineMs;
  }
  return ended(run.passes === untilPass ? 'interrupted' : 'exhausted');
}

/**
 * Returns the time of the next pass, or `null` if the cluster has converged. The simulation waits for damping
 * to end. It does not wait for maintenance, pauses and cordons, because the caller wants to see their effect;
 * they end only if the clock passes them for another reason.
 */
function nextStopMs(
  { brokers, stops }: WhatIfCluster,
  deadlineMs: number | null,
  untilMs: number,
): number | null {
  const awaitedMs = Math.min(deadlineMs ?? Infinity, nextModeEndMs(brokers.values(), ['damping']));
  const reachedMs = Math.min(awaitedMs, untilMs);
  const endMs = Math.min(nextModeEndMs(brokers.values()), nextPauseEndMs(stops));
  if (endMs < reachedMs && reachedMs < Infinity) return endMs;
  return awaitedMs === Infinity ? null : awaitedMs;
}

function printed({ step, shard, role, from, to, drops, reason, copies }: Step, pass: number): WhatIfStep {
  return { pass, step, shard, role, from, to, drops, reason, copies };
}

/** Throws a TypeError for a file that came from `JSON.parse` and so lacks its defaults. */
export function checkWhole({ brokers, resources, assignments, policy }: Partial<ClusterFile>): void {
  const parts: [string, FieldTable, readonly object[] | undefined][] = [
    ['brokers', brokerFields, brokers],
    ['resources', resourceFields, resources],
    ['assignments', assignmentFields, assignments],
    ['policy', policyFields, policy && [policy]],
  ];
  for (const [name, fields, rows] of parts) {
    const keys = Object.keys(fields).filter((key) => fields[key]?.optional !== true);
    if (rows?.every((row) => keys.every((key) => key in row)) === true) continue;
    throw new TypeError(
      `the file lacks the defaults of its ${name}: read it with parseClusterFile of evenkeel/cluster-file`,
    );
  }
}
