/**
 * Chat rooms. Any worker takes a browser's WebSocket, and each room lives on one worker. docs/tutorial-service.md runs it:
 *
 *     npx tsx examples/rooms/server.ts 8001
 */
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { joinCluster } from 'evenkeel/client';
import { WebSocketServer } from 'ws';
import { Journal } from '../journal.ts';
import { Rooms } from './rooms.ts';

const port = Number(process.argv[2] ?? 8001);
const id = `rooms-${port}`;
const page = readFileSync(new URL('page.html', import.meta.url));
const webSockets = new WebSocketServer({ noServer: true, maxPayload: 4096 });
const server = createServer((_, response) =>
  response.setHeader('content-type', 'text/html; charset=utf-8').end(page),
);

const worker = await joinCluster({
  id,
  address: `http://127.0.0.1:${port}`,
  resources: { rooms: { shards: 16 } },
  onActivate: (shard) => new Rooms(new Journal(shard)),
});

server.on('upgrade', (request, socket, head) => {
  const room = request.url ?? '/';
  // Only for the page, which shows the way that its socket takes.
  const entry = (request.headers['x-entry'] ??= id);
  const accept = ({ state: rooms }: { state: Rooms }): void =>
    webSockets.handleUpgrade(request, socket, head, (member) =>
      rooms.join(room, member, { entry, owner: id }),
    );
  worker.handleUpgrade('rooms', room, request, socket, head, accept).catch(() => socket.destroy());
});

server.listen(port, '127.0.0.1', () => console.log(`${id} listens on http://127.0.0.1:${port}`));

for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => void worker.close());
await worker.stopped;
server.close();
