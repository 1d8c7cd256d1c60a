import { Counter, Gauge, Histogram, Registry } from 'prom-client';
import { mapAwaitedInSlices } from '../platform/slices.ts';
import { METRICS } from './list/index.ts';
import { knownSeries, MS_PER_SECOND, type Metric } from './metric.ts';
import type { ProcessMetrics } from './process.ts';
import { scrape, type Scrape, type Sources } from './sources.ts';

/** The metrics of one node, in its own registry. */
export interface Metrics {
  readonly contentType: string;
  exposition(): Promise<string>;
}

/**
 * Starts every metric of the list.
 * @param sources `ofProcess` is null if the node shares its process with others
 */
export function createMetrics(sources: Sources & { readonly ofProcess: ProcessMetrics | null }): Metrics {
  const registry = new Registry();
  registry.setDefaultLabels({ node: sources.node.nodeId });
  const started = Object.values(METRICS).flatMap((group) =>
    group.map((metric) => ({ name: fullName(metric), update: start(metric, registry, sources) })),
  );
  return {
    contentType: registry.contentType,
    exposition: async () => {
      const figures = await scrape(sources);
      const texts = await mapAwaitedInSlices(started, sources.clock, ({ name, update }) => {
        update(figures);
        return registry.getSingleMetricAsString(name);
      });
      return `${texts.join('\n\n')}\n${(await sources.ofProcess?.exposition()) ?? ''}`;
    },
  };
}

const fullName = ({ name }: Metric): string => `evenkeel_${name}`;

/** Registers a metric, and returns the function that prepares it for a scrape. */
function start(metric: Metric, registry: Registry, sources: Sources): (figures: Scrape) => void {
  const { help, labels = {} } = metric;
  const options = { name: fullName(metric), help, labelNames: Object.keys(labels), registers: [registry] };
  if (metric.type === 'histogram') {
    const times = new Histogram({ ...options, buckets: [...metric.buckets] });
    for (const series of knownSeries(metric)) times.zero(series);
    metric.follow(sources, (tookMs, series = {}) => times.observe(series, tookMs / MS_PER_SECOND));
    return () => {};
  }
  const values = metric.type === 'gauge' ? new Gauge(options) : new Counter(options);
  const addZeros = (): void => knownSeries(metric).forEach((series) => values.inc(series, 0));
  if ('follow' in metric) {
    metric.follow(sources, (series = {}, times = 1) => values.inc(series, times));
    return addZeros;
  }
  return (figures) => {
    values.reset();
    addZeros();
    const reading = metric.read(figures);
    if (typeof reading === 'number') values.inc(reading);
    else for (const [series, value] of reading) values.inc(series, value);
  };
}
