import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, describe, expect, it, onTestFinished } from 'vitest';
import { Cluster, MAIN, rpc, until } from '../support/processes/cluster.ts';

const REJECTION = "process.once('SIGUSR2',()=>{void%20Promise.reject(new%20Error('planted'))})";
const REJECTS_AT_SIGUSR2 = { NODE_OPTIONS: `--import=data:text/javascript,${REJECTION}` };

function flipBit(file: string): void {
  const bytes = readFileSync(file);
  bytes[Math.floor(bytes.length / 4)]! ^= 1;
  writeFileSync(file, bytes);
}

describe('a broker', () => {
  it.each([
    ['has lost its last writes', truncateSync],
    ['has a flipped bit', flipBit],
  ])('exits with 70 after an unhandled rejection, and on a directory that %s', async (_, damage) => {
    const cluster = await Cluster.start({ nodes: 1 });
    const directory = mkdtempSync(join(tmpdir(), 'evenkeel-ending-'));
    onTestFinished(() => cluster.stop().finally(() => rmSync(directory, { recursive: true })));
    const args = ['broker', 'run', '--id', 'b1', '--cluster-id', cluster.clusterId, '--data-dir', directory];
    const run = () =>
      cluster.run([...args, '--endpoints', cluster.endpoints, '--seed-records', '10'], REJECTS_AT_SIGUSR2);
    const first = run();
    await first.line(/b1/);
    const mark = () => readFileSync(join(directory, 'mark'));
    const unused = mark();
    await cluster.cli('resource', 'create', 'orders', '--shards', '1', '--replication-factor', '1');
    await until('a counted write', async () => !mark().equals(unused));
    expect(await first.kill('SIGUSR2')).toEqual({ code: 70, signal: null });
    expect(first.stderr).toMatch(/"fatal".*planted/);
    const records = join(directory, 'records');
    const log = join(records, readdirSync(records).find((name) => name.endsWith('.log')) ?? '');
    damage(log);
    const second = run();
    expect(await second.exited).toEqual({ code: 70, signal: null });
    expect(second.stderr).toContain('damaged');
  });
});

