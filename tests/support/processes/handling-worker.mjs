// A worker that routes with `handle` over TLS, and answers with what it knew of the caller before that call.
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
  const work = async () => response.end(JSON.stringify({ ...seen, bytes: (await text(request)).length }));
  void worker.handle('one', 'a', request, response, work);
});
process.send(address);
