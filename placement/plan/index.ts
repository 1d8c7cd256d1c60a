// Plans and explains the rows of a cluster. None of it is part of the package's API.
export { explainInFile, explainShard, type Explanation } from './explain.ts';
export type { Run } from '../follow.ts';
export type { Shown } from '../layout/index.ts';
export type { LastLayout } from '../memo.ts';
export { runWholePass } from '../planner.ts';
export { Solver } from '../solver.ts';
export { Walker, type LayoutProgress } from '../walker.ts';
export { plan, planKnowing, standingPlan } from './plan.ts';
