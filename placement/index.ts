// Plan or simulate a cluster file, without a running cluster.
export { DEFAULT_MAX_PASSES, EventRefused, planFile, simulate } from './what-if/index.ts';
export type { Phase, Simulation, WhatIfEvent } from './what-if/index.ts';

// Plan and explain rows that you keep yourself.
export { plan } from './plan.ts';
export { explainShard, type Explanation } from './explain.ts';

// Run the planner pass by pass, as a node does.
export { Planner } from './planner.ts';
export { Cluster } from './walk/index.ts';
export { failover } from './failover.ts';

// The inputs and the results of these functions.
export { DEFAULT_POLICY } from './model/index.ts';
export type { Assignment, Broker, ClusterFile, Policy, Resource } from './model/index.ts';
export type { PlacementSnapshot, Plan, PlannedMove, Reports, Step } from './model/index.ts';

export * from './deprecated.ts';
