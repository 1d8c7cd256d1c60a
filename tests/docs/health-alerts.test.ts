// Pairs the checks of `cluster health` with the shipped alerts, through the table that operators read.
import { expect, it } from 'vitest';
import { CHECKS } from '../../src/health/table.ts';
import { alertRules } from '../../scripts/reference/metric-reference.ts';
import { readPage } from '../../scripts/reference/pages.ts';

const RULES = alertRules();
const [, SECTION = ''] =
  /^### Health checks and their alerts\n([^]*?)^#/m.exec(readPage('docs/reference/metrics.md')) ?? [];
const ROWS = Array.from(
  SECTION.matchAll(/^\| `(\w+)` \|(.*?)\|(.*)\|$/gm),
  ([, check, alerts = '', note = '']) => ({
    check,
    alerts: alerts.trim() === 'none' ? [] : alerts.split(',').map((name) => name.replaceAll(/[` ]/g, '')),
    note: note.trim(),
  }),
);

it('the manual has one row of alerts for each check of cluster health', () => {
  expect(ROWS.map(({ check }) => check)).toEqual(Object.keys(CHECKS));
});

it('a check without an alert has a reason in the manual', () => {
  expect(ROWS.filter(({ alerts, note }) => alerts.length === 0 && note === '')).toEqual([]);
});

it('each alert that the manual gives a check is shipped', () => {
  const shipped = new Set(RULES.map(({ alert }) => alert));
  expect(ROWS.flatMap(({ alerts }) => alerts).filter((name) => !shipped.has(name))).toEqual([]);
});

it('an alert that reads the result of a check is in the row of that check', () => {
  const pairs = ROWS.flatMap(({ check, alerts }) => alerts.map((alert) => `${check} ${alert}`));
  const read = RULES.flatMap(({ alert, expr }) =>
    Array.from(expr.matchAll(/check="(\w+)"/g), ([, check]) => `${check} ${alert}`),
  );
  expect(read).not.toEqual([]);
  expect(read.filter((pair) => !pairs.includes(pair))).toEqual([]);
});
