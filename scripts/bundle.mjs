// Builds the binary. Node takes longer to find, link and compile hundreds of modules than to run them, so this joins
// the program and its packages into a few files. The library keeps the files that tsc has written, apart from two.
import { chmodSync, rmSync, writeFileSync } from 'node:fs';
import { builtinModules } from 'node:module';
import { join, relative, sep } from 'node:path';
import { build } from 'rolldown';
import { esmExternalRequirePlugin } from 'rolldown/plugins';
import { licencesText, WITH_JSONC_MODULES, WITHOUT_NATIVE_WS } from './bundling.mjs';

const SOURCES = join(import.meta.dirname, '..', 'src');
const BUILT = join(import.meta.dirname, '..', 'dist', 'src');
const BUNDLE = join(BUILT, 'bundle');
/** Files that Node loads by their paths. They import no package. */
const ALONE = ['main', 'control/planner/worker', 'cli/dev/exit-with-parent', 'sidecar/end-family'];
/** Optional native code, which its package tries to load. */
const NATIVE = ['msgpackr-extract', 'bufferutil', 'utf-8-validate'];

/** A module that looks for a file beside itself still finds it from the bundle. */
const keepPlaces = {
  name: 'keep-places',
  transform: {
    filter: { id: /\.ts$/, code: 'import.meta.url' },
    handler(code, id) {
      const place = relative(SOURCES, id).replaceAll(sep, '/').replace(/\.ts$/, '.js');
      return code.replaceAll('import.meta.url', `new URL('../${place}', import.meta.url).href`);
    },
  },
  load: {
    filter: { id: /classic-level[\\/]binding\.js$/ },
    // The native code stays in its package, which package.json pins to the version of the bundled JavaScript.
    handler: () =>
      "module.exports = require('node:module').createRequire(__filename)('classic-level/binding.js');",
  },
};

rmSync(BUNDLE, { recursive: true, force: true });
const [{ output }] = await build([
  {
    input: join(SOURCES, 'program.ts'),
    platform: 'node',
    external: NATIVE,
    resolve: WITH_JSONC_MODULES,
    treeshake: { moduleSideEffects: (id, isExternal) => !isExternal },
    plugins: [keepPlaces],
    output: {
      dir: BUNDLE,
      format: 'cjs',
      entryFileNames: '[name].cjs',
      chunkFileNames: '[name].cjs',
      dynamicImportInCjs: false,
      strict: true,
      comments: false,
    },
  },
  // `ws` as an ES module, so that a program can bundle the client as one.
  {
    input: join(SOURCES, 'platform', 'net', 'ws.ts'),
    platform: 'neutral',
    transform: WITHOUT_NATIVE_WS,
    plugins: [esmExternalRequirePlugin({ external: builtinModules })],
    output: {
      file: join(BUILT, 'platform', 'net', 'ws.js'),
      comments: false,
      postBanner: '// The package ws. Its licence is in ../../bundle/LICENSES.txt.',
    },
  },
  {
    input: join(SOURCES, 'platform', 'encoding', 'jsonc.ts'),
    platform: 'neutral',
    resolve: WITH_JSONC_MODULES,
    output: {
      file: join(BUILT, 'platform', 'encoding', 'jsonc.js'),
      comments: false,
      postBanner: '// The package jsonc-parser. Its licence is in ../../bundle/LICENSES.txt.',
    },
  },
  ...ALONE.map((entry) => ({
    input: join(SOURCES, `${entry}.ts`),
    platform: 'node',
    external: ['./program.ts'],
    output: { file: join(BUILT, `${entry}.js`), comments: false },
  })),
]);
writeFileSync(join(BUNDLE, 'LICENSES.txt'), licencesText(output));
// npm links the binary only where the file may be executed.
chmodSync(join(BUILT, 'main.js'), 0o755);
