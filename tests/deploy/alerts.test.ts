import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { played, SCENES } from '../support/condition-scenes.ts';
import { temporaryDirectory } from '../support/data-directories.ts';
import { ROOT, runTool } from './tools.ts';

it('promtool accepts the sample configuration and its rules', () => {
  expect(runTool('promtool', ['check', 'config', 'deploy/prometheus/prometheus.yml'])).toContain(
    'rules found',
  );
});

it('the alerts fire in their cases, and only then', () => {
  expect(runTool('promtool', ['test', 'rules', 'deploy/prometheus/alerts.test.yml'])).toContain('SUCCESS');
});

it.each(SCENES)('with the metrics of a real node, these alerts fire when $name: $alerts', async (scene) => {
  const world = await played(scene);
  // Only the Raft leader runs the health checks, so the test scrapes it too.
  const scraped = world.nodes.filter(
    ({ running }, index) =>
      index === 0 || (scene.cause !== 'no_quorum' && running.node.leadership().established),
  );
  const texts = await world.outcome(Promise.all(scraped.map(({ running }) => running.metricsText!())));
  const samples = texts.join('').matchAll(/^(evenkeel_\w+)\{(.*)\} ([\d.]+)$/gm);
  const series = [
    ...Array.from(samples, ([, name, labels, value]) => [`${name}{job="evenkeel",${labels}}`, value]),
    ...['n1', 'n2', 'n3'].map((node) => [`up{job="evenkeel",instance="${node}"}`, 1]),
  ];
  const test = {
    interval: '1m',
    input_series: series.map(([name, value]) => ({ series: name, values: `${value}x45` })),
    promql_expr_test: [
      {
        expr: 'count by (alertname) (ALERTS{alertstate="firing"})',
        eval_time: '40m',
        exp_samples: scene.alerts.map((name) => ({ labels: `{alertname="${name}"}`, value: 1 })),
      },
    ],
  };
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  writeFileSync(
    join(path, 'test.yml'),
    JSON.stringify({ rule_files: [join(ROOT, 'deploy/prometheus/alerts.yml')], tests: [test] }),
  );
  expect(runTool('promtool', ['test', 'rules', join(path, 'test.yml')])).toContain('SUCCESS');
});
