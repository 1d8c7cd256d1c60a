import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { ConsoleFiles } from '../../../../src/wire/http/console.ts';

const PAGE = '<!doctype html><title>evenkeel</title>';
const SCRIPT = 'export const answer = 42;\n'.repeat(100);
const HTML = { accept: 'text/html,application/xhtml+xml,*/*;q=0.8' };

let directory: string;
let server: Server;

function build(): void {
  mkdirSync(join(directory, 'assets'));
  writeFileSync(join(directory, 'index.html'), PAGE);
  writeFileSync(join(directory, 'assets/index-abc.js'), SCRIPT);
}

function get(path: string, headers = {}, method = 'GET'): Promise<Response> {
  return fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}${path}`, { headers, method });
}

beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), 'evenkeel-console-'));
  const files = new ConsoleFiles({ directory: pathToFileURL(`${directory}/`) });
  server = createServer((request, response) => {
    files.serve(request, response, request.url!).catch(({ message }) => response.writeHead(404).end(message));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
});

afterEach(() => {
  server.close().closeAllConnections();
  rmSync(directory, { recursive: true });
});

it('a browser gets the page, and must ask for it again each time', async () => {
  build();
  const response = await get('/', HTML);
  expect(await response.text()).toBe(PAGE);
  expect(Object.fromEntries(response.headers)).toMatchObject({
    'content-type': 'text/html; charset=utf-8',
    'cache-control': 'no-cache',
    vary: 'accept, accept-encoding',
  });
});

it.each(['*/*', 'application/json', 'text/html;q=0, */*'])(
  'Accept: %s gets the paths of the API',
  async (accept) => {
    expect(await (await get('/', { accept })).json()).toMatchObject({
      message: expect.stringContaining('browser'),
      paths: expect.arrayContaining(['/v1/openapi.json']),
    });
  },
);

it.each([
  ['br, GZIP;q=0.5', 'gzip'],
  ['gzip; q=0.0', null],
  ['identity', null],
])('an asset for Accept-Encoding: %s has the encoding %s, and may be cached', async (accepted, encoding) => {
  build();
  const response = await get('/assets/index-abc.js', { 'accept-encoding': accepted });
  expect(await response.text()).toBe(SCRIPT);
  expect(response.headers.get('content-encoding')).toBe(encoding);
  expect(response.headers.get('content-type')).toBe('text/javascript; charset=utf-8');
  expect(response.headers.get('cache-control')).toContain('immutable');
});

it('HEAD gets the length and no body', async () => {
  build();
  const response = await get('/assets/index-abc.js', { 'accept-encoding': 'identity' }, 'HEAD');
  expect(response.headers.get('content-length')).toBe(String(SCRIPT.length));
  expect(await response.text()).toBe('');
});

it.each(['/assets/', '/assets/old.js', '/assets/..%2Findex.html'])('%s is not found', async (path) => {
  build();
  const response = await get(path);
  expect(await response.text()).toBe(`the path ${path} does not exist`);
  expect(response.headers.has('cache-control')).toBe(false);
});

it('a console that is not built says so, and works once it is', async () => {
  expect(await (await get('/', HTML)).text()).toContain('npm run build');
  build();
  expect(await (await get('/', HTML)).text()).toBe(PAGE);
});
