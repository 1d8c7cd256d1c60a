/**
 * Yjs documents with Hocuspocus. A provider connects to `ws://ANY-WORKER/NAME`, for the document of that name. While `npm start` runs:
 *
 *     node examples/frameworks/yjs.ts 8001
 */
import { createServer } from 'node:http';
import { Hocuspocus } from '@hocuspocus/server';
import { joinCluster } from 'evenkeel/client';
import { WebSocketServer } from 'ws';
import { applyUpdate, encodeSnapshot, snapshot } from 'yjs';
import { checkJournals, Journal } from '../journal.ts';

const port = Number(process.argv[2] ?? 8001);
const server = createServer((_, response) => response.writeHead(426).end());

/** Serves the documents of one shard. It loads and unloads them by name, and stores each update as it applies it. */
function createDocuments(): Hocuspocus {
  return new Hocuspocus({
    async onConnect({ context, documentName }) {
      if (context.key !== `/${documentName}`)
        throw new Error('a socket serves only the document that its path names');
    },
    async onLoadDocument({ document, documentName }) {
      const updates = new Journal<string>('documents', documentName);
      for (const update of updates.items) applyUpdate(document, Buffer.from(update, 'base64'));
      document.on('update', (update) => {
        try {
          updates.append(Buffer.from(update).toString('base64'));
        } catch (error) {
          // Yjs would only log this, and the document would be ahead of the store. Its editors send the edit to the next owner.
          console.error(error);
          process.exit(1);
        }
      });
    },
    // A stateless message asks what is stored. The provider's `hasUnsyncedChanges` cannot tell: see docs/reference/http.md#yjs.
    async onStateless({ document, connection }) {
      connection.sendStateless(Buffer.from(encodeSnapshot(snapshot(document))).toString('base64'));
    },
  });
}

const worker = await joinCluster({
  id: `yjs-${port}`,
  address: `http://127.0.0.1:${port}`,
  resources: { documents: { shards: 256 } },
  onActivate: createDocuments,
  check: checkJournals,
});

new WebSocketServer({ server }).on('connection', (client, request) => {
  const { key, state: documents } = worker.shardFor(request);
  const connection = documents.handleConnection(client, new Request('http://localhost'), { key });
  // Hocuspocus closes a connection from which it hears nothing, such as that of a mere viewer.
  const pings = setInterval(() => client.ping(), 30_000);
  client.on('pong', () => connection.touch());
  client.on('message', (data: Buffer) => connection.handleMessage(data));
  client.on('error', console.error);
  client.on('close', (code, reason) => {
    clearInterval(pings);
    connection.handleClose({ code, reason: String(reason) });
  });
});

worker.serve(server, { resource: 'documents', key: ({ url }) => decodeURIComponent(url.split('?')[0]!) });
worker.exitOnSignal();
server.listen(port, '127.0.0.1');
