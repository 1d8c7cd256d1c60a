export { Control } from './control.ts';
export type { ControlLog, ControlOptions } from './options.ts';
export type { LastPlan } from './passes/results.ts';
export type { PassStats } from './passes/stats.ts';
export { CALLS, writesOf } from './planner/calls.ts';
export type { PlanSummary } from './planner/plan-summary.ts';
export { InlinePlanner, type OpenPlan, type PlannerHost } from './planner/host.ts';
export { takeSnapshot, type PassInput, type PlanInput } from './planner/input.ts';
export {
  checkTimings,
  DEFAULT_BROKER_TIMINGS,
  DEFAULT_LOAD_WINDOW_MS,
  type BrokerTimings,
} from './leases/timings.ts';
export { SplitPlanner } from './planner/split-planner.ts';
export { WorkerPlanner, type WorkerPlannerOptions } from './planner/worker-planner.ts';
export { failoverMsAt } from './leases/long-leases.ts';
