// What the Raft leader decides and shows while it has no fresh layout. None of it is part of the package's API.
export { failoverBy } from '../failover.ts';
export { standingPlan } from '../plan/plan.ts';
export { LeaderCounts } from './leader-counts.ts';
export { runCurrent } from './current-layout.ts';
