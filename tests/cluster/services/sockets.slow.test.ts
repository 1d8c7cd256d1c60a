import { on, once } from 'node:events';
import { expect, it } from 'vitest';
import { WebSocket } from 'ws';
import { until } from '../../support/processes/cluster.ts';
import { startHttpService } from '../../support/worlds/http-service.ts';

async function connect({ address }: { address: string }, path = '/') {
  const socket = new WebSocket(address + path);
  const messages = on(socket, 'message');
  const next = async () => String((await messages.next()).value[0]);
  const closed = new Promise((resolve) => socket.on('close', resolve));
  expect(await next()).toBe('hello');
  return { socket, closed, echo: (text: string) => (socket.send(text), next()) };
}

it('a socket reaches the owner through any worker, holds no hand-over up, and is closed with 1012', async () => {
  const { cluster, w1, w2 } = await startHttpService({ handOverMs: 60_000 });
  const clients = [await connect(w1), await connect(w2)];
  const long = 'x'.repeat(300_000);
  for (const { echo } of clients) expect((await echo(long)) === `w1:${long}`).toBe(true);
  await cluster.move('one', 0, 'w3');
  expect(await Promise.all(clients.map(({ closed }) => closed))).toEqual([1012, 1012]);
  expect(await (await connect(w2)).echo('a')).toBe('w3:a');
});

it('nothing is read from a socket once the shard has left', async () => {
  const { w1 } = await startHttpService();
  const { socket, closed } = await connect(w1);
  const heard: unknown[] = [];
  const [own] = w1.webSockets.clients;
  own!.on('message', (data) => heard.push(data));
  socket.send('late');
  await w1.worker.run('one', 'a', ({ reload }) => reload());
  await Promise.all([closed, once(own!, 'close')]);
  expect(heard).toEqual([]);
});

it('a tunnel is closed with 1012 when its worker stops, and the owner hears of it', async () => {
  const { w1, w2 } = await startHttpService();
  const { closed } = await connect(w2);
  await w2.worker.close();
  expect(await closed).toBe(1012);
  await until('the end at the owner', async () => w1.webSockets.clients.size === 0);
  await expect(connect(w2)).rejects.toThrow('503');
});

it('a tunnel to an owner that does not notice its loss is cut when the epoch rises', async () => {
  const { cluster, w2 } = await startHttpService({ resources: { one: { shards: 1, exclusive: false } } });
  const { closed } = await connect(w2);
  cluster.cutOff('w1');
  expect(await closed).toBe(1012);
});

it("the owner's close code and its refusal reach the caller", async () => {
  const { w1, w2 } = await startHttpService();
  const { closed } = await connect(w2);
  for (const client of w1.webSockets.clients) client.close(4321);
  expect(await closed).toBe(4321);
  await expect(connect(w2, '/secret')).rejects.toThrow('401');
});

it('an upgrade gets 503 if nobody serves its shard in time', async () => {
  const { cluster, service, w1, w2 } = await startHttpService();
  await cluster.admin.call('shard.park', { shard: 'one/0' });
  await until('the end of the shard', async () => w1.worker.shards().length === 0);
  service.options = { timeoutMs: 200 };
  await expect(connect(w2)).rejects.toThrow('503');
});

it.each(['its shard leaves', 'the worker that tunnels it stops'])(
  'a socket that is accepted after %s is closed with 1012',
  async (event) => {
    const { service, w2 } = await startHttpService({ handOverMs: 60_000 });
    service.beforeAccepting = async ({ reload }) =>
      event === 'its shard leaves' ? reload() : w2.worker.close();
    const [code] = await once(new WebSocket(w2.address), 'close');
    expect(code).toBe(1012);
  },
);
