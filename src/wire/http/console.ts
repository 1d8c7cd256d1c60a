import { readdir, readFile } from 'node:fs/promises';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { extname } from 'node:path';
import { promisify } from 'node:util';
import { gzip } from 'node:zlib';
import { EvenkeelError } from '../../errors.ts';
import { sendJson, verbOf } from './respond.ts';

/** Where the build puts the console. Sources and built files are at different depths. */
const BUILT = new URL(
  import.meta.url.endsWith('.ts') ? '../../../dist/console/' : '../../../console/',
  import.meta.url,
);

const TYPES: Readonly<Record<string, string>> = {
  '.css': 'text/css; charset=utf-8',
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.png': 'image/png',
  '.svg': 'image/svg+xml',
  '.woff2': 'font/woff2',
};

/** What a client gets at `/` if it does not ask for HTML. */
const INDEX = {
  name: 'evenkeel',
  message: 'open this address in a browser for the console; programs use these paths',
  paths: ['/v1/openapi.json', '/rpc', '/metrics', '/livez', '/readyz', '/version'],
};

/** Tells the page to show the buttons of the demo. */
const DEMO_MARK = '<meta name="evenkeel-demo" />';

interface StaticFile {
  readonly type: string;
  readonly plain: Buffer;
  readonly gzipped: Buffer;
}

/** Whether a path belongs to the console. Its files are the same for every cluster, so they need no credentials. */
export function isConsolePath(path: string): boolean {
  return path === '/' || path.startsWith('/assets/');
}

/**
 * Serves the console's files. All are read into memory at the first request, so a path from a request is
 * never used to open a file.
 */
export class ConsoleFiles {
  readonly #directory: URL;
  readonly #isDemo: boolean;
  #files: Promise<ReadonlyMap<string, StaticFile>> | null = null;

  constructor({ directory = BUILT, isDemo = false }: { directory?: URL; isDemo?: boolean } = {}) {
    this.#directory = directory;
    this.#isDemo = isDemo;
  }

  /**
   * Serves a browser while the node is starting, so that the page can wait for the node.
   * @returns false if the request is not a browser's, or the console does not have the file
   */
  async serveEarly(request: IncomingMessage, response: ServerResponse): Promise<boolean> {
    const [path = ''] = (request.url ?? '').split('?', 1);
    const isWanted = path === '/' ? accepts(request.headers.accept, 'text/html') : isConsolePath(path);
    if (!isWanted || verbOf(request) !== 'GET') return false;
    return this.serve(request, response, path).then(
      () => true,
      () => false,
    );
  }

  /** @throws EvenkeelError `not_found` for an unknown file, or if the console is not built */
  async serve(request: IncomingMessage, response: ServerResponse, path: string): Promise<void> {
    const isPage = path === '/';
    response.setHeader('vary', isPage ? 'accept, accept-encoding' : 'accept-encoding');
    if (isPage && !accepts(request.headers.accept, 'text/html')) return sendJson(response, 200, INDEX);
    const file = (await this.#read()).get(path);
    if (file === undefined) throw new EvenkeelError('not_found', `the path ${path} does not exist`);
    const isGzipped = accepts(request.headers['accept-encoding'], 'gzip');
    const body = isGzipped ? file.gzipped : file.plain;
    response.writeHead(200, {
      'content-type': file.type,
      'content-length': body.length,
      // An asset may be cached for ever, because its name contains a hash of its content.
      'cache-control': isPage ? 'no-cache' : 'public, max-age=31536000, immutable',
      ...(isGzipped && { 'content-encoding': 'gzip' }),
    });
    response.end(body);
  }

  #read(): Promise<ReadonlyMap<string, StaticFile>> {
    return (this.#files ??= readFiles(this.#directory, this.#isDemo).catch((error: NodeJS.ErrnoException) => {
      this.#files = null;
      if (error.code !== 'ENOENT') throw error;
      throw new EvenkeelError('not_found', 'the console is not built: run npm run build');
    }));
  }
}

/** Returns the files by their paths in a request. */
async function readFiles(directory: URL, isDemo: boolean): Promise<ReadonlyMap<string, StaticFile>> {
  const page = await readFile(new URL('index.html', directory), 'utf8');
  const marked = isDemo ? page.replace('<title>', `${DEMO_MARK}<title>`) : page;
  const files = new Map([['/', await staticFile('index.html', Buffer.from(marked))]]);
  for (const name of await readdir(new URL('assets/', directory)))
    files.set(
      `/assets/${name}`,
      await staticFile(name, await readFile(new URL(`assets/${name}`, directory))),
    );
  return files;
}

async function staticFile(name: string, plain: Buffer): Promise<StaticFile> {
  const type = TYPES[extname(name)] ?? 'application/octet-stream';
  return { type, plain, gzipped: await promisify(gzip)(plain) };
}

/** Whether a header such as `Accept` names this value, with a weight above 0. */
function accepts(header: string | undefined, wanted: string): boolean {
  return (header ?? '').split(',').some((entry) => {
    const [value, ...parameters] = entry.split(';').map((part) => part.trim().toLowerCase());
    return value === wanted && !parameters.some((parameter) => /^q=0(\.0*)?$/.test(parameter));
  });
}
