// Makes the package `@evenkeel/client` in dist/client. It needs the declarations that tsc has written.
// It bundles every package that it uses. As dependencies, `ws` and `jsonc-parser` could not be bundled by a
// program, and `msgpackr` would install native code.
import { copyFileSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { builtinModules } from 'node:module';
import { join } from 'node:path';
import { build } from 'rolldown';
import { esmExternalRequirePlugin } from 'rolldown/plugins';
import { licencesText, WITH_JSONC_MODULES, WITHOUT_NATIVE_WS } from '../bundling.mjs';
import { writeTypes } from './types.mjs';

const ROOT = join(import.meta.dirname, '..', '..');
const PACKAGE = join(ROOT, 'dist', 'client');
/** The entries of the package. Each has its own bundles, which find each other through `process-wide.ts`. */
const ENTRIES = [
  { path: '.', name: 'index', source: 'src/client/index' },
  { path: './postgres', name: 'postgres', source: 'src/client/postgres/index' },
];
const typesOf = ({ source }) => `./types/${source}.d.ts`;

function exportOf(entry) {
  const module = { types: `./${entry.name}.d.mts`, default: `./${entry.name}.mjs` };
  // Bundlers take `module` even for `require`, because they cannot turn the other file into an ES module.
  return { module, import: module, require: { types: typesOf(entry), default: `./${entry.name}.cjs` } };
}

function manifest() {
  const { version, license, author, keywords, engines, repository, bugs, homepage } = JSON.parse(
    readFileSync(join(ROOT, 'package.json'), 'utf8'),
  );
  return {
    name: '@evenkeel/client',
    description: 'Joins a service to an evenkeel cluster, which gives each key one owner at a time.',
    ...{ version, license, author, keywords, engines, repository, bugs, homepage },
    // Declarations of CommonJS can be imported from both kinds of module, so one set serves both.
    type: 'commonjs',
    main: './index.cjs',
    types: typesOf(ENTRIES[0]),
    typesVersions: { '*': { postgres: [typesOf(ENTRIES[1])] } },
    exports: {
      ...Object.fromEntries(ENTRIES.map((entry) => [entry.path, exportOf(entry)])),
      './package.json': './package.json',
    },
    // `evenkeel` must not be named even as an optional peer, because npm would then keep it under `--omit=dev`.
    publishConfig: { access: 'public' },
  };
}

function readme() {
  const [counter] = /(?<=<!-- file: counter\.mjs -->\s+)```js[^]*?\n```/.exec(
    readFileSync(join(ROOT, 'docs/tutorial-service.md'), 'utf8'),
  );
  return readFileSync(join(import.meta.dirname, 'README.template'), 'utf8').replace(
    '{counter}',
    () => counter,
  );
}

const outputTo = (file, format) => ({
  file: join(PACKAGE, file),
  format,
  codeSplitting: false,
  comments: false,
});

function bundlesOf({ name, source }) {
  const common = {
    input: join(ROOT, `${source}.ts`),
    transform: WITHOUT_NATIVE_WS,
    resolve: WITH_JSONC_MODULES,
  };
  return [
    {
      ...common,
      platform: 'neutral',
      external: [/^node:/],
      plugins: [esmExternalRequirePlugin({ external: builtinModules })],
      output: outputTo(`${name}.mjs`, 'esm'),
    },
    { ...common, platform: 'node', output: { ...outputTo(`${name}.cjs`, 'cjs'), strict: true } },
  ];
}

rmSync(PACKAGE, { recursive: true, force: true });
const [{ output }] = await build(ENTRIES.flatMap(bundlesOf));
writeTypes(
  ROOT,
  join(PACKAGE, 'types'),
  ENTRIES.map(({ source }) => join(`${source}.d.ts`)),
);
for (const { name, source } of ENTRIES)
  writeFileSync(join(PACKAGE, `${name}.d.mts`), `export * from './types/${source}.js';\n`);
writeFileSync(join(PACKAGE, 'package.json'), `${JSON.stringify(manifest(), null, 2)}\n`);
writeFileSync(join(PACKAGE, 'README.md'), readme());
writeFileSync(join(PACKAGE, 'BUNDLED.txt'), licencesText(output));
copyFileSync(join(ROOT, 'LICENSE'), join(PACKAGE, 'LICENSE'));
