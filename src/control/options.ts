import type { Clock } from '../platform/clock.ts';
import type { ControlNode } from '../node/index.ts';
import type { PlannerHost } from './planner/host.ts';
import type { BrokerTimings } from './leases/timings.ts';

/** What `Control` needs from the node that it runs on. */
export interface ControlOptions {
  readonly node: ControlNode;
  readonly clock: Clock;
  readonly timings: BrokerTimings;
  readonly planner: PlannerHost;
  readonly log: ControlLog;
  /** Whether this node has been short of CPU for some seconds. */
  readonly lacksCpu?: () => boolean;
  /** If `false`, the leader does not grant longer leases while it lacks CPU. */
  readonly longLeases?: boolean;
  /** If true, the leader plans and answers questions, but starts no move and declares no broker down. */
  readonly isDryRun?: boolean;
}

/** The methods of a logger that this folder calls. */
export interface ControlLog {
  info(fields: Readonly<Record<string, unknown>>, message: string): void;
  warn(fields: Readonly<Record<string, unknown>>, message: string): void;
  error(fields: Readonly<Record<string, unknown>>, message: string): void;
}
