import { gauge, type Metric } from './metric.ts';

/**
 * The names that release 0.0.0 gave to two gauges. They are deprecated because Prometheus reserves `_total`
 * for counters.
 */
export const DEPRECATED_METRICS: readonly Metric[] = [
  gauge(
    'placement_leader_spread_total',
    'Deprecated: use evenkeel_placement_leader_spread',
    ({ placement }) => placement.leaderSpreadTotal,
  ),
  gauge(
    'placement_copy_spread_total',
    'Deprecated: use evenkeel_placement_copy_spread',
    ({ placement }) => placement.copySpreadTotal,
  ),
];

/** Maps each `percentile` label of the event loop's delay to the `quantile` label that release 0.0.0 used. */
export const QUANTILES = { '50': '0.5', '99': '0.99', '99.9': '0.999', '100': '1' } as const;
