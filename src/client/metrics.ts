/** One figure of a worker. `name` and `help` follow the conventions of Prometheus. */
export interface WorkerMetric {
  readonly name: string;
  readonly help: string;
  readonly type: 'counter' | 'gauge';
  readonly value: number;
}

/** One figure of a broker. The figures of one name follow each other, and differ in their labels. */
export interface BrokerMetric extends WorkerMetric {
  readonly labels: Readonly<Record<string, string>>;
}
