import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { ShareTable } from '../../../../placement/layout/index.ts';
import { simulate } from '../../../../placement/index.ts';
import { parseClusterFile, parseEvents } from '../../../../src/cluster-file/index.ts';

const example = parseClusterFile(readFileSync('examples/lopsided.json', 'utf8'));

function tableAfter(...events: object[]): ShareTable {
  const { phases } = simulate(example, {
    events: parseEvents(JSON.stringify(events), 'events'),
    maxPasses: 999,
  });
  const { cluster } = phases.at(-1)!;
  const table = ShareTable.of(cluster);
  return table;
}

const b4 = { join: { id: 'b4' } };

it.each([
  ['a heavier broker', [{ join: { id: 'b4', weight: 2 } }]],
  ['a drain', [b4, { drain: 'b1' }]],
  ['a cordon', [{ cordon: 'b1' }, b4]],
  ['maintenance', [{ maintenance: 'b2' }]],
  ['a lost broker', [b4, { down: 'b2' }]],
  ['a zone of two brokers', [{ override: { id: 'b1', zone: 'z' } }, { join: { id: 'b4', zone: 'z' } }]],
])('finds nothing out of level once the planner has answered %s', (_name, events) => {
  const table = tableAfter(...events);
  const rows = [null, ...table.resources].flatMap((key) => [
    table.row('leaders', key),
    table.row('copies', key),
  ]);
  expect(rows.filter(({ distance }) => distance > 0)).toEqual([]);
});

it('gives a cordoned broker no ceiling, and a draining one no share', () => {
  const { ceilings } = tableAfter(b4, { cordon: 'b1' }, { drain: 'b2' }).row('leaders', null);
  expect(ceilings.slice(0, 2)).toEqual([null, 0]);
});
