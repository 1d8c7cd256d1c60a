// Runs a node, three agents and a stream on this machine, for the examples of docs/guides/engines.md.
import { spawn, type ChildProcessByStdio } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Readable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { AdminClient } from 'evenkeel/client';

const EVENKEEL = fileURLToPath(new URL('main.js', import.meta.resolve('evenkeel')));
const AGENTS = ['h1', 'h2', 'h3'];
const { NODE_PORT = '7401', PEER_PORT = '7501' } = process.env;

interface Example {
  /** The path of the agent's program. */
  readonly agent: string;
  /** Returns the variables of an agent, by its number from 0. */
  readonly variablesOf: (agent: number) => Record<string, string>;
  readonly stream: string;
  readonly shards: number;
}

/** Resolves once the stream is served. When this process ends, it ends the others and deletes their data. */
export async function startLocalCluster(example: Example): Promise<{ address: string; directory: string }> {
  const directory = mkdtempSync(join(tmpdir(), 'evenkeel-example-'));
  const address = `127.0.0.1:${NODE_PORT}`;
  const children: ChildProcessByStdio<null, Readable, null>[] = [];
  process.on('exit', () => {
    for (const child of children) child.kill('SIGKILL');
    rmSync(directory, { recursive: true, force: true, maxRetries: 10 });
  });
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => process.exit(0));

  function start(args: string[], env = {}): (typeof children)[number] {
    const child = spawn(process.execPath, args, {
      env: { ...process.env, EVENKEEL_ENDPOINTS: address, ...env },
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    children.push(child);
    return child;
  }

  const node = start([
    ...[EVENKEEL, 'serve', '--node-id', 'n1', '--cluster-id', 'dev', '--initial-cluster-state', 'new'],
    ...['--members', `n1=127.0.0.1:${PEER_PORT}`, '--listen', address, '--data-dir', join(directory, 'n1')],
    ...['--log-level', 'error'],
  ]).on('exit', () => process.exit(1));
  await once(node.stdout, 'data');

  const agents = AGENTS.map((id, n) => {
    const env = { ...example.variablesOf(n), EVENKEEL_ID: id, EVENKEEL_DATA_DIR: join(directory, id) };
    const agent = start([...process.execArgv, example.agent], env);
    console.log(`the agent ${id} is process ${agent.pid}`);
    return agent;
  });
  const admin = new AdminClient({ endpoints: address });
  while ((await admin.call('broker.list')).items.length < agents.length) {
    // An agent that cannot start has printed its reason.
    if (agents.some(({ exitCode }) => exitCode !== null)) process.exit(1);
    await sleep(200);
  }
  admin.close();

  const create = `stream create ${example.stream} --shards ${example.shards} --wait-timeout 60s`;
  const [code] = await once(start([EVENKEEL, ...create.split(' ')]), 'exit');
  if (code !== 0) process.exit(1);
  return { address, directory };
}
