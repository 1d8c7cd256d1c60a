import { expect, it } from 'vitest';
import { asCheck } from '../../../src/health/check.ts';
import { CHECKS } from '../../../src/health/table.ts';
import { runCli } from '../../support/worlds/cli.ts';

const rows = Object.values(CHECKS);

it.each([...new Set(rows.map(({ command }) => command))])('the command `%s` exists', async (command) => {
  const [, ...words] = command.split(' ');
  const { code, out } = await runCli([...words, '--help']);
  expect(code).toBe(0);
  expect(out).toContain(`Usage: evenkeel ${words.slice(0, 2).join(' ')}`);
  for (const option of words.filter((word) => word.startsWith('--'))) expect(out).toContain(option);
});

it('a failed check carries its row, whatever command its detail quotes', () => {
  const detail = 'b2 is down during planned maintenance (`evenkeel resource delete orders --yes`)';
  expect(asCheck({ name: 'brokers', ok: false, detail })).toEqual({
    name: 'brokers',
    ok: false,
    detail: `${detail} (docs/guides/health.md#brokers)`,
    summary: detail,
    severity: 'risk',
    guide: 'health',
    section: 'brokers',
    title: 'Not every broker is up',
    level: 'risk',
    consoleView: 'brokers',
    command: 'evenkeel broker list',
  });
});

it('a finding may name a better title and command than the table', () => {
  const own = { title: 'n2 is lost', command: 'evenkeel member replace n2' };
  expect(asCheck({ name: 'directories', ok: false, detail: '', ...own })).toMatchObject(own);
});

it('a check that a node cannot judge leads to the section on the quorum', () => {
  const check = asCheck({ name: 'copies', ok: false, unknown: true, detail: '' });
  expect(check).toMatchObject({ level: 'unknown', section: 'leader', consoleView: 'nodes' });
});
