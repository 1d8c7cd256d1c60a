// Runs examples/log-broker with real processes. `PYTHON` chooses the interpreter.
import { exec } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { BrokerProcess } from '../../examples/log-broker/broker-process.ts';
import type { Page } from '../../examples/log-broker/client-server.ts';
import { readPage, ROOT } from '../../scripts/reference/pages.ts';
import type { Position, Progress } from '../../src/client/copies/copy.ts';
import { freePorts, MAIN, Process, until } from '../support/processes/cluster.ts';
import { needs } from '../support/processes/installed.ts';
import { EXAMPLE, LogHosts, LOGINS, PYTHON, RACKS, Writers } from '../support/processes/log-broker.ts';
import { isRunning } from '../support/processes/sidecars.ts';

beforeEach((context) => needs(context, 'python3'));

async function start(ids: readonly string[], shards: number): Promise<LogHosts> {
  const hosts = await LogHosts.start();
  onTestFinished(() => hosts.stop());
  await hosts.createStream(ids, shards);
  return hosts;
}

/** Sends text to a broker's port, and returns its answers once it has closed the connection. */
async function answersTo(address: string, text: string): Promise<unknown[]> {
  const socket = connect(Number(address.split(':')[1]), '127.0.0.1').setEncoding('utf8');
  let received = '';
  socket.on('data', (piece) => (received += piece)).end(text);
  await once(socket, 'close');
  return received.match(/.+/g)?.map((line) => JSON.parse(line)) ?? [];
}

