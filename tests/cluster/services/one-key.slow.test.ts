// Each program of the manual and the examples gives one id one key, however a caller spells its URL.
import { execFile, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { HocuspocusProvider } from '@hocuspocus/provider';
import { expect, it, onTestFinished } from 'vitest';
import { WebSocket } from 'ws';
import { connectRouter } from '../../../src/client/index.ts';
import { startTestCluster } from '../../../src/testing/index.ts';
import { freePorts, until } from '../../support/processes/cluster.ts';
import { EXAMPLES, runExample } from '../../support/processes/example-service.ts';
import { lacksProgram, needs } from '../../support/processes/installed.ts';
import { pagesText, runFromPages } from '../../support/processes/manual-program.ts';
import { Sidecars, VISITS_PY } from '../../support/processes/sidecars.ts';
import { usePostgres } from '../../support/worlds/postgres-service.ts';

const ID = 'josé';
/** Each is an id, and what follows the path. The slash in the query must not count as part of the path. */
const SPELLINGS = [
  ['jos%c3%a9', ''],
  ['jos%C3%A9', ''],
  ['%6Aos%C3%A9', '?from=a/b,%'],
] as const;
const MALFORMED = ['jos%', 'jos%zz', 'jos%e9'];
const PAGES = pagesText('README', 'docs/tutorial-service', 'docs/guides/calls', 'docs/guides/stores');
const database = usePostgres();

async function startNodes() {
  const cluster = await startTestCluster({ leaseMs: 10_000, timeoutMs: 100_000 });
  const directory = mkdtempSync(join(tmpdir(), 'evenkeel-one-key-'));
  onTestFinished(() => cluster.close().then(() => rmSync(directory, { recursive: true })));
  return { EVENKEEL_ENDPOINTS: cluster.endpoints, JOURNAL_DIR: directory };
}

/** Starts a program that takes its port as its argument, and returns its address. */
async function start(file: string, more: Record<string, string> = {}): Promise<string> {
  const [env, [port]] = [{ ...(await startNodes()), ...more }, await freePorts(1)];
  if (file.endsWith('.ts')) runExample(file, [port], env);
  else runFromPages(PAGES, file, [String(port)], env);
  return `127.0.0.1:${port}`;
}

/** Sends the malformed ids and then the spellings, and returns the answers to the latter. `path` has `ID` for the id. */
async function answersOf(host: string, path: string, method = 'POST'): Promise<string[]> {
  const body = method === 'POST' && { headers: { 'content-type': 'application/json' }, body: '{}' };
  const send = (id: string, query = '') =>
    fetch(`http://${host}${path.replace('ID', id)}${query}`, { method, ...body });
  await until(
    'an answer',
    () =>
      send('other').then(
        ({ ok }) => ok,
        () => false,
      ),
    100_000,
  );
  for (const id of MALFORMED) expect({ id, status: (await send(id)).status }).toEqual({ id, status: 400 });
  const answers: string[] = [];
  for (const [id, query] of SPELLINGS) answers.push((await (await send(id, query)).text()).trim());
  return answers;
}

const counting = (answer: (count: number) => unknown) => [1, 2, 3].map((count) => String(answer(count)));

it.for<[string, string, string[]]>([
  ['counter.mjs', '/ID', counting((count) => `visit ${count}`)],
  ['stock.mjs', '/ID', counting((count) => 10 - count)],
  ['frameworks/express.ts', '/lists/ID', counting((length) => JSON.stringify({ length }))],
  ['frameworks/fastify.ts', '/lists/ID', counting((length) => JSON.stringify({ length }))],
])('%s gives one id one key', async ([file, path, answers]) => {
  expect(await answersOf(await start(file), path)).toEqual(answers);
});

it.for([
  ['shop.mjs', '/ID/tea'],
  ['carts.mjs', '/carts/ID'],
  ['postgres/carts.ts', '/carts/ID'],
] as const)('%s stores one cart under the id', async ([file, path], context) => {
  const { env, pool } = await database(context);
  await answersOf(await start(file, env), path);
  const carts =
    "SELECT key, json_array_length(data->'items') AS items FROM evenkeel_documents WHERE key <> 'other'";
  expect((await pool.query(carts)).rows).toEqual([{ key: ID, items: 3 }]);
});

it('postgres/accounts.ts finds the account of a transfer by each spelling', async (context) => {
  const host = await start('postgres/accounts.ts', (await database(context)).env);
  const [before] = await answersOf(host, '/accounts/ID', 'GET');
  const body = JSON.stringify({ id: 't1', from: ID, to: 'bob', amount: 5 });
  await fetch(`http://${host}/transfers`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body,
  });
  const after = JSON.stringify({ balance: JSON.parse(before!).balance - 5 });
  expect(await answersOf(host, '/accounts/ID', 'GET')).toEqual(counting(() => after));
});

