// Compiles the simulator into dist-sim/. Seeds run faster in one module than in hundreds that call each other.
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { build } from 'rolldown';

const ROOT = join(import.meta.dirname, '..');
const BUILT = join(ROOT, 'dist-sim');

rmSync(BUILT, { recursive: true, force: true });
await build({
  input: ['main', 'worker'].map((entry) => join(ROOT, 'sim', `${entry}.ts`)),
  platform: 'node',
  external: (id, importer, isResolved) => importer !== undefined && !isResolved && !id.startsWith('.'),
  output: { dir: BUILT, sourcemap: true, comments: false },
});
