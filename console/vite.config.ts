import { readFileSync } from 'node:fs';
import { defineConfig, type Plugin } from 'vite';
import bundled from './bundled.json' with { type: 'json' };

/** Vite's own list of licences leaves out fonts, and what only a worker imports. */
const licences: Plugin = {
  name: 'licences',
  generateBundle() {
    const texts = bundled.map((name) => {
      const text = readFileSync(new URL(`../node_modules/${name}/LICENSE`, import.meta.url), 'utf8');
      return `${name}\n\n${text.trim()}\n`;
    });
    this.emitFile({ type: 'asset', fileName: 'LICENSES.txt', source: texts.join(`\n${'-'.repeat(80)}\n\n`) });
  },
};

export default defineConfig({
  // Relative addresses also work behind a proxy that adds a prefix.
  base: './',
  logLevel: 'warn',
  plugins: [licences],
  worker: { format: 'es', rolldownOptions: { checks: { bundlerTimings: false } } },
  // The what-if worker reads only JSON that the console has written, so it needs no package to parse files.
  resolve: {
    alias: [{ find: /^.*\/encoding\/document\.ts$/, replacement: '/src/what-if/no-parsers.ts' }],
  },
  build: {
    outDir: '../dist/console',
    emptyOutDir: true,
    // The content security policy allows no `data:` address.
    assetsInlineLimit: 0,
    modulePreload: { polyfill: false },
    rolldownOptions: { checks: { bundlerTimings: false } },
    reportCompressedSize: false,
  },
});
