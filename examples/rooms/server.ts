/**
 * Chat rooms. Any worker takes a browser's WebSocket, and each room lives on one worker. docs/tutorial-service.md runs it:
 *
 *     node examples/rooms/server.ts 8001
 */
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { joinCluster, stateByKey } from 'evenkeel/client';
import { WebSocketServer } from 'ws';
import { checkJournals, Journal } from '../journal.ts';
import { Room } from './rooms.ts';

const port = Number(process.argv[2] ?? 8001);
const id = `rooms-${port}`;
const page = readFileSync(new URL('page.html', import.meta.url));
const server = createServer((_, response) =>
  response.setHeader('content-type', 'text/html; charset=utf-8').end(page),
);

const worker = await joinCluster({
  id,
  address: `http://127.0.0.1:${port}`,
  resources: { rooms: { shards: 256 } },
  ...stateByKey({ load: (name) => new Room(new Journal('rooms', name)) }),
  check: checkJournals,
});

worker.serve(server, {
  resource: 'rooms',
  key({ url, headers }) {
    // Only for the page, which shows the way that its socket takes.
    headers['x-entry'] ??= id;
    return headers.upgrade === undefined ? null : decodeURIComponent(url.split('?')[0]!);
  },
});
worker.exitOnSignal();

new WebSocketServer({ server, maxPayload: 4096 }).on('connection', (member, request) => {
  const { key, state } = worker.shardFor(request);
  const greeting = { entry: request.headers['x-entry'], owner: id };
  member.on('error', () => member.terminate());
  state.use(key, (room) => room.host(member, greeting)).catch(() => member.close(1011));
});

server.listen(port, '127.0.0.1', () => console.log(`${id} listens on http://127.0.0.1:${port}`));
