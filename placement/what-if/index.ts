export type { SimChange, SimObserver } from './changes.ts';
export { SimCluster, type FinishedMove } from './cluster.ts';
export { EventRefused, type SimAction, type SimRows } from './events.ts';
export * from './simulate.ts';
