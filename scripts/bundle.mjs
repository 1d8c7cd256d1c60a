// Joins the modules of the binary and of the planner's thread into a few files: Node takes longer to find and link
// hundreds of modules than to run them. Packages stay outside, and the library keeps the files that tsc has written.
import { chmodSync, rmSync } from 'node:fs';
import { join, relative, sep } from 'node:path';
import { build } from 'rolldown';

const SOURCES = join(import.meta.dirname, '..', 'src');
const BUILT = join(import.meta.dirname, '..', 'dist', 'src');
const CHUNKS = 'chunks';

/** A module that looks for a file beside itself still finds it from a chunk. */
const keepPlaces = {
  name: 'keep-places',
  transform: {
    filter: { code: 'import.meta.url' },
    handler(code, id) {
      const place = relative(SOURCES, id).replaceAll(sep, '/').replace(/\.ts$/, '.js');
      return code.replaceAll('import.meta.url', `new URL('../${place}', import.meta.url).href`);
    },
  },
};

rmSync(join(BUILT, CHUNKS), { recursive: true, force: true });
await build(
  ['main', 'control/planner/worker'].map((entry) => ({
    input: { [entry]: join(SOURCES, `${entry}.ts`) },
    platform: 'node',
    external: (id, importer, isResolved) => importer !== undefined && !isResolved && !id.startsWith('.'),
    treeshake: { moduleSideEffects: (id, isExternal) => !isExternal || id === 'reflect-metadata' },
    plugins: [keepPlaces],
    output: { dir: BUILT, chunkFileNames: `${CHUNKS}/[name].js`, comments: false },
  })),
);
// npm links the binary only where the file may be executed.
chmodSync(join(BUILT, 'main.js'), 0o755);
