/**
 * Yjs documents with Hocuspocus. A provider connects to `ws://ANY-WORKER/NAME`, for the document of that name. While `npm start` runs:
 *
 *     npx tsx examples/frameworks/yjs.ts 8001
 */
import { createServer } from 'node:http';
import { Hocuspocus } from '@hocuspocus/server';
import { joinCluster } from 'evenkeel/client';
import { WebSocketServer } from 'ws';
import { applyUpdate } from 'yjs';
import { Journal } from '../journal.ts';

const port = Number(process.argv[2] ?? 8001);
const webSockets = new WebSocketServer({ noServer: true });
const server = createServer((_, response) => response.writeHead(426).end());

/** Serves the documents of one shard. It stores each update before it acknowledges it. */
function documentsOf(updates: Journal<string>): Hocuspocus {
  return new Hocuspocus({
    async onConnect({ request, documentName }) {
      if (request.url !== `/${documentName}`)
        throw new Error('a socket serves only the document that its path names');
    },
    async onLoadDocument({ document, documentName }) {
      for (const update of updates.read(documentName)) applyUpdate(document, Buffer.from(update, 'base64'));
      document.on('update', (update) => updates.append(documentName, Buffer.from(update).toString('base64')));
    },
  });
}

const worker = await joinCluster({
  id: `yjs-${port}`,
  address: `http://127.0.0.1:${port}`,
  resources: { documents: { shards: 16 } },
  onActivate: (shard) => documentsOf(new Journal(shard)),
});

server.on('upgrade', (request, socket, head) => {
  const accept = ({ state }: { state: Hocuspocus }): void =>
    webSockets.handleUpgrade(request, socket, head, (client) => state.handleConnection(client, request));
  worker.handleUpgrade('documents', request.url!, request, socket, head, accept).catch(() => socket.end());
});

server.listen(port, '127.0.0.1');

for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => void worker.close());
await worker.stopped.then(() => server.close());