describe('a cluster of log brokers', () => {
  it('keeps every acknowledged record through a rebalance, a drain, kill -9 and a lost rack', async () => {
    const ids = Object.keys(RACKS);
    const hosts = await start(ids, 10);
    const writers = new Writers(hosts);
    onTestFinished(() => writers.stop());
    const ledBy = async (id: string): Promise<number> =>
      (await hosts.shards()).filter(({ leader }) => leader === id).length;
    const leader = async (): Promise<string> => (await hosts.shards())[0]!.leader;

    async function step(name: string, act: () => Promise<unknown>): Promise<void> {
      await writers.flow();
      await act();
      await writers.flow();
      await hosts.settled(name);
      expect(await writers.faults(), name).toEqual([]);
    }

    await step('a lopsided stream', async () => {
      // The only host of rack c has a copy of every shard.
      await hosts.cli('placement pause');
      await hosts.until('h5 to lead every shard', async () => {
        const row = (await hosts.shards()).find(({ leader }) => leader !== 'h5');
        if (row !== undefined) await hosts.cli(`move start ${row.shard} --to h5 --replace --wait`);
        return row === undefined;
      });
      await hosts.cli('placement resume');
      await hosts.cli('placement rebalance');
      await hosts.until('two leaders on each host', async () =>
        (await Promise.all(ids.map(ledBy))).every((count) => count === 2),
      );
    });
    await step('a drain', async () => {
      await hosts.cli('broker drain h2 --wait');
      expect((await hosts.shards()).filter(({ replicas }) => replicas.includes('h2'))).toEqual([]);
      const broker = hosts.brokerOf('h2');
      expect(await hosts.agent('h2').kill('SIGTERM')).toEqual({ code: 0, signal: null });
      await until('its broker to end', async () => !isRunning(broker));
    });
    for (const signal of ['SIGKILL', 'SIGSTOP'])
      await step(`${signal} to a Python process`, async () => {
        const id = await leader();
        const broker = hosts.brokerOf(id);
        process.kill(broker, signal);
        await hosts.until('the agent to start another', async () => hosts.brokerOf(id) !== broker);
      });
    await step('kill -9 of a host', async () => {
      const id = await leader();
      const broker = hosts.brokerOf(id);
      // The others pause, so that the host dies with records that it alone has. A longer pause changes no outcome.
      const others = ids
        .filter((other) => other !== id && other !== 'h2')
        .map((other) => hosts.brokerOf(other));
      for (const pid of others) process.kill(pid, 'SIGSTOP');
      await sleep(300);
      await hosts.agent(id).kill('SIGKILL');
      for (const pid of others.filter(isRunning)) process.kill(pid, 'SIGCONT');
      await until('its broker to end with it', async () => !isRunning(broker));
      await writers.flow();
      hosts.startAgent(id);
    });
    await step('the loss of a rack with its disks', async () => {
      const rack = ['h3', 'h4'];
      await hosts.until('leaders in the rack', async () => (await ledBy('h3')) + (await ledBy('h4')) > 0);
      await hosts.settled('the return of the leaders');
      for (const broker of rack.map((id) => hosts.brokerOf(id))) process.kill(broker, 'SIGKILL');
      await Promise.all(rack.map((id) => hosts.agent(id).kill('SIGKILL')));
      for (const id of rack) rmSync(join(hosts.cluster.directory, id), { recursive: true, maxRetries: 10 });
      await writers.flow();
      expect(await writers.faults(), 'without the rack').toEqual([]);
      for (const id of rack) hosts.startAgent(id);
    });
    console.log(`${writers.acknowledged} records were acknowledged`);
  });

  it('neither acknowledges nor shows a record that no follower has', async () => {
    const ids = ['h1', 'h3', 'h5'];
    const hosts = await start(ids, 1);
    const key = hosts.keys[0]!;
    const offset = await hosts.until('an append', () => hosts.append(key, 'acknowledged'));
    const { leader } = (await hosts.shards())[0]!;
    // The agents freeze too, or they would replace their frozen brokers.
    const frozen = ids
      .filter((id) => id !== leader)
      .flatMap((id) => [hosts.agent(id).child.pid!, hosts.brokerOf(id)]);
    for (const pid of frozen) process.kill(pid, 'SIGSTOP');
    try {
      const isStopped = (pid: number): boolean => /\) T /.test(readFileSync(`/proc/${pid}/stat`, 'utf8'));
      await until('the followers to freeze', async () => frozen.every(isStopped));
      await Promise.all([
        expect(hosts.append(key, 'alone')).rejects.toThrow(),
        expect(hosts.page(key, 0).then(({ records }) => records.at(-1)?.value, String)).resolves.not.toBe(
          'alone',
        ),
      ]);
      await expect(hosts.page(key, 0)).rejects.toThrow();
    } finally {
      for (const pid of frozen) process.kill(pid, 'SIGCONT');
    }
    expect((await hosts.readShard(key)).get(offset)).toBe('acknowledged');
  });

  it('refuses wrong logins on both ports, and requests beyond its limits', async () => {
    const hosts = await start(['h1', 'h3', 'h5'], 1);
    const key = hosts.keys[0]!;
    const largest = '\0'.repeat(64 * 1_024);
    const offset = await hosts.until('the largest record', () => hosts.append(key, largest));
    const statusOf = (query: Record<string, string>, init: RequestInit = {}): Promise<number> =>
      hosts.until('an answer', async () => {
        const { status } = await hosts.request(key, query, init);
        return status !== 421 && status !== 503 && status;
      });
    const post = { method: 'POST', body: 'refused' };

    for (const login of [null, '', 'wrong', `${LOGINS.LOG_PASSWORD}x`, LOGINS.LOG_SECRET]) {
      const headers = login === null ? {} : { authorization: `Bearer ${login}` };
      const statuses = [await statusOf({}, { headers }), await statusOf({ key }, { ...post, headers })];
      expect(statuses, String(login)).toEqual([401, 401]);
    }
    const { copyAddress } = hosts.router.route('events', key)!;
    for (const line of ['{"method":"position"}', '', '0'.repeat(64), LOGINS.LOG_PASSWORD])
      expect(await answersTo(copyAddress!, `${line}\n`), line).toEqual([{ error: 'wrong login' }]);

    expect({
      longValue: await statusOf({ key }, { ...post, body: `${largest}x` }),
      longKey: await statusOf({ key: 'k'.repeat(1_025) }, post),
      noKey: await statusOf({}, post),
      noText: await statusOf({ key }, { ...post, body: new Uint8Array([0xff]) }),
      noOffset: await statusOf({ from: '-1' }),
      otherMethod: await statusOf({}, { method: 'DELETE' }),
    }).toEqual({ longValue: 413, longKey: 413, noKey: 400, noText: 400, noOffset: 400, otherMethod: 404 });
    const stored = await hosts.readShard(key);
    expect(stored.get(offset)).toBe(largest);
    expect([...stored.values()]).not.toContain('refused');
  });
});

