import { CONDITIONS, SHARD_CAUSE_CODES } from '../../../placement/model/index.ts';
import { sumConditions } from '../../views/index.ts';
import { gauge, type Reading } from '../metric.ts';
import type { Scrape } from '../sources.ts';

const URGENCIES = ['needed', 'optional'] as const;

export const PLACEMENT_METRICS = [
  gauge(
    'shards',
    'Shards by what their clients see. All are unknown on a node that is out of touch with a quorum',
    ({ node, causes }) => {
      const shards = node.state.resources.values().reduce((sum, row) => sum + row.shards, 0);
      return Object.entries(sumConditions(causes, shards)).map(([condition, count]) => [
        { condition },
        count,
      ]);
    },
    { condition: CONDITIONS },
  ),
  gauge(
    'shards_by_cause',
    'Shards that are not simply served, by the cause',
    ({ causes }) => causes.map(({ cause, shards }) => [{ cause }, shards]),
    { cause: SHARD_CAUSE_CODES },
  ),
  gauge(
    'shards_lacking_copies',
    'Shards with fewer in-sync copies than wanted, without those of workers',
    ({ placement }) => placement.lackingCopies,
  ),
  gauge('placement_paused', '1 if placement is paused', ({ node }) => Number(node.state.policy.paused)),
  gauge(
    'placement_stops',
    'Pauses of brokers and resources, and cancellations',
    ({ node }) => node.state.stops.map(({ kind }) => [{ kind }, 1]),
    { kind: ['paused', 'cancelled'] },
  ),
  gauge(
    'placement_stopped_moves',
    'Moves that wait for the end of these. Drains and re-replications are needed. Only the leader counts them',
    ({ control }) =>
      (control.lastPlan?.plan.stops ?? []).flatMap((stop) =>
        URGENCIES.map((urgency) => [{ urgency }, stop[urgency]] as const),
      ),
    { urgency: URGENCIES },
  ),
  gauge(
    'resources_protected',
    'Resources that are protected',
    ({ placement }) => placement.protectedResources,
  ),
  gauge(
    'placement_leaderless',
    'Shards without a serving leader, including shards not placed yet',
    ({ placement }) => placement.leaderless,
  ),
  gauge(
    'placement_handing_over',
    'Leaderless shards that a leader is opening, or that are fenced for a move',
    ({ placement }) => placement.handingOver,
  ),
  gauge(
    'placement_under_replicated',
    'Shards with fewer in-sync copies than wanted',
    ({ placement }) => placement.underReplicated,
  ),
  gauge(
    'placement_misplaced_copies',
    'Copies on brokers that do not meet the constraints of their resource',
    ({ placement }) => placement.rules.reduce((sum, row) => sum + row.misplaced, 0),
  ),
  gauge(
    'placement_resources_lacking_brokers',
    'Resources whose constraints leave fewer live brokers than copies',
    ({ placement }) => placement.rules.filter((row) => row.brokersLacking > 0).length,
  ),
  gauge(
    'placement_led_elsewhere',
    'Shards that are not led in the first of their leader zones',
    ({ placement }) => placement.rules.reduce((sum, row) => sum + row.ledElsewhere, 0),
  ),
  gauge(
    'placement_below_min_in_sync',
    'Shards that refuse appends because too few copies are in sync',
    ({ placement }) => placement.belowMinInSync,
  ),
  gauge(
    'placement_resources_out_of_level',
    'Resources of which a broker leads more or less than its share',
    ({ placement }) => placement.outOfLevel,
  ),
  gauge(
    'placement_max_leader_spread_per_resource',
    'Most leaders minus fewest among the brokers that should lead a resource, for the worst one',
    ({ placement }) => placement.maxLeaderSpread,
  ),
  gauge(
    'placement_leader_spread',
    'Most leaders minus fewest among brokers that should lead the same resources',
    ({ placement }) => placement.leaderSpreadTotal,
  ),
  gauge(
    'placement_copy_spread',
    'Most copies minus fewest among brokers that take the same resources',
    ({ placement }) => placement.copySpreadTotal,
  ),
  gauge(
    'placement_actual_leader_spread',
    'Most leaders minus fewest among all brokers that are not down, gone or drained',
    ({ placement }) => placement.actual.leaderSpreadTotal,
  ),
  gauge(
    'placement_actual_copy_spread',
    'Most copies minus fewest among all brokers that are not down, gone or drained',
    ({ placement }) => placement.actual.copySpreadTotal,
  ),
  gauge(
    'zone_loss_shards',
    'Durable shards that the loss of a zone would leave with one copy in sync, without appends, or without a copy',
    zoneLosses,
    { zone: [], effect: ['one_copy', 'no_appends', 'no_copy'] },
  ),
  gauge(
    'zone_policy_copies_above_share',
    'Copies that the zone policy keeps on brokers beyond their share. The policy broker with balanceTotals keeps the fewest',
    ({ placement }) => placement.aboveShare.reduce((sum, { copies, share }) => sum + copies - share, 0),
  ),
];

/** Returns what the loss of each zone would cost. A zone without copies gets zeros. */
function zoneLosses({ node, placement }: Scrape): Reading {
  const zones = new Set([...node.state.brokers.values()].flatMap(({ zone }) => zone ?? []));
  return [...zones].flatMap((zone) => {
    const loss = placement.zoneLosses.find((row) => row.zone === zone);
    return [
      [{ zone, effect: 'one_copy' }, loss?.withOneCopy ?? 0],
      [{ zone, effect: 'no_appends' }, loss?.withoutAppends ?? 0],
      [{ zone, effect: 'no_copy' }, loss?.withoutCopy ?? 0],
    ];
  });
}
