// Pairs the checks of `cluster health` with their sections of the manual, and with the shipped alerts.
import { expect, it } from 'vitest';
import { CHECKS, sectionOf, type CheckName } from '../../src/health/table.ts';
import { alertRules } from '../../scripts/reference/metric-reference.ts';
import { readPage } from '../../scripts/reference/pages.ts';

const RULES = alertRules();
const NAMES = Object.keys(CHECKS) as CheckName[];
const PAGE = readPage('docs/guides/health.md');

it('the manual has one section for each check, and lists each', () => {
  const [_index, ...sections] = PAGE.match(/(?<=^## ).*/gm) ?? [];
  expect(sections.toSorted()).toEqual(NAMES.toSorted());
  const index = PAGE.split(/^## /m)[1];
  expect(NAMES.filter((name) => !index.includes(`(#${sectionOf(name)})`))).toEqual([]);
});

it('the alerts of a check are shipped, and are those that link to its section', () => {
  const linked = RULES.map(({ alert, annotations }) => `${alert} ${annotations.runbook_url}`);
  const wanted = NAMES.flatMap((name) =>
    CHECKS[name].alerts.map((alert) => `${alert} docs/guides/health.md#${sectionOf(name)}`),
  );
  expect(linked.filter((line) => line.includes('/health.md')).toSorted()).toEqual(wanted.toSorted());
});

it('every check has an alert, apart from those whose entry says why not, and those that never fail', () => {
  const excused = ['scope', 'configuration', 'modes'];
  const neverFailing = ['versions', 'epochs', 'names', 'stopping', 'deploy'];
  const without = NAMES.filter((name) => CHECKS[name].alerts.length === 0);
  expect(without.toSorted()).toEqual([...excused, ...neverFailing].toSorted());
});

it('an alert that reads the result of a check is one of its alerts, and the check is scraped', () => {
  const pairs = NAMES.filter((name) => 'isScraped' in CHECKS[name]).flatMap((name) =>
    CHECKS[name].alerts.map((alert) => `${name} ${alert}`),
  );
  const read = RULES.flatMap(({ alert, expr }) =>
    Array.from(expr.matchAll(/check="(\w+)"/g), ([, check]) => `${check} ${alert}`),
  );
  expect(read).not.toEqual([]);
  expect(read.filter((pair) => !pairs.includes(pair))).toEqual([]);
});