describe('broker.py', () => {
  const LOGIN = 'of the test';
  const SHARD = 'stream:events/0';
  let lastHandle = 0;

  function newDirectory(): string {
    const directory = mkdtempSync(join(tmpdir(), 'evenkeel-test-'));
    onTestFinished(() => rmSync(directory, { recursive: true }));
    return directory;
  }

  function newBroker(): BrokerProcess {
    const broker = new BrokerProcess(PYTHON, { host: '127.0.0.1', port: 0, login: LOGIN });
    onTestFinished(() => broker.kill());
    return broker;
  }

  /** Opens a copy, and gives the test the part of the agent. */
  async function open(name: string, directory = newDirectory(), broker = newBroker()) {
    const handle = ++lastHandle;
    const call = <T>(method: string, params = {}): Promise<T> => broker.call(method, { handle, ...params });
    const peer = { name, address: await broker.address };
    await call('open', { shard: SHARD, name, directory });
    while (!(await call<{ isLoaded: boolean }>('load')).isLoaded);
    const file = join(directory, 'records');
    return {
      ...{ call, peer, broker, directory, file },
      text: () => readFileSync(file, 'utf8'),
      position: () => call<Position>('position'),
      followers: async () => (await call<Progress>('progress', { awaited: 0 })).followers,
      async lead(epoch: number, ...values: string[]) {
        await call('lead', { epoch });
        for (const value of values) await call('append', { epoch, key: 'k', value });
      },
      async follow(leader: { peer: object }) {
        await call('follow', { leader: leader.peer });
        await until('the copy', async () => (await call<{ hasCaughtUp: boolean }>('status')).hasCaughtUp);
      },
    };
  }

  /** Logs in at a copy, and returns the answer to the last message. */
  async function ask({ address, name }: { address: string; name: string }, ...messages: object[]) {
    const lines = [{ shard: SHARD, name }, ...messages].map((message) => `${JSON.stringify(message)}\n`);
    return (await answersTo(address, `${LOGIN}\n${lines.join('')}`)).at(-1);
  }

  it.each(['0123', '00000000 {"epoch":1}\n', '\0\0\0'])('drops the torn write %j', async (torn) => {
    const before = await open('a');
    await before.lead(1, 'kept');
    const intact = before.text();
    await before.broker.kill();
    appendFileSync(before.file, torn);
    const after = await open('a', before.directory);
    expect({ ...(await after.position()), text: after.text() }).toEqual({ epoch: 1, end: 2, text: intact });
  });

  it('serves no damaged record, and leaves a log alone that is damaged before its end', async () => {
    const copy = await open('a');
    await copy.lead(1, 'first', 'second');
    const damaged = copy.text().replace('first', 'fir5t');
    writeFileSync(copy.file, damaged);
    await expect(copy.call('read', { epoch: 1, start: 0 })).rejects.toThrow('is damaged');
    await expect(copy.position()).rejects.toThrow('is closed');
    await expect(open('a', copy.directory)).rejects.toThrow('is damaged');
    expect(copy.text()).toBe(damaged);
  });

  it('cuts a follower back over several epochs that its leader lacks', async () => {
    const [a, b] = [await open('a'), await open('b')];
    await a.lead(1, 'shared');
    await b.follow(a);
    await b.call('stand_by');
    await a.lead(1, 'lost 1');
    await b.lead(2, 'kept 2', 'kept 2 too');
    await a.lead(3, 'lost 3');
    await b.lead(4, 'kept 4');
    await a.follow(b);
    expect(a.text()).toBe(b.text());
    await until('the offset of a', async () => (await b.followers())['a'] === 7);
    await a.call('stand_by');
    await until('the leader to forget a', async () => !('a' in (await b.followers())));
  });

  it('feeds nobody as a stale leader, in stand-by, or under another name', async () => {
    const copy = await open('a');
    await copy.lead(1, 'old');
    const fetch = { method: 'fetch', follower: 'b', epoch: 0, end: 0, wait: false };
    const refusal = (text: string): object => ({ error: expect.stringContaining(text) });
    expect(await ask(copy.peer, fetch)).toMatchObject({ result: { end: 2 } });
    expect(await ask(copy.peer, { ...fetch, epoch: 2, end: 1 })).toEqual(refusal('stale'));
    expect(await ask({ ...copy.peer, name: 'other' })).toEqual(refusal('no copy'));
    expect(await ask(copy.peer, { method: 'lead', epoch: 9 })).toEqual(refusal('may only fetch'));
    expect(await answersTo(copy.peer.address, `${LOGIN}\n${'x'.repeat(2 ** 20)}`)).toEqual([
      refusal('at most'),
    ]);
    await copy.call('stand_by');
    expect(await ask(copy.peer, fetch)).toEqual(refusal('does not lead'));
    expect(await ask(copy.peer, { method: 'position' })).toEqual({ result: { epoch: 1, end: 2 } });
  });

  it('lets no call of an earlier epoch or a closed copy write, and no second process load', async () => {
    const first = await open('a');
    const late = { epoch: 1, key: 'k', value: 'late' };
    await first.lead(1);
    await expect(open('a', first.directory)).rejects.toThrow('temporarily unavailable');
    await first.call('close');
    const second = await open('a', first.directory, first.broker);
    await second.lead(1);
    await expect(first.call('append', late)).rejects.toThrow('no open copy');
    await second.lead(2);
    await expect(second.call('append', late)).rejects.toThrow('another epoch');
    expect(second.text()).not.toContain('late');
  });

  it('loads, copies and reads a large log in pages', async () => {
    const values = Array.from({ length: 80 }, (_, n) => `${n}`.padEnd(60_000, '.'));
    const before = await open('a');
    await before.lead(1, ...values);
    await before.broker.kill();
    const [a, b] = [await open('a', before.directory), await open('b')];
    await a.lead(2);
    await b.follow(a);
    await b.lead(3);
    const pages: Page[] = [];
    for (let start = 0; start < 83; start = pages.at(-1)!.next)
      pages.push(await b.call('read', { epoch: 3, start }));
    expect(pages).toHaveLength(20);
    expect(pages.flatMap(({ records }) => records.map(({ value }) => value))).toEqual(values);
  });
});

