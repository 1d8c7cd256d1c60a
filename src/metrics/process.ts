import { monitorEventLoopDelay } from 'node:perf_hooks';
import { collectDefaultMetrics, Gauge, Registry } from 'prom-client';
import { QUANTILES } from './deprecated.ts';
import { MS_PER_SECOND, type Described } from './metric.ts';

const LOOP_RESOLUTION_MS = 10;
const NS_PER_MS = 1e6;

export const LOOP_DELAY = {
  name: 'event_loop_delay_seconds',
  type: 'gauge',
  help: 'Delay of timers in the event loop since the last scrape. The series by quantile are deprecated',
  labels: { percentile: ['50', '99', '99.9', '100'], quantile: Object.values(QUANTILES).sort() },
} as const satisfies Described;

/** The metrics of the process a node runs in: memory, garbage collection and event loop delay. */
export interface ProcessMetrics {
  exposition(): Promise<string>;
}

/**
 * Call this once per process, even if the process runs several nodes: its timer (every 10 ms) and its
 * observer of garbage collection run until the process ends.
 */
export function createProcessMetrics(node: string): ProcessMetrics {
  const registry = new Registry();
  registry.setDefaultLabels({ node });
  collectDefaultMetrics({ register: registry });
  const loop = monitorEventLoopDelay({ resolution: LOOP_RESOLUTION_MS });
  loop.enable();
  const { name, help, labels } = LOOP_DELAY;
  const delay = new Gauge({
    name: `evenkeel_${name}`,
    help,
    labelNames: Object.keys(labels),
    registers: [registry],
  });
  return {
    exposition: () => {
      for (const percentile of labels.percentile) {
        // The histogram measures the time between two runs of a timer, including the timer's own period.
        const lateMs = loop.percentile(Number(percentile)) / NS_PER_MS - LOOP_RESOLUTION_MS;
        const seconds = Math.max(0, lateMs) / MS_PER_SECOND;
        delay.set({ percentile }, seconds);
        delay.set({ quantile: QUANTILES[percentile] }, seconds);
      }
      loop.reset();
      return registry.metrics();
    },
  };
}
