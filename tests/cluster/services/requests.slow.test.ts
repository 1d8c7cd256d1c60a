import { createHash } from 'node:crypto';
import { once } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { connect } from 'node:net';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { Latch } from '../../support/fakes/scripted-net.ts';
import { until } from '../../support/processes/cluster.ts';
import { startHttpService, watchOpenRequests } from '../../support/worlds/http-service.ts';

const MIB = 1024 * 1024;

function blocked(): Latch {
  const latch = new Latch();
  latch.block();
  return latch;
}

describe('any worker', () => {
  it('takes a request, and only the owner works on it, over one connection', async () => {
    const { service, w1, w2 } = await startHttpService();
    expect((await w1.ask('x')).body).toBe('w1:x');
    let connections = 0;
    w1.server.on('connection', () => connections++);
    for (const body of ['a', 'b', '']) expect((await w2.ask(body)).body).toBe(`w1:${body}`);
    expect([service.runs, connections]).toEqual([['w1', 'w1', 'w1', 'w1'], 1]);
  });

  it("shows the owner the caller's headers, and follows the rules for proxies in the answer", async () => {
    const { service, w2 } = await startHttpService();
    service.work = async ({ request, response }) => {
      const body = await text(request);
      response.writeHead(418, { connection: 'x-own', 'x-own': '1', 'set-cookie': ['a=1', 'b=2'] });
      response.end(JSON.stringify({ ...request.headers, line: `${request.method} ${request.url}`, body }));
    };
    const headers = {
      host: 'shop.example',
      connection: 'close, x-secret, transfer-encoding',
      'x-secret': '1',
      'proxy-authorization': 'x',
      authorization: 'y',
      forwarded: 'for=192.0.2.1',
      'transfer-encoding': 'chunked',
    };
    const answer = await w2.ask('GET /smuggled', { method: 'DELETE', path: '//a/%2e%2e?b=c', headers });
    expect([answer.status, answer.headers['x-own'], answer.headers['set-cookie']]).toEqual([
      418,
      undefined,
      ['a=1', 'b=2'],
    ]);
    expect(JSON.parse(answer.body)).toEqual({
      line: 'DELETE //a/%2e%2e?b=c',
      body: 'GET /smuggled',
      ...headers,
    });
  });

  it('neither works on a forged hop nor passes it on', async () => {
    const { service, w2 } = await startHttpService();
    const { status } = await w2.ask('x', { headers: { 'evenkeel-hop': 'w3' } });
    expect([status, service.runs]).toEqual([421, []]);
  });

  it('passes requests on after it has closed', async () => {
    const { w2 } = await startHttpService();
    await w2.worker.close();
    expect([(await w2.ask('x')).body, (await w2.ask('y')).body]).toEqual(['w1:x', 'w1:y']);
  });

  it('tells the owner of a caller that leaves', async () => {
    const { service, w2 } = await startHttpService();
    const call = w2
      .open()
      .on('error', () => {})
      .end();
    await new Promise((resolve) => {
      service.work = async ({ response }) => (response.on('close', resolve), call.destroy());
    });
    expect(service.runs).toEqual(['w1']);
  });

  it('is done with pipelined requests when their caller leaves', async () => {
    const { service, w2 } = await startHttpService();
    const open = watchOpenRequests();
    service.work = ({ response }) => once(response, 'close');
    const socket = connect(Number(new URL(w2.address).port), '127.0.0.1');
    socket.write('GET / HTTP/1.1\r\nhost: a\r\n\r\n'.repeat(20));
    await until('the work', async () => service.runs.length === 20);
    expect(open()).toBe(40);
    socket.destroy();
    await until('the end of every call', async () => open() === 0);
    expect(service.runs).toHaveLength(20);
  });

  it('keeps its own headers behind middleware that wraps writeHead', async () => {
    const { w2 } = await startHttpService();
    const emit = w2.server.emit.bind(w2.server) as (event: string, ...args: unknown[]) => boolean;
    const wrap = (response: ServerResponse): void => {
      const writeHead = response.writeHead.bind(response) as (...args: unknown[]) => never;
      response.writeHead = (status, ...rest: unknown[]) =>
        writeHead(status, rest[typeof rest[0] === 'string' ? 1 : 0]);
    };
    w2.server.emit = (event: string, ...args: unknown[]) => {
      if (event === 'request') wrap(args[1] as ServerResponse);
      return emit(event, ...args);
    };
    const { headers } = await w2.ask('x', { headers: { 'evenkeel-hop': 'mark' } });
    expect(headers['evenkeel-refused']).toBe('mark');
  });

  it('refuses a request whose body the function key has read', async () => {
    const errors: string[] = [];
    const { service, w1, w2 } = await startHttpService({ onError: ({ message }) => errors.push(message) });
    service.before = ({ request }) => text(request);
    const statuses = [(await w1.ask('x')).status, (await w2.ask('x')).status];
    const error = expect.stringContaining('must not read the body');
    expect({ statuses, runs: service.runs, errors }).toEqual({
      statuses: [400, 400],
      runs: [],
      errors: [error, error],
    });
  });
});

