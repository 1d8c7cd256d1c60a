import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { SYSTEM_LIFETIME } from '../../src/platform/process/lifetime.ts';
import { Cluster, Process, until } from '../support/processes/cluster.ts';

const PROGRAM = `
import { joinCluster } from '${new URL('../../dist/src/client/index.js', import.meta.url).href}';
const [endpoints, resource, id] = process.argv.slice(2);
process.on('SIGHUP', () => {
  if (resource === 'exits') process.exit(7);
  if (resource === 'rejects') return Promise.reject(new Error('a bug'));
  throw resource === 'textless' ? Object.create(null) : new Error('a bug\\nits second line');
});
const worker = await joinCluster({ endpoints, id, timeoutMs: 60_000, resources: { [resource]: { shards: 1 } }, onShard: () => console.log('owns') });
process.on('exit', () => console.log('saves ' + worker.shards().length));
`;

let cluster: Cluster;
beforeAll(async () => {
  // No lease ends during a test, so only a proof can move a shard.
  cluster = await Cluster.start({ nodes: 1, flags: ['--expiry-ms', '600000', '--lease-ms', '500000'] });
  writeFileSync(join(cluster.directory, 'worker.mjs'), PROGRAM);
});
afterAll(() => cluster.stop());

function start(resource: string, id: string): Process {
  const worker = new Process(
    [cluster.address(0), resource, `${resource}-${id}`],
    {},
    join(cluster.directory, 'worker.mjs'),
  );
  onTestFinished(async () => void (await worker.kill()));
  return worker;
}

it.each([
  ['throws', 1, 'a bug'],
  ['rejects', 1, 'a bug'],
  ['textless', 1, 'exit code 1'],
  ['exits', 7, 'exit code 7'],
])('a process that %s keeps its exit code, and frees its shard', async (resource, code, error) => {
  const victim = start(resource, 'a');
  await victim.line(/^owns$/);
  expect((await victim.kill('SIGHUP')).code).toBe(code);
  expect(await victim.line(/^saves/)).toBe('saves 1');
  await start(resource, 'b').line(/^owns$/);
  await until('the error', async () =>
    (await cluster.cli('shard', 'explain', `${resource}/0`)).stdout.includes(error),
  );
});

it.runIf(process.platform === 'linux')(
  'a process that is killed and restarted gets its shard back',
  async () => {
    const victim = start('killed', 'a');
    await victim.line(/^owns$/);
    await victim.kill();
    expect(await start('killed', 'a').line(/^owns$/)).toBe('owns');
  },
);

it('the end of a thread proves no death', async () => {
  const program = join(cluster.directory, 'threaded.mjs');
  writeFileSync(
    program,
    `import { Worker } from 'node:worker_threads';
    const thread = new Worker(new URL('thread.mjs', import.meta.url), { argv: process.argv.slice(2) });
    thread.on('error', () => console.log('thread ended'));
    process.on('SIGHUP', () => thread.postMessage('throw'));
    setInterval(() => {}, 1000);`,
  );
  writeFileSync(
    join(cluster.directory, 'thread.mjs'),
    `import './worker.mjs';
    import { parentPort } from 'node:worker_threads';
    parentPort.on('message', () => { throw new Error('a bug'); });`,
  );
  const victim = new Process([cluster.address(0), 'threaded', 'threaded-a'], {}, program);
  onTestFinished(async () => void (await victim.kill()));
  await victim.line(/^owns$/);
  victim.child.kill('SIGHUP');
  await victim.line(/^thread ended$/);
  const explain = async () => (await cluster.cli('shard', 'explain', 'threaded/0')).stdout;
  await until('the closed connection', async () => (await explain()).includes('has lost its connection'));
  expect(await explain()).not.toContain('a bug');
});

it.runIf(process.platform === 'linux')('a lock that is taken or was released proves nothing', async () => {
  const lock = () => SYSTEM_LIFETIME.lock(cluster.directory);
  const first = await lock();
  expect(await lock()).toBeNull();
  first!.release();
  const second = await lock();
  second!.release();
  expect(second!.predecessor).toBeNull();
});
