import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';

const CONSOLE = join(import.meta.dirname, '../../console');
const read = (path: string): string => readFileSync(join(CONSOLE, path), 'utf8');

it('bundled.json, from which licences and the bill of materials come, has every package of the console', () => {
  const sources = readdirSync(join(CONSOLE, 'src'), { recursive: true, encoding: 'utf8' })
    .filter((name) => /\.(tsx?|css)$/.test(name))
    .map((name) => read(`src/${name}`));
  const imports = sources
    .join('\n')
    .matchAll(/(?:\bfrom |\bimport[ (]|\burl\()'((?:@[\w-]+\/)?\w[\w-]*)['/]/g);
  const packages = new Set(Array.from(imports, ([, name]) => name!));
  expect([...packages].sort()).toEqual(JSON.parse(read('bundled.json')));
});

it("the console's packages depend on no others, which the audit and the bill of materials would miss", () => {
  const { packages } = JSON.parse(read('../package-lock.json'));
  for (const name of JSON.parse(read('bundled.json')))
    expect(packages[`node_modules/${name}`].dependencies, name).toBeUndefined();
});