describe('a request whose shard moves', () => {
  /** The request reaches w1 only after the shard has left. */
  async function overtaken(to: string, body: string) {
    const { cluster, service, w2 } = await startHttpService();
    service.before = async ({ id, request }) => {
      if (id !== 'w1') return;
      // The function `key` must not read the body, so its bytes are dropped before they enter the stream.
      await new Promise<void>((resolve) => (request.push = (chunk) => (chunk === null && resolve(), true)));
      await cluster.move('one', 0, to);
    };
    return { ...(await w2.ask(body)), runs: service.runs };
  }

  it.each(['w2', 'w3'])('reaches %s with its whole body', async (to) => {
    const body = 'x'.repeat(MIB);
    const answer = await overtaken(to, body);
    expect([answer.body === `${to}:${body}`, answer.runs]).toEqual([true, [to]]);
  });

  it('gets 503 if more of its body has gone than is kept', async () => {
    expect(await overtaken('w3', 'x'.repeat(MIB + 1))).toMatchObject({ status: 503, runs: [] });
  });

  it('finishes slow work on the old owner', async () => {
    const { cluster, service, w2 } = await startHttpService({ handOverMs: 60_000 });
    let move: Promise<void> | undefined;
    service.work = async ({ response, shard }) => {
      move = cluster.move('one', 0, 'w3');
      await once(shard.leaving, 'abort');
      await sleep(2_500);
      response.end('done');
    };
    expect((await w2.ask('x')).body).toBe('done');
    await move;
  });

  it('never fails, and runs once, through twenty hand-overs', async () => {
    const { cluster, service, w1, w2, w3 } = await startHttpService();
    service.options = { timeoutMs: 60_000, ordered: true };
    const [moving, answers] = [new AbortController(), [] as boolean[]];
    const callers = [w1, w2, w3, w1, w2, w3].map(async ({ ask }, caller) => {
      for (let n = 0; !moving.signal.aborted; n++)
        answers.push((await ask(`${caller}.${n}`)).body.endsWith(`:${caller}.${n}`));
    });
    for (let move = 1; move <= 20; move++) await cluster.move('one', 0, `w${(move % 3) + 1}`);
    moving.abort();
    await Promise.all(callers);
    expect([answers.includes(false), service.runs.length, new Set(service.runs).size]).toEqual([
      false,
      answers.length,
      3,
    ]);
  });
});

describe('a request that cannot begin', () => {
  it('gets 503 at its deadline, and does not run later', async () => {
    const activation = new Latch();
    const { cluster, service, w1, w2 } = await startHttpService({
      onActivate: () => activation.pass().then(() => undefined),
    });
    activation.block();
    await w1.worker.run('one', 'a', ({ reload }) => reload());
    service.options = { timeoutMs: 200 };
    for (const { ask } of [w1, w2])
      expect(await ask('x')).toMatchObject({ status: 503, headers: { 'retry-after': '1' } });
    activation.release();
    await cluster.settled();
    expect(service.runs).toEqual([]);
  });

  it("is reported once if the owner's address refuses connections", async () => {
    const errors: string[] = [];
    const { service, w1, w2 } = await startHttpService({ onError: ({ message }) => errors.push(message) });
    await w2.ask();
    await new Promise((resolve) => w1.server.close(resolve).closeAllConnections());
    service.options = { timeoutMs: 1_000, idempotent: true };
    await Promise.all([w2.ask(), w2.ask()]);
    expect(errors).toEqual([expect.stringMatching(/could not be passed to its owner: .*w1: .*ECONNREFUSED/)]);
  });

  it('gets 503 if the queue of its key is full; the deadline does not limit work', async () => {
    const { service, w2, w3 } = await startHttpService();
    await w2.ask();
    const gate = blocked();
    service.options = { ordered: true, maxQueued: 0, timeoutMs: 2_000 };
    service.work = ({ response }) => gate.pass().then(() => response.end('done'));
    const first = w2.ask();
    await until('the work', async () => service.runs.length === 2);
    expect((await w3.ask()).status).toBe(503);
    await sleep(2_100);
    gate.release();
    expect((await first).body).toBe('done');
  });
});

