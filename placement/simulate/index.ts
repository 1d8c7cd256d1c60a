export { SimCluster, type FinishedMove } from './cluster.ts';
export { EventRefused, type SimAction } from './events.ts';
export * from './simulate.ts';
