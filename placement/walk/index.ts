export { Cluster, type Facts } from './cluster.ts';
export { isNearEnough } from './fence.ts';
export { advanceMove } from './moves.ts';
export * from './operator.ts';
export { Pass } from './pass.ts';
export { mayLead, place, promote, vacancies } from './promote.ts';
export { Queue, type Entry } from './queue.ts';
export { obstacleTo, startMoves } from './start.ts';
export { handOverForShutdown } from './shutdown.ts';
