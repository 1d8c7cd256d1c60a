export { METRICS } from './list/index.ts';
export type { Described } from './metric.ts';
export { createMetrics, type Metrics } from './metrics.ts';
export { createProcessMetrics, LOOP_DELAY, type ProcessMetrics } from './process.ts';
export type { StorageFigures } from './sources.ts';
