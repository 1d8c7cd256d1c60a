// Plans and explains the rows of a cluster. None of it is part of the package's API.
export { explainInFile, explainShard, type Explanation } from './explain.ts';
export type { Memo } from '../memo.ts';
export { plan, planKnowing } from './plan.ts';
