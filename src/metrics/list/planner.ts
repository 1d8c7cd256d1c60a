import { causeFields, REASONS, STEPS } from '../../../placement/model/index.ts';
import type { LastPlan } from '../../control/index.ts';
import { gauge, MS_PER_SECOND, total, type Metric } from '../metric.ts';

/** Defines a gauge that counts one list of the last plan by reason. Only the Raft leader has a plan. */
function byReason(
  list: 'waiting' | 'unplaceable' | 'unspread',
  help: string,
  reasons: readonly string[],
): Metric {
  return gauge(
    `placement_${list}`,
    help,
    ({ control }) =>
      Array.from(control.lastPlan?.plan[list] ?? [], ([reason, { count }]) => [{ reason }, count]),
    { reason: reasons },
  );
}

/** Defines a gauge for a figure of the planner's last pass. It is 0 on a node that does not lead. */
function ofLastPass(name: string, help: string, read: (last: LastPlan) => number | undefined): Metric {
  return gauge(`placement_${name}`, help, ({ control: { lastPlan } }) => (lastPlan && read(lastPlan)) ?? 0);
}

export const PLANNER_METRICS = [
  total(
    'placement_passes_total',
    'Passes of the planner on this node',
    ({ control }) => control.stats.passes,
  ),
  total(
    'placement_failed_passes_total',
    'Passes that ended in an error',
    ({ control }) => control.stats.failedPasses,
  ),
  gauge(
    'placement_last_pass_seconds',
    'Duration of the last pass',
    ({ control }) => control.stats.lastPassMs / MS_PER_SECOND,
  ),
  gauge(
    'placement_planning_seconds',
    'For how long a slow layout has been computed so far; 0 below two seconds',
    ({ control }) => (control.planningForMs ?? 0) / MS_PER_SECOND,
  ),
  total(
    'placement_steps_total',
    'Steps this node wrote as the leader',
    ({ control }) =>
      Array.from(control.stats.accepted, ([key, count]) => {
        const [step = '', reason = ''] = key.split('/');
        return [{ step, reason }, count];
      }),
    { step: STEPS, reason: REASONS },
  ),
  total(
    'placement_refused_total',
    'Steps refused when they were applied',
    ({ control }) => Array.from(control.stats.refused, ([code, count]) => [{ code }, count]),
    { code: ['stale', 'refused', 'not_found', 'invalid_argument', 'limit_exceeded'] },
  ),
  total(
    'placement_layouts_total',
    'Layouts this node wrote as the leader, by the first event that each answers',
    ({ control }) => Array.from(control.stats.layouts, ([event, count]) => [{ event }, count]),
    { event: causeFields.event.of },
  ),
  ofLastPass('layout_id', 'Id of the layout that stands', ({ layout }) => layout?.id),
  ofLastPass('layout_pending', '1 while events wait for a layout', ({ plan }) =>
    Number(plan.pending !== null),
  ),
  ofLastPass('layout_leader_moves', 'Leaderships that the layout moves', ({ layout }) => layout?.leaderMoves),
  ofLastPass('layout_copies', 'Copies that the layout makes', ({ layout }) => layout?.copies),
  ofLastPass('leader_moves_left', 'Leaderships that have yet to arrive', ({ plan }) => plan.left.leaderMoves),
  ofLastPass('copies_left', 'Copies that are not finished yet', ({ plan }) => plan.left.copies),
  ofLastPass(
    'bytes_left',
    'Known sizes of the copies that are not finished yet',
    ({ plan }) => plan.bytesLeft,
  ),
  ofLastPass(
    'moves_awaiting_approval',
    'Moves that wait for an operator to approve the layout',
    ({ plan }) => (plan.hold === 'awaits_approval' ? plan.left.optional : 0),
  ),
  gauge(
    'placement_time_left_seconds',
    'Time until the layout is reached, at the pace of the last moves. 0 unless it is known',
    ({ control }) => (control.timeLeftMs ?? 0) / MS_PER_SECOND,
  ),
  byReason('waiting', 'Shards whose next step has to wait, by reason', [
    'awaits_approval',
    'brokers_unheard',
    'copies_unheard',
    'destination_failed',
    'handler_failed',
    'leader_unconfirmed',
    'leader_unheard',
    'leased',
    'no_destination',
    'no_room',
    'no_space',
    'no_worker',
    'out_of_sync',
    'running_work',
    'settling',
    'unreachable',
    'unsaved',
  ]),
  byReason('unplaceable', 'Shards that no broker can serve now, by reason', [
    'no_live_broker',
    'no_room',
    'only_copy_unavailable',
  ]),
  byReason('unspread', 'Shards in fewer zones than wanted, by reason', ['pending', 'zone_full']),
  gauge(
    'placement_minimum_leader_moves',
    'Minimum leadership moves still needed. 0 unless it is known',
    ({ control }) => control.lastPlan?.plan.minimumLeaderMoves ?? 0,
  ),
  gauge(
    'placement_minimum_known',
    '1 if this node is the leader and can prove the minimum of leadership moves',
    ({ control }) => Number(typeof control.lastPlan?.plan.minimumLeaderMoves === 'number'),
  ),
];
