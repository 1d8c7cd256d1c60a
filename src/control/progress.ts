import { stopWait } from '../../placement/walk/index.ts';
import { WAITS } from '../../placement/model/index.ts';
import type { PlacementProgress, PlacementStatus } from '../node/index.ts';
import type { StateView } from '../state/index.ts';
import type { LeaderTerm } from './leader-term.ts';
import type { PlanSummary } from './planner/plan-summary.ts';

/** Returns the status of placement, including whether the last pass found the cluster balanced. */
export function reportStatus(leaderTerm: LeaderTerm, state: StateView): PlacementStatus {
  const {
    results: { last, isCurrent },
    layouts: { planningForMs, postponement: postponed },
  } = leaderTerm.passes;
  const movesInFlight = state.moving.size;
  const isQuiet = last !== null && isCurrent && wantsNothing(last.plan);
  let shards = 0;
  for (const resource of state.resources.values()) shards += resource.shards;
  // While shards wait for their first placement the cluster is not balanced, even though no pass has a step
  // for them.
  const isPlaced = state.assignments.size === shards;
  const level = isQuiet && isPlaced && movesInFlight === 0 && state.layout?.discarded !== true;
  return {
    paused: state.policy.paused,
    level,
    leaderMovesLeft: last?.plan.minimumLeaderMoves ?? null,
    movesInFlight,
    ...(planningForMs !== null && { planningForMs }),
    ...(postponed !== null && { postponed }),
    ...(state.stops.length > 0 && { stops: state.stops.length }),
  };
}

function wantsNothing({ steps, decided, pending, left }: PlanSummary): boolean {
  return steps === 0 && decided === null && pending === null && left.optional + left.needed === 0;
}

/**
 * Returns how far the moves to the layout have come, according to a pass that has seen every change before
 * the call. During a long layout, it reports on the current one.
 */
export async function reportProgress(leaderTerm: LeaderTerm, state: StateView): Promise<PlacementProgress> {
  const { value, ...planning } = await leaderTerm.passes.reads.summary();
  const { plan, layout } = value;
  const { paused, level, movesInFlight } = reportStatus(leaderTerm, state);
  const { left, pending, bytesLeft = 0 } = plan;
  // A discarded layout's totals no longer apply, because only its drains and re-replications are left to do.
  const planned = layout?.discarded === true ? null : layout;
  const bytes = partOf(bytesLeft, planned?.copyBytes);
  return {
    paused,
    level: level === true && planning.planningForMs === undefined,
    ...planning,
    layout,
    pending: pending && { because: pending.because, inMs: Math.max(0, pending.atMs - leaderTerm.nowMs()) },
    leaderMoves: partOf(left.leaderMoves, planned?.leaderMoves),
    copies: partOf(left.copies, planned?.copies),
    ...(bytes.total > 0 && { bytes }),
    movesInFlight,
    waiting: listWaiting(plan),
    ...(plan.stops && {
      stops: plan.stops.map((stop) => ({
        ...stop,
        leftMs: stop.untilMs && Math.max(0, stop.untilMs - leaderTerm.nowMs()),
      })),
    }),
    timeLeftMs: leaderTerm.passes.results.timeLeftMs,
  };
}

function partOf(left: number, planned = 0): PlacementProgress['copies'] {
  const total = Math.max(planned, left);
  return { done: total - left, total };
}

function listWaiting({
  left: all,
  hold,
  stops = [],
  waiting,
  unplaceable,
}: PlanSummary): PlacementProgress['waiting'] {
  const left = { ...all };
  const stopped = new Map<keyof typeof WAITS, number>();
  for (const stop of stops.filter(({ needed, optional }) => needed + optional > 0)) {
    left.needed -= stop.needed;
    left.optional -= stop.optional;
    stopped.set(stopWait(stop), (stopped.get(stopWait(stop)) ?? 0) + stop.needed + stop.optional);
  }
  const held = hold === null ? 0 : left.optional + (hold === 'paused' ? left.needed : 0);
  const queued = left.optional + left.needed - held;
  return [
    ...(hold !== null && held > 0 ? [{ reason: hold, count: held, detail: WAITS[hold] }] : []),
    ...Array.from(stopped, ([reason, count]) => ({ reason, count, detail: WAITS[reason] })),
    ...(queued > 0
      ? [{ reason: 'queued', count: queued, detail: 'moves start as slots and capacity become free' }]
      : []),
    ...[...waiting, ...unplaceable].map(([reason, { count, first }]) => ({
      reason,
      count,
      detail: `${first.shard}: ${first.detail}`,
    })),
  ];
}
