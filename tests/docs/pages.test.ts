import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { findCommand } from '../../src/cli/framework/command-line.ts';
import { buildProgram, type CliEnvironment } from '../../src/cli/index.ts';
import { defineServe } from '../../src/serve.ts';
import { blocksOf, commandsOf, isAsShown, proseOf } from './blocks.ts';
import { PAGES, readPage, ROOT } from '../../scripts/reference/pages.ts';

const PAGE_LINK = /docs\/[a-z/-]+\.md(?:#[\w-]+)?/g;

const program = buildProgram({} as CliEnvironment, [
  { name: 'serve', summary: '', load: async () => defineServe },
]);
const { scripts } = JSON.parse(readPage('package.json')) as { scripts: Record<string, string> };

/** Returns the nouns, verbs, options and npm scripts in a command line that do not exist. */
async function unknownWords(line: string): Promise<string[]> {
  const script = /^npm run (?:--silent )?([\w:-]+)/.exec(line)?.[1];
  if (script !== undefined) return script in scripts ? [] : [script];
  const words = /(?:^|[(|] ?)evenkeel ([^|#>&()]*)/.exec(line)?.[1]?.split(/[\s[\]=]+/) ?? [];
  const { command, rest } = await findCommand(program, words);
  if (command.commands.length > 0)
    return rest.slice(0, 1).filter((word) => /^[a-z]/.test(word) && word !== 'help');
  const flags = ['--help', ...command.options.flatMap(({ long, short }) => [long, short])];
  return rest.filter((word) => /^--?[a-z]/.test(word) && !flags.includes(word));
}

function anchorsOf(page: string): string[] {
  const headings = proseOf(readPage(page)).match(/(?<=^#+ ).*/gm) ?? [];
  return headings.map((text) =>
    text
      .toLowerCase()
      .replaceAll(/[^\w -]/g, '')
      .replaceAll(' ', '-'),
  );
}

describe.each(PAGES)('%s', (page) => {
  const blocks = blocksOf(readPage(page));
  const prose = proseOf(readPage(page));

  it('names only commands and options that exist, also where it does not run them', async () => {
    const inline = Array.from(prose.matchAll(/`([^`]+)`/g), ([, code = '']) => code.replaceAll(/\s+/g, ' '));
    for (const line of [...inline, ...blocks.flatMap(commandsOf).map((command) => command.line)]) {
      expect.soft(await unknownWords(line), line).toEqual([]);
    }
  });

  it('has commands only in blocks that are checked, and valid JSON', () => {
    for (const { language, text } of blocks) {
      if (language === 'json') expect(() => JSON.parse(text), text).not.toThrow();
      if (language !== 'sh' && language !== 'console') expect(text).not.toMatch(/^(\$|evenkeel|curl|npm) /m);
    }
  });

  it('links only to files and headings that exist', () => {
    for (const [link, path = '', anchor] of prose.matchAll(/\]\(([^):#\s]*)(?:#([^)]+))?\)/g)) {
      const target = path === '' ? page : join(dirname(page), path);
      expect(existsSync(join(ROOT, target)), link).toBe(true);
      if (anchor !== undefined) expect.soft(anchorsOf(target), link).toContain(anchor);
    }
  });
});

it('the tests that are named for the guarantees exist', () => {
  const paths = readPage('docs/internals/guarantee-tests.md').match(/(?<=`)(?:tests|sim)\/[^`]+/g) ?? [];
  expect(paths).not.toEqual([]);
  expect(paths.filter((path) => !existsSync(join(ROOT, path)))).toEqual([]);
});

it('the table of contents lists every page of the manual', () => {
  const listed = Array.from(
    readPage('docs/README.md').matchAll(/^(?:\d\.|-) \[.+\]\((.+)\)$/gm),
    ([, path]) => join('docs', path!),
  );
  const unlisted = PAGES.filter((page) => page.startsWith('docs/') && !listed.includes(page));
  expect(unlisted).toEqual(['docs/README.md']);
});

it('the messages, alerts, examples and comments name only pages and headings that exist', () => {
  const folders = ['src', 'placement', 'raft', 'console/src', 'deploy', 'examples', 'scripts/client-package'];
  const links = folders
    .flatMap((folder) => readdirSync(join(ROOT, folder), { recursive: true, withFileTypes: true }))
    .filter((entry) => entry.isFile())
    .flatMap(({ parentPath, name }) => readFileSync(join(parentPath, name), 'utf8').match(PAGE_LINK) ?? []);
  const dead = [...new Set(links)].filter((link) => {
    const [page = '', anchor] = link.split('#');
    return !existsSync(join(ROOT, page)) || (anchor !== undefined && !anchorsOf(page).includes(anchor));
  });
  expect({ hasLinks: links.length > 0, dead }).toEqual({ hasLinks: true, dead: [] });
});

// Operators keep the alert rules and the programs of earlier releases, which link to these pages and headings.
it.each(readPage('tests/docs/released-links.txt').trim().split('\n'))(
  'keeps the released link %s',
  (link) => {
    const [page = '', anchor] = link.split('#');
    expect(existsSync(join(ROOT, page))).toBe(true);
    if (anchor !== undefined) expect(anchorsOf(page)).toContain(anchor);
  },
);

describe('the checks of pages', () => {
  it.each([
    ['evenkeel broker drain b2 --wait --slowly', '--slowly'],
    ['evenkeel broker empty b2', 'empty'],
    ['npm run nothing', 'nothing'],
  ])('refuse %s', async (line, word) => {
    expect(await unknownWords(line)).toEqual([word]);
  });

  it.each([
    ['a 1\nb …', true],
    ['…\nb 2', true],
    ['a 1', false],
    ['a …', false],
    ['a .\n…', false],
  ])('compare an output with %j: %s', (shown, isSame) => {
    expect(isAsShown('a   1\nb   2\n', shown)).toBe(isSame);
  });
});
