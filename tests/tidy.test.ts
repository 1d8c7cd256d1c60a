import { execFileSync } from 'node:child_process';
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { importProblems, MAY_IMPORT, MAY_IMPORT_TYPES } from '../scripts/import-rules.ts';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { versionProblems } from '../scripts/version-rule.ts';

const ROOT = join(import.meta.dirname, '..');
const OXLINT = join(ROOT, 'node_modules', '.bin', 'oxlint');

/** Lints one offending file at the given place of an otherwise empty tree with the project's own rules. */
function lint(directory: string, path: string, source: string): string {
  const file = join(directory, path);
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, source);
  try {
    execFileSync(OXLINT, ['--deny-warnings', path], { cwd: directory, encoding: 'utf8', stdio: 'pipe' });
    return '';
  } catch (error) {
    return (error as { stdout: string }).stdout;
  } finally {
    rmSync(file);
  }
}

describe('the house rules bite', () => {
  let directory: string;
  beforeAll(() => {
    directory = mkdtempSync(join(tmpdir(), 'evenkeel-tidy-'));
    copyFileSync(join(ROOT, '.oxlintrc.json'), join(directory, '.oxlintrc.json'));
  });
  afterAll(() => {
    rmSync(directory, { recursive: true, force: true });
  });

  const clean = `export const answer = 42;\n`;
  it.each(['raft/a.ts', 'placement/a.ts', 'src/apply/a.ts'])('clean code in %s passes', (path) => {
    expect(lint(directory, path, clean)).toBe('');
  });

  it.each([
    ['raft/a.ts', `export const now = () => Date.now();`, "'Date'"],
    ['raft/a.ts', `export const dice = () => Math.random();`, 'Math.random'],
    ['raft/core/core.ts', `export const later = () => setTimeout(() => 1, 1);`, "'setTimeout'"],
    ['placement/a.ts', `export const env = process.env;`, "'process'"],
    ['placement/a.ts', `export const c = (a: string, b: string) => a.localeCompare(b);`, 'localeCompare'],
    ['src/apply/a.ts', `export const now = () => performance.now();`, "'performance'"],
    ['src/log/a.ts', `console.log('x');\nexport {};`, 'console'],
  ])('%s: %s', (path, source, complaint) => {
    expect(lint(directory, path, `${source}\n`)).toContain(complaint);
  });
});

it.each([
  ['if (state.clusterVersion >= 4) run();', 1],
  ['const isOld = (facts.clusterVersion ?? NEWEST) < PRICES;', 1],
  ['if (needs > node.state.clusterVersion) refuse();', 1],
  ['kept: { optional: true, since: 4 },', 1],
  ["if (hasFeature(state, 'batches')) run(() => state.clusterVersion);", 0],
])('only the table of features compares cluster versions: %s', (source, problems) => {
  expect(versionProblems('src/a.ts', source)).toHaveLength(problems);
});

/** A source file that stands in the room. */
function fileIn(room: string): string {
  if (['raft', 'placement', 'sim', 'console'].includes(room)) return `${room}/a.ts`;
  return readdirSync(join(ROOT, 'src')).includes(`${room}.ts`) ? `src/${room}.ts` : `src/${room}/a.ts`;
}

describe('each room imports what the table lets it', () => {
  const rooms = Object.keys(MAY_IMPORT);
  const faceOf = (room: string): string => fileIn(room).replace('a.ts', 'index.ts');

  it.each(rooms)('%s', (room) => {
    const up = fileIn(room)
      .split('/')
      .slice(1)
      .map(() => '..')
      .join('/');
    const allowed = MAY_IMPORT[room]?.split(' ') ?? [];
    for (const other of rooms.filter((name) => name !== room)) {
      const problems = importProblems(fileIn(room), `import { x } from '${up}/${faceOf(other)}';`);
      const complaint = expect.stringContaining(`${room} may not import ${other}`);
      expect(problems).toEqual(allowed.includes(other) ? [] : [complaint]);
    }
  });

  it.each(Object.entries(MAY_IMPORT_TYPES))('%s: of %s the types only', (room, other) => {
    const [file, face] = [fileIn(room), `'../${other}/index.ts'`];
    expect(importProblems(file, `import type { X } from ${face};`)).toEqual([]);
    for (const statement of [`import { x } from ${face};`, `import { type X } from ${face};`]) {
      expect(importProblems(file, statement)).toEqual([
        expect.stringContaining(`${room} may not import ${other}`),
      ]);
    }
  });

  it.each([
    ['src/wire/rpc/a.ts', `import { x } from '../../state/rows.ts';`, 'by its index.ts'],
    ['src/wire/a.ts', `import {\n  x,\n} from '../state/rows.ts';`, 'by its index.ts'],
    ['src/wire/a.ts', `export { x } from '../control/index.ts';`, 'wire may not import control'],
    ['src/wire/a.ts', `const x = await import('../control/index.ts');`, 'wire may not import control'],
    ['raft/a.ts', `import { readFileSync } from 'node:fs';`, 'raft imports no package'],
    ['placement/a.ts', `import { z } from 'zod';`, 'placement imports no package'],
  ])('%s: %s', (path, source, complaint) => {
    expect(importProblems(path, source)).toEqual([expect.stringContaining(complaint)]);
  });
});

describe('sources', () => {
  const files = ['raft', 'placement', 'src'].flatMap((top) =>
    readdirSync(join(ROOT, top), { recursive: true, encoding: 'utf8' })
      .filter((name) => name.endsWith('.ts'))
      .map((name) => join(top, name)),
  );

  it('leave nothing open and give no types up', () => {
    const open = files.filter((file) =>
      /\b(TODO|FIXME|XXX|HACK)\b|@ts-(ignore|nocheck)/.test(readFileSync(join(ROOT, file), 'utf8')),
    );
    expect(open).toEqual([]);
  });
});

it('benchmarks load only modules that exist', () => {
  const loaded = readdirSync(join(ROOT, 'bench'), { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.ts'))
    .flatMap((name) => [
      ...readFileSync(join(ROOT, 'bench', name), 'utf8').matchAll(/built<[^>]*>\(\s*'(.*?)\.js'/g),
    ])
    .map(([, path]) => `${path}.ts`);
  expect(loaded).toContain('placement/index.ts');
  expect(loaded.filter((path) => !existsSync(join(ROOT, path)))).toEqual([]);
});
