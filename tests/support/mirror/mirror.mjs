// A program that shows what it gets, and answers as the last segment of the path says. mirror.py does the same in Python.
import { createHash } from 'node:crypto';
import { createServer } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';

const HEALTH = JSON.stringify({ contract: 2, pid: process.pid, started: Date.now() });
const UNUSUAL = [
  'Set-Cookie',
  'a=1',
  'Set-Cookie',
  'b=2',
  'Link',
  '</a>',
  'Link',
  '</b>',
  'X-Name',
  'Müller',
];

const ROUTES = {
  health: (response) => response.end(HEALTH),
  refuse: (response) => response.writeHead(401, { 'content-length': 2 }).end('no'),
  empty: (response) => response.writeHead(204).end(),
  unusual: (response) => response.writeHead(200, UNUSUAL).end(Buffer.from('ok')),
  'large-head': (response) => response.writeHead(200, { 'x-large': 'a'.repeat(40_000) }).end('ok'),
  large: (response) => response.end(Buffer.alloc(8_000_000, 'evenkeel')),
  closing: (response) => response.writeHead(200, { connection: 'close' }).end('ok'),
  dropped: (response) => response.destroy(),
  broken: (response) =>
    response.writeHead(200).write('half', () => setTimeout(() => response.destroy(), 100)),
  hints(response) {
    response.writeEarlyHints({ link: '</site.css>; rel=preload' });
    response.end('ok');
  },
  async late(response) {
    response.writeHead(200, UNUSUAL).write('', 'latin1');
    await sleep(300);
    response.end('ok');
  },
  async slow(response) {
    await sleep(300);
    response.end('ok');
  },
  async events(response) {
    for (response.writeHead(200); !response.destroyed; await sleep(200)) response.write('tick\n');
  },
};

async function mirror(response, request) {
  const { method, url, rawHeaders } = request;
  const body = await buffer(request).catch(() => '');
  const headers = rawHeaders.flatMap((name, at) => (at % 2 === 0 ? [[name, rawHeaders[at + 1]]] : []));
  const digest = createHash('sha256').update(body).digest('hex');
  response
    .setHeader('content-type', 'application/json')
    .end(JSON.stringify({ method, url, headers, digest }));
}

createServer({ maxHeaderSize: 100_000 }, (request, response) => {
  void (ROUTES[request.url.split('/').at(-1)] ?? mirror)(response, request);
}).listen(Number(process.env.PORT), '127.0.0.1');
