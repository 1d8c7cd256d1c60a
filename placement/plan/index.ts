// Plans and explains the rows of a cluster. None of it is part of the package's API.
export { explainInFile, explainShard, type Explanation } from './explain.ts';
export type { Run } from '../follow.ts';
export type { Shown } from '../layout/index.ts';
export type { LastLayout } from '../memo.ts';
export type { LayoutProgress } from '../planner.ts';
export { plan, planKnowing, standingPlan } from './plan.ts';
