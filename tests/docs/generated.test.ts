import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import * as model from '../../placement/model/index.ts';
import { tableOf } from '../support/field-docs.ts';
import { methodReference, methodTable } from '../../scripts/reference/api-reference.ts';
import {
  commandReference,
  connectionOptions,
  serveOptions,
} from '../../scripts/reference/command-reference.ts';
import { causeTable, findingTable } from '../../scripts/reference/condition-reference.ts';
import { errorReference } from '../../scripts/reference/error-reference.ts';
import { figureTable } from '../../scripts/reference/figure-reference.ts';
import { historyEvents, layoutEvents } from '../../scripts/reference/event-reference.ts';
import { finalActTable } from '../../scripts/reference/final-act-reference.ts';
import { LIMITS, limitTable } from '../../scripts/reference/limit-reference.ts';
import { alerts, checkAlerts, metrics } from '../../scripts/reference/metric-reference.ts';
import { readPage, ROOT } from '../../scripts/reference/pages.ts';
import { roleTables } from '../../scripts/reference/roles.ts';
import { featureTable } from '../../scripts/reference/version-reference.ts';
import { workerTimes } from '../../scripts/reference/times-reference.ts';

type Section = readonly [page: string, name: string, generate: () => string | Promise<string>];

const { unreachable: _notInFiles, ...brokersInFiles } = model.brokerFields;
const { awaitsWork: _neverInFiles, ...movesInFiles } = model.moveFields;
const ROWS = {
  brokers: brokersInFiles,
  resources: model.resourceFields,
  assignments: model.assignmentFields,
  moves: movesInFiles,
  failures: model.failureFields,
  aims: model.aimFields,
  layout: model.layoutFields,
  stops: model.stopFields,
};

const SECTIONS: readonly Section[] = [
  ['api.md', 'methods', methodTable],
  ['api.md', 'roles', roleTables],
  ['api.md', 'reference', methodReference],
  ['benchmarks.md', 'figures', figureTable],
  ['errors.md', 'errors', errorReference],
  ['cli.md', 'connection', connectionOptions],
  ['cli.md', 'final acts', finalActTable],
  ['cli.md', 'commands', commandReference],
  ['conditions.md', 'causes', causeTable],
  ['conditions.md', 'findings', findingTable],
  ['configuration.md', 'options', serveOptions],
  ['configuration.md', 'policy', () => tableOf(model.policyFields)],
  ['events.md', 'layout events', layoutEvents],
  ['events.md', 'history events', historyEvents],
  ['../internals/workers.md', 'times', workerTimes],
  ['../internals/formats.md', 'features', featureTable],
  ['metrics.md', 'metrics', metrics],
  ['metrics.md', 'alerts', alerts],
  ['metrics.md', 'checks', checkAlerts],
  ...Object.entries(ROWS).map(([name, fields]): Section => ['cluster-file.md', name, () => tableOf(fields)]),
  ...Object.entries(LIMITS).map(([name, limits]): Section => ['limits.md', name, () => limitTable(limits)]),
];

it.each(SECTIONS)(
  '%s has the %s of the sources (npm run generate writes them)',
  async (file, name, generate) => {
    const page = join('docs/reference', file);
    const section = new RegExp(`(?<=<!-- generated: ${name} -->\n)[^]*?(?=<!-- end -->)`);
    const wanted = `\n${(await generate()).trimEnd()}\n\n`;
    if (process.env['UPDATE'] === '1')
      writeFileSync(
        join(ROOT, page),
        readPage(page).replace(section, () => wanted),
      );
    expect(section.exec(readPage(page))?.[0]).toBe(wanted);
  },
);

// Helm reads only files inside a chart, and npm packs no links.
it('the Helm chart has the alert rules of deploy/prometheus (npm run generate copies them)', () => {
  const source = 'deploy/prometheus/alerts.yml';
  const copy = 'deploy/helm/evenkeel/files/alerts.yml';
  const wanted = `# Generated from ${source} by \`npm run generate\`.\n${readPage(source)}`;
  if (process.env['UPDATE'] === '1') writeFileSync(join(ROOT, copy), wanted);
  expect(readPage(copy)).toBe(wanted);
});
