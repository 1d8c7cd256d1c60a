import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { moveFields, policyFields, type FieldTable } from '../../../placement/model/index.ts';
import { decodeBackup } from '../../../src/backup/index.ts';
import { ADDED_EVENTS } from '../../../src/state/tables/history-row.ts';
import * as tables from '../../../src/state/types.ts';
import {
  fixturePath,
  NODES,
  readFixture,
  SETS_OF_NEWEST_FORMATS,
  type RestoredFixture,
} from '../../support/fixtures.ts';
import { agreed, expectRecords, expectRows, startBrokers, worldOf } from './fixture-world.ts';
import { parseClusterFile } from '../../../src/cluster-file/index.ts';

// If this fails, use the new field in the scene, and run `node scripts/make-fixtures.mjs unreleased .`.
test('some scene uses each field and event that release 0.3.0 lacks', () => {
  const scenes = SETS_OF_NEWEST_FORMATS.map((set) => readFixture<RestoredFixture>(set, 'every-field'));
  const unused = (table: FieldTable, rowsOf: (scene: RestoredFixture) => object | readonly object[]) =>
    Object.keys(table).filter(
      (key) => (table[key]!.since ?? 0) > 4 && !scenes.flatMap(rowsOf).some((row) => key in row),
    );
  const events = new Set<string>(scenes.flatMap(({ history }) => history.map(({ event }) => event)));
  expect([
    ...unused(policyFields, ({ policy }) => policy),
    ...unused(tables.originFields, ({ origin }) => origin),
    ...unused(tables.brokerRowFields, ({ brokers }) => brokers),
    ...unused(tables.resourceRowFields, ({ resources }) => resources),
    ...unused(tables.assignmentRowFields, ({ assignments }) => assignments),
    ...unused(moveFields, ({ assignments }) => assignments.flatMap(({ move }) => move ?? [])),
    ...Object.keys(ADDED_EVENTS).filter((name) => !events.has(name)),
  ]).toEqual([]);
});

describe.each(SETS_OF_NEWEST_FORMATS)('a cluster with every field of %s', (set) => {
  const fixture = readFixture<RestoredFixture>(set, 'every-field');

  test('opens from logs and snapshots', async () => {
    const world = await worldOf(set, 'every-field');
    const lives = NODES.map((id) => world.begin(id));
    const state = await agreed(world, lives);
    expectRows(state, fixture);
    expect(state.origin).toEqual(fixture.origin);
    await startBrokers(world);
    await world.advance(30_000);
    await expectRecords(world, state, fixture);
  });

  test('has a backup that is read whole', () => {
    const bytes = readFileSync(fixturePath(set, 'every-field.backup'));
    // Releases up to 0.10.0 wrote format 2, which has the state in its line of JSON.
    const { format = 1 } = JSON.parse(bytes.toString().split('\n')[1]!);
    expect(format).toBe(fixture.clusterVersion <= 8 ? 2 : 1);
    const { state } = decodeBackup(bytes, 'the backup');
    expect([state.origin, state.clusterVersion]).toEqual([fixture.origin, fixture.clusterVersion]);
    expect(state.assignments.get('stream:jobs/0')?.parked?.reason).toBe('a bad record');
  });

  test('has an export of version 2 that is read whole', () => {
    const text = readFileSync(fixturePath(set, 'every-field.json'), 'utf8');
    expect(JSON.parse(text)).toMatchObject({ version: 2, policy: { balanceTotals: false } });
    expect(parseClusterFile(text)).toEqual(JSON.parse(text));
  });
});
