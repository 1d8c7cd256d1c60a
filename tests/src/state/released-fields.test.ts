import { expect, it } from 'vitest';
import { FIRST_RELEASES } from '../../../placement/model/features.ts';
import * as model from '../../../placement/model/index.ts';
import { historyFields } from '../../../src/state/tables/history-row.ts';
import { tokenRowFields } from '../../../src/state/tables/tokens.ts';
import * as rows from '../../../src/state/types.ts';
import { releasesFrom } from '../../support/fixtures.ts';

/** The tables whose rows a backup carries for the clients of 0.3.0. */
const IN_BACKUPS = {
  policy: model.policyFields,
  stop: model.stopFields,
  origin: rows.originFields,
  broker: rows.brokerRowFields,
  resource: rows.resourceRowFields,
  assignment: rows.assignmentRowFields,
  token: tokenRowFields,
  history: historyFields,
};
const TABLES = { ...IN_BACKUPS, layout: model.layoutFields, event: model.pendingFields };

/** Returns a line for each field that a state of this cluster version can have. */
function linesOf(field: model.Field, path: string, version: number): string[] {
  if ((field.since ?? 0) > version) return [];
  if (field.type === 'list') return linesOf(field.of, `${path}[]`, version);
  if (field.type === 'record')
    return Object.entries(field.of).flatMap(([key, each]) => linesOf(each, `${path}.${key}`, version));
  const values =
    field.type === 'oneOf' ? field.of.filter((each) => (field.added?.[each] ?? 0) <= version) : [];
  return [[path, field.type, ...values, ...(field.nullable ? ['null'] : [])].join(' ')];
}

const fieldsAt = (version: number, tables: Record<string, model.FieldTable>) =>
  Object.entries(tables).flatMap(([name, of]) => linesOf({ type: 'record', of }, name, version));

const RELEASED = Object.entries(FIRST_RELEASES).filter(([, release]) =>
  releasesFrom('0.3.0').some((each) => each === release),
);

// If this fails, give the new field a `since`, or list the new value in `added`. Never rewrite a released file.
it.each(RELEASED)('cluster version %s stores only the fields that release %s reads', async (version) => {
  const lines = fieldsAt(Number(version), TABLES);
  await expect(`${lines.join('\n')}\n`).toMatchFileSnapshot(`released-fields/${version}.txt`);
});

it('only the history has gained values, for which a backup has a stand-in', () => {
  const today = fieldsAt(Infinity, IN_BACKUPS);
  const grown = fieldsAt(4, IN_BACKUPS).filter((line) => !today.includes(line));
  expect(grown.map((line) => line.split(' ')[0])).toEqual(['history.event']);
});
