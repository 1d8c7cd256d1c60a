import { createServer } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { joinCluster, stateByKey } from 'evenkeel/client';
import { Server } from 'socket.io';
import { load, port, settings, save } from './store.mjs';

const worker = await joinCluster({ ...settings, ...stateByKey({ load, save }) });
const server = createServer((_, response) => response.writeHead(worker.ready ? 200 : 503).end());
worker.serve(server, { resource: 'lists', key: ({ url }) => /[?&]list=([\w-]+)/.exec(url)?.[1] });
worker.exitOnSignal();

new Server(server).on('connection', (socket) => {
  const key = socket.handshake.query.list;
  const withList = (work) => worker.run('lists', key, ({ state }) => state.use(key, work));
  // Without an acknowledgement, the client sends a message again.
  const answer = (work, acknowledge) => withList(work).then(acknowledge, () => socket.conn.close());
  socket.on('read', (acknowledge) => answer(({ items }) => items, acknowledge));
  socket.on('add', ({ item }, acknowledge) =>
    answer((list) => list.items.includes(item) || list.add(item), acknowledge),
  );
  socket.on('report', (waitMs, acknowledge) => answer(() => sleep(waitMs), acknowledge));
});
server.listen(port, '127.0.0.1');
