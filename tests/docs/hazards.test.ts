import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { readPage, ROOT } from '../../scripts/reference/pages.ts';

const [, section = ''] = readPage('docs/internals/testing.md').split('\n## Hazards\n');
const LISTED = Array.from(section.matchAll(/^(\d+)\. /gm), ([, number]) => Number(number));

it('the hazards are numbered without a gap, and exactly those numbers are in the titles of tests', () => {
  const inTitles = readdirSync(join(ROOT, 'tests'), { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.test.ts'))
    .flatMap((name) => [...readPage(join('tests', name)).matchAll(/['"`]hazard (\d+)/g)])
    .map(([, number]) => Number(number));
  expect(LISTED).toEqual(LISTED.map((_, i) => i + 1));
  expect([...new Set(inTitles)].sort((a, b) => a - b)).toEqual(LISTED);
});
