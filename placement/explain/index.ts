export { explainShard, type Explanation } from './explain.ts';
