// Plan or simulate a cluster file, without a running cluster.
export { EventRefused, planFile, simulate } from './what-if/index.ts';
export type { Phase, SimulateOptions, Simulation, WhatIfEvent } from './what-if/index.ts';

// What the third argument of `simulate` gets and returns.
export { Planner } from './planner.ts';
export { Cluster } from './walk/index.ts';

// The inputs and the results of all these.
export type { Assignment, Broker, ClusterFile, Policy, Resource } from './model/index.ts';
export type { PlacementSnapshot, Plan, PlannedMove, Reports, Step } from './model/index.ts';
