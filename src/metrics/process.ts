import type { Histogram } from 'node:perf_hooks';
import { collectDefaultMetrics, Gauge, Registry } from 'prom-client';
import { LOOP_RESOLUTION_MS, watchLoopDelay } from './loop-delay.ts';
import { MS_PER_SECOND, type Described } from './metric.ts';

const NS_PER_MS = 1e6;
/** A very long period for prom-client's own measurement of the event loop, which cannot be turned off. */
const UNUSED_RESOLUTION_MS = 3_600_000;

/**
 * The event loop gauges that prom-client would reset at each scrape, each with the statistic of our histogram
 * that replaces it, in ns.
 */
const LAG_GAUGES: Readonly<Record<string, (loop: Histogram) => number>> = {
  min: (loop) => loop.min,
  max: (loop) => loop.max,
  mean: (loop) => loop.mean,
  stddev: (loop) => loop.stddev,
  p50: (loop) => loop.percentile(50),
  p90: (loop) => loop.percentile(90),
  p99: (loop) => loop.percentile(99),
};

export const LOOP_DELAY = {
  name: 'event_loop_delay_seconds',
  type: 'gauge',
  help: 'Delay of timers in the event loop in the last one to two minutes. An idle node may miss up to 100 ms of a stall',
  labels: { percentile: ['50', '99', '99.9', '100'] },
} as const satisfies Described;

/** The metrics of the process a node runs in: memory, garbage collection and event loop delay. */
export interface ProcessMetrics {
  exposition(): Promise<string>;
}

/**
 * Call this once per process, even if the process runs several nodes: its timers and its
 * observer of garbage collection run until the process ends.
 */
export function createProcessMetrics(node: string): ProcessMetrics {
  const registry = new Registry();
  registry.setDefaultLabels({ node });
  collectDefaultMetrics({ register: registry, eventLoopMonitoringPrecision: UNUSED_RESOLUTION_MS });
  const recentDelays = watchLoopDelay();
  replaceLagGauges(registry, recentDelays);
  const { name, help, labels } = LOOP_DELAY;
  const delay = new Gauge({
    name: `evenkeel_${name}`,
    help,
    labelNames: Object.keys(labels),
    registers: [registry],
  });
  return {
    exposition: () => {
      const loop = recentDelays();
      for (const percentile of labels.percentile) {
        // The timer's own period is subtracted, since the histogram has the whole time between two runs.
        const lateMs = loop.percentile(Number(percentile)) / NS_PER_MS - LOOP_RESOLUTION_MS;
        delay.set({ percentile }, Math.max(0, lateMs) / MS_PER_SECOND);
      }
      return registry.metrics();
    },
  };
}

function replaceLagGauges(registry: Registry, recentDelays: () => Histogram): void {
  for (const [statistic, read] of Object.entries(LAG_GAUGES)) {
    const name = `nodejs_eventloop_lag_${statistic}_seconds`;
    registry.removeSingleMetric(name);
    const gauge = new Gauge({
      name,
      help: `Time between runs of a timer of ${LOOP_RESOLUTION_MS} ms in the last one to two minutes: ${statistic}`,
      registers: [],
      collect() {
        const loop = recentDelays();
        this.set(loop.count === 0 ? 0 : read(loop) / NS_PER_MS / MS_PER_SECOND);
      },
    });
    registry.registerMetric(gauge);
  }
}
