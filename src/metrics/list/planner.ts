import { REASONS, STEPS } from '../../../placement/index.ts';
import { gauge, MS_PER_SECOND, total, type Metric } from '../metric.ts';

/** Counts one list of the last plan. Only the leader has a plan. */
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
  byReason('waiting', 'Shards whose next step has to wait, by reason', [
    'brokers_unheard',
    'copies_unheard',
    'leader_unheard',
    'leased',
    'no_destination',
    'no_room',
    'settling',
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
