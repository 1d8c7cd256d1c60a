import type { Metric } from '../metric.ts';
import { ACCESS_METRICS } from './access.ts';
import { BROKER_METRICS } from './brokers.ts';
import { CLIENT_METRICS, LISTENER_METRICS } from './clients.ts';
import { CLOCK_METRICS } from './clock.ts';
import { CPU_METRICS } from './cpu.ts';
import { HEALTH_METRICS } from './health.ts';
import { HISTORY_METRICS } from './history.ts';
import { LOAD_METRICS } from './load.ts';
import { MOVE_METRICS } from './moves.ts';
import { PLACEMENT_METRICS } from './placement.ts';
import { PLANNER_METRICS } from './planner.ts';
import { RAFT_METRICS } from './raft.ts';
import { STORAGE_METRICS } from './storage.ts';

/** Every metric of a node, by topic. `/metrics` and docs/reference/metrics.md are made from this list. */
export const METRICS: Readonly<Record<string, readonly Metric[]>> = {
  Raft: RAFT_METRICS,
  'Disk and state': STORAGE_METRICS,
  CPU: CPU_METRICS,
  Clocks: CLOCK_METRICS,
  Clients: CLIENT_METRICS,
  Access: ACCESS_METRICS,
  'Ports and TLS': LISTENER_METRICS,
  Brokers: BROKER_METRICS,
  Placement: PLACEMENT_METRICS,
  'Load and size': LOAD_METRICS,
  Moves: MOVE_METRICS,
  Planner: PLANNER_METRICS,
  Health: HEALTH_METRICS,
  History: HISTORY_METRICS,
};
