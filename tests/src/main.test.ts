import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';

const ROOT = join(import.meta.dirname, '..', '..');

/** Lists everything that loads before the first line of a module runs: source files, and packages by name. */
function loadedBy(entry: string): Set<string> {
  const loaded = new Set<string>();
  const visit = (file: string): void => {
    if (loaded.has(file)) return;
    loaded.add(file);
    const source = readFileSync(join(ROOT, file), 'utf8');
    for (const [, from = ''] of source.matchAll(
      /^(?:import|export) (?!type )(?:[^;'"]*? from )?'([^']+)';$/gm,
    )) {
      if (from.startsWith('.')) visit(join(dirname(file), from));
      else loaded.add(from);
    }
  };
  visit(entry);
  return loaded;
}

const packagesOf = (entry: string): string[] =>
  [...loadedBy(entry)].filter((name) => !/^node:|\.ts$/.test(name));
const roomsOf = (entry: string): string[] =>
  [...loadedBy(entry)].filter((name) => /(?<!cli)\/index\.ts$/.test(name));

/** Lists the files of src/cli that one of them imports when they are needed. */
function deferredBy(file: string): string[] {
  const source = readFileSync(join(ROOT, file), 'utf8');
  return [...source.matchAll(/import\('(\..+?)'\)/g)].map(([, name]) => join(dirname(file), name));
}

/** Any command may read a profile or print YAML, so the two parsers load with it. Together they take about 4 ms. */
const LIGHT = ['commander', 'ws', 'js-yaml', 'jsonc-parser'];
const NOUN_FILES = [
  'src/cli/nouns.ts',
  'src/cli/commands/broker/command.ts',
  'src/cli/commands/cluster/command.ts',
].flatMap(deferredBy);

test('the binary starts without loading any noun', () => {
  expect(NOUN_FILES).toContain('src/cli/commands/broker/command.ts');
  expect(NOUN_FILES.filter((file) => loadedBy('src/program.ts').has(file))).toEqual([]);
});

// `plan`, `simulate` and `kafka` need the planner.
const PLANNING = ['src/cli/commands/placement/offline.ts', 'src/cli/commands/kafka/command.ts'];

test.each(['src/program.ts', ...new Set(NOUN_FILES)].filter((file) => !PLANNING.includes(file)))(
  '%s loads no whole room, and only light packages',
  (file) =>
    expect([...packagesOf(file), ...roomsOf(file)].filter((name) => !LIGHT.includes(name))).toEqual([]),
);

test('a node loads what a client command does not', () => {
  expect(roomsOf('src/serve.ts')).toContain('src/wire/index.ts');
  expect(packagesOf('src/serve.ts')).toContain('zod');
});
