// The library relies on these names, which Node does not document. Each test fails when Node drops one.
import { EventEmitter, once } from 'node:events';
import { createServer, get } from 'node:http';
import { expect, it, onTestFinished } from 'vitest';

/** Sends a request to a new server, and returns both ends before the answer has begun. */
async function exchange() {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => void server.close().closeAllConnections());
  const sent = get({ host: '127.0.0.1', port: server.address().port }).on('error', () => {});
  const [request, response] = await once(server, 'request');
  return { server, sent, request, response };
}

it('the field _keepAliveTimeout of a response sets its header Keep-Alive', async () => {
  const { sent, response } = await exchange();
  Object.assign(response, { _keepAliveTimeout: 77_000 }).end();
  const [answer] = await once(sent, 'response');
  expect(answer.headers['keep-alive']).toBe('timeout=77');
});

it('a request has the fields client and upgrade, and its socket names the server', async () => {
  const { server, request } = await exchange();
  expect(request.client).toBe(request.socket);
  expect(request.upgrade).toBe(false);
  expect(request.socket.server).toBe(server);
});

it('a response emits prefinish while it is ended', async () => {
  const { response } = await exchange();
  const events = [];
  response.on('prefinish', () => events.push('prefinish')).end();
  expect(events).toEqual(['prefinish']);
});

it('EventEmitter gives a stand-in for a server listeners of its own', () => {
  const heard = [];
  const server = createServer(() => heard.push('server'));
  const standIn = Object.create(server);
  Reflect.apply(EventEmitter, standIn, []);
  standIn.on('request', () => heard.push('stand-in')).emit('request');
  server.emit('request');
  expect(heard).toEqual(['stand-in', 'server']);
});