describe('a node', () => {
  let cluster: Cluster | null = null;
  afterEach(() => cluster?.stop());

  it('moves its leadership away on SIGTERM and exits with 0', async () => {
    cluster = await Cluster.start();
    const leader = await cluster.leader();
    const process = cluster.nodes[leader];
    const { term } = await cluster.status();
    const exit = await process?.kill('SIGTERM');
    cluster.nodes[leader] = null;
    expect(exit).toEqual({ code: 0, signal: null });
    expect(process?.stderr).toContain('handed the leadership over');
    const now = await until('the next leader', async () => {
      const status = await cluster?.status();
      return status?.leaderId !== null && status?.leaderId !== `n${leader + 1}` ? status : undefined;
    });
    expect(now.term).toBe(term + 1);
  });

  it('exits with 70 and logs the reason after an unhandled rejection', async () => {
    cluster = await Cluster.start({ nodes: 1, env: () => REJECTS_AT_SIGUSR2 });
    const [node] = cluster.nodes;
    const exit = await node?.kill('SIGUSR2');
    cluster.nodes[0] = null;
    expect(exit).toEqual({ code: 70, signal: null });
    const fatal = node?.stderr.split('\n').find((line) => line.includes('"fatal"'));
    expect(JSON.parse(fatal ?? '{}')).toMatchObject({
      level: 'fatal',
      node: 'n1',
      error: 'planted',
      msg: 'the node stops because of an internal error',
    });
  });

  it('ends on SIGHUP as on SIGTERM, and logs the signal', async () => {
    cluster = await Cluster.start();
    const leader = await cluster.leader();
    const process = cluster.nodes[leader];
    const exit = await process?.kill('SIGHUP');
    cluster.nodes[leader] = null;
    expect(exit).toEqual({ code: 0, signal: null });
    expect(process?.stderr).toContain('handed the leadership over');
    expect(process?.stderr).toMatch(/"signal":"SIGHUP","msg":"stopping"/);
  });

  it('keeps serving, as a broker does, if its standard output is closed', async () => {
    cluster = new Cluster({ nodes: 1 });
    await cluster.reservePorts();
    const node = unread(cluster.serveArguments(0));
    const address = cluster.address(0);
    const directory = mkdtempSync(join(tmpdir(), 'evenkeel-unread-'));
    const args = ['--id', 'b1', '--cluster-id', cluster.clusterId, '--data-dir', directory];
    const broker = unread(['broker', 'run', ...args, '--endpoints', address]);
    try {
      await until('the broker to be live', async () => {
        const { items } = await rpc<{ items: { lifecycle: string }[] }>(address, 'broker.list');
        return items[0]?.lifecycle === 'live';
      });
      for (const each of [broker, node]) {
        await until('its warning', async () => each.stderr().includes('standard output cannot be written'));
        each.process.kill('SIGTERM');
        expect(await each.exit).toBe(0);
      }
    } finally {
      for (const each of [broker, node]) each.process.kill('SIGKILL');
      rmSync(directory, { recursive: true });
    }
  });

  it('keeps serving if its log and its audit lines go to a full disk', async () => {
    cluster = new Cluster({ nodes: 1 });
    await cluster.reservePorts();
    const address = cluster.address(0);
    const args = [process.execPath, MAIN, ...cluster.serveArguments(0), '--audit-log', '-'];
    const node = spawn('bash', ['-c', 'exec "$0" "$@" >/dev/full 2>&1', ...args], { stdio: 'ignore' });
    onTestFinished(() => void node.kill('SIGKILL'));
    const exited = once(node, 'exit');
    await until('a ready node', async () => (await fetch(`http://${address}/readyz`)).ok);
    for (const name of ['a', 'b']) await rpc(address, 'resource.create', { kind: 'stream', name, shards: 1 });
    node.kill('SIGTERM');
    expect(await exited).toEqual([0, null]);
  });

  it('exits with 70 and logs the reason when its disk is full', async () => {
    cluster = new Cluster({ nodes: 1 });
    await cluster.reservePorts();
    // The process and its children may not write files beyond 512 KiB, so the log cannot grow past that.
    const command = `ulimit -f 512; trap '' XFSZ; exec "$0" "$@"`;
    const args = ['-c', command, process.execPath, MAIN, ...cluster.serveArguments(0)];
    const node = spawn('bash', args, { stdio: ['ignore', 'pipe', 'pipe'] });
    let stderr = '';
    node.stderr.setEncoding('utf8').on('data', (text: string) => (stderr += text));
    const exited = once(node, 'close');
    try {
      await once(node.stdout, 'data');
      const labels = { filler: 'x'.repeat(3_500) };
      await until('the node to end', async () => {
        for (let i = 0; i < 50 && node.exitCode === null; i++) {
          const name = `s-${i}-${process.hrtime.bigint()}`;
          await rpc(cluster?.address(0) ?? '', 'resource.create', {
            kind: 'stream',
            name,
            shards: 1,
            labels,
          });
        }
        return node.exitCode !== null;
      });
      const [code] = (await exited) as [number | null];
      expect(code).toBe(70);
      const lines = stderr.trim().split('\n');
      const last = lines
        .map((line) => JSON.parse(line) as Record<string, unknown>)
        .findLast(({ level }) => level === 'fatal');
      expect(last).toMatchObject({
        level: 'fatal',
        node: 'n1',
        msg: 'the node stops because of a fatal error',
      });
      expect(String(last?.['error'])).toMatch(/write|large|space|disk/i);
    } finally {
      node.kill('SIGKILL');
    }
  });
});

/** Runs the command in a process whose standard output is closed. */
function unread(args: readonly string[]) {
  const child = spawn(process.execPath, [MAIN, ...args], { stdio: ['ignore', 'pipe', 'pipe'] });
  child.stdout.destroy();
  let text = '';
  child.stderr.setEncoding('utf8').on('data', (more: string) => (text += more));
  const exit = once(child, 'exit').then(([code]) => code as number | null);
  return { process: child, exit, stderr: () => text };
}
