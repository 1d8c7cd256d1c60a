// Runs the README's counter against a real node, in a project that has installed `@evenkeel/client`.
// Arguments name another runtime for the workers: `node run-counter.mjs deno run -A`.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { startTestCluster } from 'evenkeel/testing';

const [runtime = process.execPath, ...flags] = process.argv.slice(2);
const [counter] = /(?<=```js\n)[^]*?(?=```)/.exec(
  readFileSync('node_modules/@evenkeel/client/README.md', 'utf8'),
);
writeFileSync('counter.mjs', counter);

const cluster = await startTestCluster({ leaseMs: 10_000, timeoutMs: 60_000 });
const key = randomUUID();
const children = [];

async function freePort() {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address();
  await once(server.close(), 'close');
  return port;
}

async function startWorker() {
  const port = await freePort();
  const child = spawn(runtime, [...flags, 'counter.mjs', String(port)], {
    env: {
      PATH: process.env.PATH,
      EVENKEEL_ENDPOINTS: cluster.endpoints,
      DENO_NO_UPDATE_CHECK: '1',
      DO_NOT_TRACK: '1',
    },
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  children.push(child);
  const exited = once(child, 'exit');
  assert.equal(String(await Promise.race([once(child.stdout, 'data'), exited])), 'ready\n');
  return { child, exited, visit: async () => (await fetch(`http://127.0.0.1:${port}/${key}`)).text() };
}

try {
  const [first, second] = [await startWorker(), await startWorker()];
  await cluster.settled();
  assert.equal(await first.visit(), 'visit 1\n');
  assert.equal(await second.visit(), 'visit 2\n');
  first.child.kill('SIGTERM');
  assert.deepEqual(await first.exited, [0, null]);
  assert.equal(await second.visit(), 'visit 3\n');
  console.log('the counter counts on two workers, and goes on after one has stopped');
} finally {
  for (const child of children) child.kill('SIGKILL');
  await cluster.close();
}
