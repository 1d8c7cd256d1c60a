import type { Clock } from '../platform/clock.ts';
import type { ControlNode } from '../node/index.ts';
import type { ControlLog } from './control-log.ts';
import type { PlannerHost } from './planner/host.ts';
import type { BrokerTimings } from './brokers/timings.ts';

/** What `Control` needs from the node that it runs on. */
export interface ControlOptions {
  readonly node: ControlNode;
  readonly clock: Clock;
  readonly timings: BrokerTimings;
  readonly planner: PlannerHost;
  readonly log: ControlLog;
}
