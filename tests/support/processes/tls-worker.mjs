// A worker that serves over TLS, and answers with what it knows of the caller.
import { createServer } from 'node:https';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';

const { joinCluster } = await import('../../../dist/src/client/index.js');
const { endpoints, keys } = JSON.parse(process.argv[2]);
const server = createServer({ ...keys, requestCert: true, rejectUnauthorized: false });
await once(server.listen(0, '127.0.0.1'), 'listening');
const address = `https://127.0.0.1:${server.address().port}`;
const worker = await joinCluster({ id: 'owner', address, endpoints, resources: { one: { shards: 1 } } });
server.on('request', (request, response) => {
  const { socket } = request;
  const seen = {
    ip: socket.remoteAddress,
    isAuthorized: socket.authorized,
    name: socket.getPeerCertificate?.().subject?.CN,
  };
  void text(request).then(({ length }) => response.end(JSON.stringify({ ...seen, bytes: length })));
});
worker.serve(server, { resource: 'one', key: () => 'a' });
process.send(address);