it('counter/service.ts gives one id one key', async () => {
  const env = await startNodes();
  await runExample('counter/service.ts', ['w1', env.JOURNAL_DIR], env).line(/has joined/);
  const router = await connectRouter({ endpoints: env.EVENKEEL_ENDPOINTS, resources: ['counters'] });
  onTestFinished(() => router.close());
  const { url } = await router.send('counters', ID, ({ address }, signal) =>
    fetch(`${address}/${ID}`, { signal }),
  );
  expect(await answersOf(new URL(url).host, '/ID')).toEqual(counting((count) => count));
});

it('visits.py gives one id one key behind the sidecar', async (context) => {
  needs(context, 'python3');
  const sidecars = await Sidecars.start();
  const { port } = await sidecars.join('w1', [
    '--',
    'env',
    '-C',
    sidecars.cluster.directory,
    'python3',
    VISITS_PY,
  ]);
  expect(await answersOf(`127.0.0.1:${port}`, '/visits/ID')).toEqual(counting((count) => `visit ${count}`));
});

it('worker.py asks for the owner of one key', async (context) => {
  const python = ['python3', '/usr/bin/python3'].find(
    (each) => spawnSync(each, ['-c', 'import websockets']).status === 0,
  );
  if (python === undefined) lacksProgram(context, 'python3 lacks the package websockets');
  const program = `
import asyncio, sys, types, worker
async def main():
    owner = types.SimpleNamespace(id="w1", owns=lambda key: 1 if key == "jos\\xe9" else None)
    server = await asyncio.start_server(lambda *streams: worker.answer_request(owner, *streams), "127.0.0.1", 0)
    for target in sys.argv[1:]:
        reader, writer = await asyncio.open_connection(*server.sockets[0].getsockname())
        writer.write(f"GET /{target} HTTP/1.1\\r\\n\\r\\n".encode())
        print((await reader.read()).split()[1].decode())
asyncio.run(main())`;
  const targets = [...MALFORMED, ...SPELLINGS.map((each) => each.join(''))];
  const { stdout } = await promisify(execFile)(python!, ['-Bc', program, ...targets], {
    cwd: join(EXAMPLES, 'python'),
  });
  expect(stdout.trim().split('\n')).toEqual(['400', '400', '400', '200', '200', '200']);
});

/** Starts an example for WebSockets, and checks that it refuses the malformed ids. */
async function startForSockets(file: string): Promise<string> {
  const host = await start(file);
  const outcome = (id: string) => {
    const socket = new WebSocket(`ws://${host}/${id}`);
    return once(socket, 'open').then(() => (socket.close(), 'open'), String);
  };
  await until('a socket', async () => (await outcome('other')) === 'open', 100_000);
  for (const id of MALFORMED) expect(await outcome(id)).toContain('response: 400');
  return host;
}

it('rooms/server.ts gives one id one room', async () => {
  const host = await startForSockets('rooms/server.ts');
  const found: number[] = [];
  for (const [id, query] of SPELLINGS) {
    const member = new WebSocket(`ws://${host}/${id}${query}`);
    found.push(JSON.parse((await once(member, 'message'))[0]).messages.length);
    member.send(JSON.stringify({ id, text: 'hello' }));
    await once(member, 'message');
    member.close();
  }
  expect(found).toEqual([0, 1, 2]);
});

it('frameworks/yjs.ts gives one id one document', async () => {
  const host = await startForSockets('frameworks/yjs.ts');
  const lists = SPELLINGS.map(([id, query]) => {
    const provider = new HocuspocusProvider({ name: ID, url: `ws://${host}/${id}${query}` });
    onTestFinished(() => provider.destroy());
    const list = provider.document.getArray('list');
    list.push([id]);
    return list;
  });
  await until('all edits in each editor', async () => lists.every(({ length }) => length === lists.length));
});

it.each([
  ['http', /const key = (.*);/, '/carts/', ID],
  ['chat', /key: (\(\{ url.*),/, '/', `/${ID}`],
  ['testing', /key: (\(\{ url.*) \}\);/, '/', ID],
])('the function `key` of the guide %s gives one id one key', async (guide, pattern, prefix, key) => {
  const code = `export default ${pattern.exec(pagesText(`docs/guides/${guide}`))![1]}`;
  const { default: keyOf } = await import(`data:text/javascript,${encodeURIComponent(code)}`);
  const keyAt = (target: string) => keyOf({ url: prefix + target, headers: { upgrade: 'websocket' } });
  expect(SPELLINGS.map((each) => keyAt(each.join('')))).toEqual(counting(() => key));
  // `serve` answers 400 if the function throws.
  for (const id of MALFORMED) expect(() => keyAt(id)).toThrow(URIError);
});
