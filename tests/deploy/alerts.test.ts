import { expect, it } from 'vitest';
import { runTool } from './tools.ts';

it('promtool accepts the sample configuration and its rules', () => {
  expect(runTool('promtool', ['check', 'config', 'deploy/prometheus/prometheus.yml'])).toContain(
    'rules found',
  );
});

it('the alerts fire in their cases, and only then', () => {
  expect(runTool('promtool', ['test', 'rules', 'deploy/prometheus/alerts.test.yml'])).toContain('SUCCESS');
});
