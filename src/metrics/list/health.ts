import { SCRAPED_CHECKS } from '../../health/index.ts';
import { gauge, type Metric } from '../metric.ts';

export const HEALTH_METRICS: readonly Metric[] = [
  gauge(
    'health_check_failing',
    '1 if this check of cluster health fails. Only the leader runs the checks, and only those that no other series shows',
    ({ failing }) => failing.map((check) => [{ check }, 1]),
    { check: SCRAPED_CHECKS },
  ),
];
