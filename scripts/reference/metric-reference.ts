import { posix } from 'node:path';
import { parse } from 'yaml';
import { LOOP_DELAY, METRICS, type Described } from '../../src/metrics/index.ts';
import { CHECKS, sectionOf, type CheckName } from '../../src/health/table.ts';
import { readPage, table } from './pages.ts';

/** A label with more values than this is shown by its name alone. */
const MAX_VALUES_SHOWN = 4;

function metricRow({ name, type, help, labels = {} }: Described): string[] {
  const shown = Object.entries(labels).map(([label, values]) =>
    values.length === 0 || values.length > MAX_VALUES_SHOWN
      ? `\`${label}\``
      : `\`${label}\` (${values.join(', ')})`,
  );
  return [`\`evenkeel_${name}\``, type, shown.join(', ') || '-', help];
}

export function metrics(): string {
  return Object.entries<readonly Described[]>({ ...METRICS, Process: [LOOP_DELAY] })
    .map(
      ([topic, list]) =>
        `### ${topic}\n\n${table(['name', 'type', 'labels', 'meaning'], list.map(metricRow))}`,
    )
    .join('\n\n');
}

interface Rule {
  readonly alert: string;
  readonly expr: string;
  readonly for: string;
  readonly labels: { readonly severity: string };
  readonly annotations: Readonly<Record<'summary' | 'description' | 'runbook_url', string>>;
}

export function alertRules(): Rule[] {
  const { groups } = parse(readPage('deploy/prometheus/alerts.yml')) as { groups: { rules: Rule[] }[] };
  return groups.flatMap(({ rules }) => rules);
}

export function alerts(): string {
  const rows = alertRules().map(({ alert, for: after, labels, annotations }) => {
    const summary = annotations.summary.replaceAll(/\{\{ \$labels\.(\w+) \}\}/g, '`<$1>`');
    const guide = posix.relative('docs/reference', annotations.runbook_url);
    return [`[\`${alert}\`](${guide})`, labels.severity, after, summary, annotations.description];
  });
  return table(['alert', 'severity', 'after', 'meaning', 'what to do'], rows);
}

export function checkAlerts(): string {
  const rows = (Object.keys(CHECKS) as CheckName[]).map((name) => [
    `[\`${name}\`](../guides/health.md#${sectionOf(name)})`,
    CHECKS[name].alerts.map((alert) => `\`${alert}\``).join(', ') || 'none',
  ]);
  return table(['check', 'alerts'], rows);
}
