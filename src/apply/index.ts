export { Machine } from './machine.ts';
export { simulatedHistory } from './history/simulated.ts';
export { restoredState } from './restore/restore.ts';
