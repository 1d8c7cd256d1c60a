// Builds the binary. Node takes longer to find, link and compile hundreds of modules than to run them, so this joins
// the program and its packages into a few files. The library keeps the files that tsc has written, apart from one.
import { chmodSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { builtinModules } from 'node:module';
import { join, relative, sep } from 'node:path';
import { build } from 'rolldown';
import { esmExternalRequirePlugin } from 'rolldown/plugins';

const SOURCES = join(import.meta.dirname, '..', 'src');
const BUILT = join(import.meta.dirname, '..', 'dist', 'src');
const BUNDLE = join(BUILT, 'bundle');
/** Files that Node loads by their paths. They import no package. */
const ALONE = ['main', 'control/planner/worker', 'cli/dev/exit-with-parent'];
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

/** The licences of the packages that these chunks contain. */
function licences(chunks) {
  const ids = chunks.flatMap(({ moduleIds = [] }) => moduleIds.map((id) => id.replaceAll(sep, '/')));
  const folders = new Set(ids.flatMap((id) => /^.*\/node_modules\/(?:@[^/]+\/)?[^/]+/.exec(id) ?? []));
  return [...folders]
    .sort((a, b) => (a < b ? -1 : 1))
    .map((folder) => {
      const { name, version, license } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));
      const files = readdirSync(folder).filter((file) => /^(licen[cs]e|notice)/i.test(file));
      const texts = files.map((file) => readFileSync(join(folder, file), 'utf8').trim());
      return [`${name} ${version} (${license})`, ...texts].join('\n\n');
    });
}

rmSync(BUNDLE, { recursive: true, force: true });
const [{ output }] = await build([
  {
    input: join(SOURCES, 'program.ts'),
    platform: 'node',
    external: NATIVE,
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
  // `ws` as an ES module, so that a program can bundle the client as one. Its optional native code is left out.
  {
    input: join(SOURCES, 'platform', 'net', 'ws.ts'),
    platform: 'neutral',
    transform: {
      define: { 'process.env.WS_NO_BUFFER_UTIL': 'true', 'process.env.WS_NO_UTF_8_VALIDATE': 'true' },
    },
    plugins: [esmExternalRequirePlugin({ external: builtinModules })],
    output: {
      file: join(BUILT, 'platform', 'net', 'ws.js'),
      comments: false,
      postBanner: '// The package ws. Its licence is in ../../bundle/LICENSES.txt.',
    },
  },
  ...ALONE.map((entry) => ({
    input: join(SOURCES, `${entry}.ts`),
    platform: 'node',
    external: ['./program.ts'],
    output: { file: join(BUILT, `${entry}.js`), comments: false },
  })),
]);
writeFileSync(join(BUNDLE, 'LICENSES.txt'), `${licences(output).join(`\n\n${'-'.repeat(80)}\n\n`)}\n`);
// npm links the binary only where the file may be executed.
chmodSync(join(BUILT, 'main.js'), 0o755);
