import { defineConfig } from 'vite';

export default defineConfig({
  // Relative addresses also work behind a proxy that adds a prefix.
  base: './',
  logLevel: 'warn',
  worker: { format: 'es', rolldownOptions: { checks: { bundlerTimings: false } } },
  // Only the reader of YAML needs it, and the what-if worker reads JSON.
  resolve: { alias: { 'node:module': '/src/what-if/no-modules.ts' } },
  build: {
    outDir: '../dist/console',
    emptyOutDir: true,
    // The content security policy allows no `data:` address.
    assetsInlineLimit: 0,
    modulePreload: { polyfill: false },
    rolldownOptions: { checks: { bundlerTimings: false } },
    reportCompressedSize: false,
    license: { fileName: 'LICENSES.md' },
  },
});