describe('the commands of the guide', () => {
  const guide = readPage('docs/guides/engines.md');

  async function run(line: string, env = {}): Promise<string> {
    const script = `evenkeel() { "${process.execPath}" "${MAIN}" "$@"; }; ${line}`;
    const options = { cwd: ROOT, shell: 'bash', env: { ...process.env, ...env } };
    const { stdout, stderr } = await promisify(exec)(script, options);
    return stdout + stderr;
  }

  it('pass broker check', async () => {
    const [line] = /^.*evenkeel broker check -- .*log-broker.*$/m.exec(guide)!;
    expect(await run(line.replace(' -- ', ' --step-timeout 60s -- '))).toContain('no rule was broken');
  });

  it('start a cluster, on which the client appends and reads, also after kill -9', async () => {
    const [NODE_PORT = '', PEER_PORT = ''] = (await freePorts(2)).map(String);
    const cluster = new Process([], { NODE_PORT, PEER_PORT }, join(EXAMPLE, 'cluster.ts'));
    onTestFinished(async () => void (await cluster.kill('SIGTERM')));
    await cluster.line(/^ready/);
    const env = { EVENKEEL_ENDPOINTS: `127.0.0.1:${NODE_PORT}` };
    const [append = '', read = ''] = guide.match(/^LOG_PASSWORD=.*client\.py.*$/gm) ?? [];

    const offset = Number(await run(append, env));
    expect(await run(read, env)).toBe(`${offset} signed up\n`);
    await expect(run(read.replace('=example', '=wrong'), env)).rejects.toThrow('wrong_login');

    // These records take more than one page.
    const large = 'x'.repeat(60_000);
    let expected = `${offset} signed up\n`;
    for (let n = 0; n < 6; n++)
      expected += `${Number(await run(append.replace('signed up', large), env))} ${large}\n`;
    const { leader } = JSON.parse(await run('evenkeel resolve events ann -o json', env));
    process.kill(Number(new RegExp(`${leader} is process (\\d+)`).exec(cluster.stdout)?.[1]), 'SIGKILL');
    expect(await run(read, env)).toBe(expected);
  });
});
