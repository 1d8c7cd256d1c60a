import { once } from 'node:events';
import { createServer, request, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { onTestFinished } from 'vitest';

/** Starts a proxy that serves `url` under a prefix, and replaces `Host`. Its other pages link to `outer`. */
export async function startProxy(url: string, view: string): Promise<{ port: number; outer: string }> {
  const forward = (from: IncomingMessage) =>
    request(new URL(from.url!.replace('/ops/evenkeel/', '/'), url), {
      headers: { ...from.headers, host: new URL(url).host, 'x-forwarded-host': from.headers.host },
    }).end();
  const proxy = createServer((from, response) => {
    if (from.url!.startsWith('/ops/evenkeel/'))
      forward(from).on('response', (answer) =>
        answer.pipe(response.writeHead(answer.statusCode!, answer.headers)),
      );
    else response.setHeader('content-type', 'text/html').end(`<a href="${outer}">console</a>`);
  }).on('upgrade', (from, socket) => {
    if (from.url !== '/ops/evenkeel/rpc') return void socket.destroy();
    forward(from).on('upgrade', ({ headers }, inner) => {
      const lines = Object.entries(headers).map(([name, value]) => `${name}: ${String(value)}\r\n`);
      socket.write(`HTTP/1.1 101 Switching Protocols\r\n${lines.join('')}\r\n`);
      for (const end of [socket, inner]) end.on('error', () => end.destroy());
      socket.pipe(inner).pipe(socket);
    });
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => proxy.close().closeAllConnections());
  const { port } = proxy.address() as AddressInfo;
  const outer = `http://127.0.0.1:${port}/ops/evenkeel/${view}`;
  return { port, outer };
}
