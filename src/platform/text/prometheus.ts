interface Figure {
  readonly name: string;
  readonly help: string;
  readonly type: string;
  readonly value: number;
  readonly labels?: Readonly<Record<string, string>>;
}

/** Returns the figures in the text format of Prometheus. The values of labels are ids, which need no escaping. */
export function metricsText(metrics: readonly Figure[]): string {
  const lines = metrics.flatMap(({ name, help, type, value, ...figure }, i) => {
    const labels = Object.entries(figure.labels ?? {}).map(([key, id]) => `${key}="${id}"`);
    const head = metrics[i - 1]?.name === name ? [] : [`# HELP ${name} ${help}`, `# TYPE ${name} ${type}`];
    return [...head, `${name}${labels.length === 0 ? '' : `{${labels.join()}}`} ${value}`];
  });
  return lines.join('\n');
}