describe('work that has begun', () => {
  it('is not repeated, whatever it throws or answers', async () => {
    const { service, w2 } = await startHttpService();
    service.options = { idempotent: true };
    service.work = () => w2.worker.run('one', 'a', () => 1);
    expect(await w2.ask()).toMatchObject({ status: 500, body: 'unavailable' });
    service.work = async ({ response }) => response.writeHead(421, { 'evenkeel-refused': '1' }).end();
    expect([(await w2.ask()).status, service.runs]).toEqual([421, ['w1', 'w1']]);
  });

  it.each([
    { idempotent: false, status: 502, runs: ['w1'] },
    { idempotent: true, status: 200, runs: ['w1', 'w3'] },
  ])('on an owner that hangs and loses the shard: %j', async ({ idempotent, status, runs }) => {
    const { cluster, service, w2 } = await startHttpService({ handOverMs: 0, moveWaitMs: 0 });
    service.options = { idempotent, timeoutMs: 60_000 };
    service.work = async ({ id, response }) => (id === 'w1' ? cluster.move('one', 0, 'w3') : response.end());
    expect([(await w2.ask('x')).status, service.runs]).toEqual([status, runs]);
  });

  it('gets 502 if the connection breaks, and a broken connection if the answer has begun', async () => {
    const { service, w2 } = await startHttpService();
    service.work = async ({ response }) => response.destroy();
    expect(await w2.ask()).toMatchObject({ status: 502, body: expect.stringContaining('outcome_unknown') });
    service.work = async ({ response }) => response.write('half', () => response.destroy());
    await expect(w2.ask()).rejects.toThrow(/aborted|hang up/);
    expect(service.runs).toHaveLength(2);
  });
});

describe('a request that a stopping owner has not read when its shard gets a new one', () => {
  async function askDuringStop(idempotent: boolean) {
    const { service, w1, w2 } = await startHttpService();
    const backlog = blocked();
    service.options = { idempotent, timeoutMs: 60_000 };
    const arrival = Promise.withResolvers<void>();
    service.before = async ({ id }) => id === 'w1' && (arrival.resolve(), backlog.pass());
    const answer = w2.ask('x');
    await arrival.promise;
    await w1.worker.close();
    return { service, backlog, answer };
  }

  it('waits for the refusal, and runs once', async () => {
    const { service, backlog, answer } = await askDuringStop(false);
    await sleep(2_000);
    backlog.release();
    expect([(await answer).status, service.runs.length]).toEqual([200, 1]);
  });

  it('also waits for an owner that only hands the shard over', async () => {
    const { cluster, service, w2 } = await startHttpService();
    const backlog = blocked();
    const arrival = Promise.withResolvers<void>();
    service.before = async ({ id }) => id === 'w1' && (arrival.resolve(), backlog.pass());
    const answer = w2.ask('x');
    await arrival.promise;
    await cluster.move('one', 0, 'w3');
    await sleep(2_500);
    backlog.release();
    expect([(await answer).status, service.runs]).toEqual([200, ['w3']]);
  });

  it.each([
    { idempotent: false, status: 502 },
    { idempotent: true, status: 200 },
  ])('ends if that owner stays silent: %j', async ({ idempotent, status }) => {
    const { answer } = await askDuringStop(idempotent);
    expect((await answer).status).toBe(status);
  });
});

describe('100 MB', () => {
  /** A stream that counts what is taken from it. */
  function source() {
    const [hash, counted] = [createHash('sha1'), { mib: 0 }];
    function* chunks() {
      for (; counted.mib < 100; counted.mib++) {
        const chunk = Buffer.alloc(MIB, counted.mib);
        hash.update(chunk);
        yield chunk;
      }
    }
    /** Resolves with the MiB that have left once nothing more is taken. */
    async function stalled(): Promise<number> {
      for (let before = -1; before !== counted.mib || before === 0; await sleep(300)) before = counted.mib;
      return counted.mib;
    }
    return {
      stream: Readable.from(chunks(), { objectMode: false }),
      stalled,
      digest: () => hash.digest('hex'),
    };
  }

  async function digestOf(stream: Readable): Promise<string> {
    const hash = createHash('sha1');
    for await (const chunk of stream) hash.update(chunk);
    return hash.digest('hex');
  }

  // The buffers of the system's four sockets may take some MiB each.
  it('of an upload wait at the caller for a slow owner', async () => {
    const { service, w2 } = await startHttpService();
    const [gate, upload, call] = [blocked(), source(), w2.open()];
    service.work = ({ request, response }) =>
      gate.pass().then(async () => response.end(await digestOf(request)));
    upload.stream.pipe(call);
    expect(await upload.stalled()).toBeLessThan(40);
    gate.release();
    const [answer] = (await once(call, 'response')) as [IncomingMessage];
    expect(await text(answer)).toBe(upload.digest());
  });

  it('of an answer wait at the owner for a slow reader, also after the shard has left', async () => {
    const { cluster, service, w2 } = await startHttpService({ handOverMs: 0, moveWaitMs: 0 });
    const download = source();
    service.work = ({ response }) =>
      pipeline(download.stream, response.setHeader('content-length', 100 * MIB));
    const [answer] = (await once(w2.open({ method: 'GET' }).end(), 'response')) as [IncomingMessage];
    expect(await download.stalled()).toBeLessThan(40);
    await cluster.move('one', 0, 'w3');
    await sleep(1_500);
    expect(await digestOf(answer)).toBe(download.digest());
  });
});
