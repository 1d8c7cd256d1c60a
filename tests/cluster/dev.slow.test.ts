import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, describe, expect, it } from 'vitest';
import { Process, rpc, until } from '../support/processes/cluster.ts';

/** Returns the processes that the process `parent` started, and theirs. */
function descendants(parent: number): number[] {
  const rows = execFileSync('ps', ['-eo', 'pid=,ppid='], { encoding: 'utf8' })
    .trim()
    .split('\n')
    .map((line) => line.trim().split(/\s+/).map(Number));
  const children = rows.flatMap(([pid = 0, ppid = 0]) => (ppid === parent ? [pid] : []));
  return [...children, ...children.flatMap(descendants)];
}

const alive = (pid: number): boolean => existsSync(`/proc/${pid}`);

describe('evenkeel dev', () => {
  const started: Process[] = [];
  const directories: string[] = [];
  afterEach(async () => {
    for (const one of started.splice(0)) if (one.running) await one.kill('SIGKILL');
    for (const directory of directories.splice(0)) rmSync(directory, { recursive: true, force: true });
  });
  const dev = (...args: string[]): Process => {
    // Under npx it would suggest `npx evenkeel`, which builds this checkout again beside the other tests.
    const one = new Process(['dev', ...args], { npm_command: '' });
    started.push(one);
    return one;
  };
  const dataDirectory = (one: Process): string => /logs in (.+)\/logs/.exec(one.stdout)?.[1] ?? '';
  const newDirectory = (): string => {
    const directory = mkdtempSync(join(tmpdir(), 'evenkeel-test-'));
    directories.push(directory);
    return directory;
  };

  it('balances the lopsided cluster in the proven fewest moves and leaves nothing behind', async () => {
    const one = dev('--port', '0', '--until-level');
    const { code } = await one.exited;
    expect(one.stderr).toBe('');
    expect(code).toBe(0);
    expect(one.stdout).toMatch(/^perf-quorum:b1=4,b2=4,b3=4$/m);
    expect(one.stdout).toMatch(/^leader spread: 1 at most per resource, 1 in total$/m);
    expect(one.stdout).toMatch(/^leadership moves done 13, proven minimum 13$/m);
    expect(one.stdout.match(/^moved the leadership of /gm)).toHaveLength(13);
    expect(one.stdout).toMatch(/^starting n1, n2, n3$[^]*^quorum up[^]*^importing[^]*^waiting for b/m);
    const data = dataDirectory(one);
    expect(data).not.toBe('');
    expect(existsSync(data)).toBe(false);
  });

  it('cools the broker of the hot scene down, and keeps the counts level', async () => {
    const one = dev('--port', '0', '--scene', 'hot', '--nodes', '1', '--until-level');
    expect((await one.exited).code, one.stderr).toBe(0);
    const ratios = Array.from(one.stdout.matchAll(/^load: b\d has (\S+) times/gm), ([, ratio]) =>
      Number(ratio),
    );
    expect(ratios[0]).toBeGreaterThan(1.5);
    expect(ratios.at(-1)).toBeLessThanOrEqual(1.15);
    expect(one.stdout).toMatch(/^orders:b1=4,b2=4,b3=4$/m);
  });

  it('shows in the outage scene that only the exclusive stream stops without the nodes', async () => {
    const one = dev('--port', '0', '--scene', 'outage', '--nodes', '1', '--until-level');
    expect((await one.exited).code, one.stderr).toBe(0);
    expect(one.stdout).toMatch(/^ledger \(exclusive\) stopped: .* for \S+ s$/m);
    expect(one.stdout).toMatch(/^clicks \(not exclusive\) went on: [1-9]\d* appends without the nodes/m);
  });

  it('ends cleanly on SIGINT, and continues where it was with the same data directory', async () => {
    const directory = newDirectory();
    const first = dev('--port', '0', '--data-dir', directory);
    // In the middle of the start, while dev has paused placement.
    await first.line(/^waiting for b/);
    const pids = descendants(first.child.pid ?? 0);
    expect(pids).toHaveLength(6);
    expect(await first.kill('SIGINT')).toEqual({ code: 0, signal: null });
    expect(pids.filter(alive)).toEqual([]);
    const second = dev('--data-dir', directory, '--until-level');
    expect((await second.exited).code).toBe(0);
    expect(second.stdout).toContain('has a cluster already');
    expect(second.stdout).toMatch(/^perf-quorum:b1=4,b2=4,b3=4$/m);
    const other = dev('--data-dir', directory, '--nodes', '1');
    expect((await other.exited).code).toBe(3);
    expect(other.stderr).toContain('start it without --nodes');
  });

  it('suggests commands that work without the first node, and ends its processes when it is killed', async () => {
    const one = dev('--port', '0');
    await one.line(/^raft leader n\d/);
    const pids = descendants(one.child.pid ?? 0);
    const suggested = [await one.line(/ export /), await one.line(/ shard explain /)].join(' && ');
    const first = execFileSync('pgrep', ['-P', String(one.child.pid), '-f', 'node-id n1'], {
      encoding: 'utf8',
    });
    process.kill(Number(first), 'SIGKILL');
    await one.line(/^n1 has ended$/);
    expect(execFileSync('sh', ['-c', suggested], { encoding: 'utf8' })).toContain('LEADER');
    await one.kill('SIGKILL');
    await until('the end of its processes', async () => pids.every((pid) => !alive(pid)), 10_000);
    rmSync(dataDirectory(one), { recursive: true, force: true });
  });

  it('exits with 1 if the cluster is not balanced in time', async () => {
    const directory = newDirectory();
    const file = join(directory, 'paused.json');
    const replicas = ['b1', 'b2'];
    const assignments = Array.from({ length: 4 }, (_, i) => ({
      shard: `stream:s/${i}`,
      leader: 'b1',
      replicas,
    }));
    const brokers = replicas.map((id) => ({ id }));
    const resources = [{ name: 's', shards: 4, replicationFactor: 2 }];
    const policy = { paused: true };
    writeFileSync(file, JSON.stringify({ version: 1, brokers, resources, assignments, policy }));
    const one = dev('--port', '0', '--nodes', '1', '--cluster', file, '--until-level', '--timeout', '1s');
    expect((await one.exited).code).toBe(1);
    expect(one.stderr).toMatch(/not balanced \(placement is paused; .*leaders b1=.* after 1s/);
    expect(one.stdout).toMatch(/^s:b1=4,b2=0,b3=0$/m);
  });

  it('names a port in use, and continues a cluster that is paused, draining and short of a broker', async () => {
    const directory = newDirectory();
    const first = dev('--port', '0', '--nodes', '1', '--data-dir', directory);
    await first.line(/^raft leader n1/);
    const port = /endpoints 127\.0\.0\.1:(\d+)/.exec(first.stdout)?.[1] ?? '';
    const second = dev('--nodes', '1', '--port', port);
    expect((await second.exited).code).toBe(1);
    expect(second.stderr).toContain(port);
    await rpc(`127.0.0.1:${port}`, 'placement.pause');
    await rpc(`127.0.0.1:${port}`, 'broker.drain', { id: 'b2' });
    await first.kill('SIGINT');
    rmSync(join(directory, 'broker-b3'), { recursive: true });
    writeFileSync(join(directory, 'broker-b3'), 'not a directory');
    const again = dev('--data-dir', directory);
    for (const line of [/^b3 has ended$/, /^b2 draining$/, /^state: paused$/, /placement resume$/])
      await again.line(line);
    expect(again.stdout).not.toContain('going on without');
    await again.kill('SIGINT');
  });
});
