import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { layers } from '../scripts/import-rules.ts';
import { FAULTS } from '../sim/index.ts';

const ROOT = join(import.meta.dirname, '..');
const root = (name: string): string => readFileSync(join(ROOT, name), 'utf8');
const doc = (name: string): string => root(join('docs', name));

describe('docs/internals/testing.md', () => {
  it('names every kind of fault', () => {
    const page = doc('internals/testing.md');
    expect(FAULTS.filter((kind) => !page.includes(`\`${kind}\``))).toEqual([]);
  });
});

describe('ARCHITECTURE.md', () => {
  const text = root('ARCHITECTURE.md');

  it('draws the layers of the import table', () => {
    const drawn = layers().map((layer) => layer.join('  '));
    expect(text).toContain(`\n\`\`\`\n${drawn.join('\n')}\n\`\`\`\n`);
  });

  it('names only files and folders that exist', () => {
    // A short name such as `codec.ts` stands in the folder named last.
    let folder = '';
    const missing: string[] = [];
    for (const [, name = ''] of text.matchAll(/`([\w./-]+(?:\/|\.ts|\.md))`/g)) {
      const isWhole =
        /^(src|raft|placement|sim|console|bench|deploy|surface|scripts|tests|docs|examples)\//.test(name);
      const path = isWhole ? name : join(folder, name);
      if (isWhole && !name.endsWith('.md')) folder = name.endsWith('/') ? name : dirname(name);
      if (!existsSync(join(ROOT, path))) missing.push(path);
    }
    expect(missing).toEqual([]);
  });
});

describe('comments in the sources', () => {
  it('cite only pages of this repository', () => {
    const missing: string[] = [];
    for (const top of ['raft', 'placement', 'src', 'tests', 'bench', 'scripts', 'examples']) {
      for (const name of readdirSync(join(ROOT, top), { recursive: true, encoding: 'utf8' })) {
        // LevelDB's formats are described in LevelDB's own pages.
        if (!/\.(ts|mjs)$/.test(name) || name === 'platform/disk/leveldb-tables.ts') continue;
        if (name.includes('node_modules')) continue;
        const file = join(top, name);
        for (const [, page = ''] of root(file).matchAll(/^ *(?:\/\/|\/?\*).*?([\w/-]+\.md)\b/gm)) {
          const places = [page, join(dirname(file), page)];
          if (!places.some((place) => existsSync(join(ROOT, place)))) missing.push(`${file}: ${page}`);
        }
      }
    }
    expect(missing).toEqual([]);
  });
});
