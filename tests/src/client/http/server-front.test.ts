import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { createServer, get } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { expect, it, vi } from 'vitest';
import { ServerFront } from '../../../../src/client/http/server-front.ts';
import { createSystemClock } from '../../../../src/platform/clock.ts';

it('a closing server waits for the slow reader of an answer that has ended', async () => {
  const server = createServer((_, response) => response.end(Buffer.alloc(30_000_000)));
  const front = new ServerFront('test', server, createSystemClock());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const [answer] = await once(get(`http://127.0.0.1:${(server.address() as AddressInfo).port}`), 'response');
  const closed = front.close(100_000);
  await vi.waitUntil(() => !server.listening, 100_000);
  expect([(await buffer(answer)).length, await closed]).toEqual([30_000_000, 0]);
});

/** Returns a clock that stands still, apart from the time that `work` returns at the end of each turn of the event loop. */
function clockOfTurns(work: (turn: number) => number) {
  let [turn, nowMs] = [0, 0];
  const defer = (callback: () => void) =>
    setImmediate(() => {
      nowMs += work(++turn);
      callback();
    });
  return { ...createSystemClock(), now: () => nowMs, defer };
}

it.each([5, 500])('a closing server accepts a connection that has arrived in a turn of %i ms', async (ms) => {
  const server = createServer();
  const accepted = vi.fn();
  await once(server.on('connection', accepted).listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const clock = clockOfTurns((turn) => {
    if (turn !== 2) return 0;
    execFileSync(process.execPath, ['-e', `net.connect(${port}, '127.0.0.1', process.exit)`]);
    return ms;
  });
  await new ServerFront('test', server, clock).close(100_000);
  expect(accepted).toHaveBeenCalledOnce();
});

it('a server that is always busy stops listening after 50 ms and one more turn', async () => {
  const server = createServer();
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const clock = clockOfTurns(() => 10);
  await new ServerFront('test', server, clock).close(100_000);
  expect([server.listening, clock.now()]).toEqual([false, 60]);
});
