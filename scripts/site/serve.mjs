// Serves the built site on loopback. VitePress's own preview takes no host, and so listens on every interface.
import { join } from 'node:path';
import { preview } from 'vite';
import { ROOT } from './pages.mjs';

const server = await preview({
  configFile: false,
  appType: 'mpa',
  base: process.env.SITE_BASE ?? '/',
  build: { outDir: join(ROOT, 'dist-site') },
  preview: { host: '127.0.0.1' },
});
server.printUrls();
