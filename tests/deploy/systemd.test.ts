import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseEnv } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';
import { freePorts, Process } from '../support/processes/cluster.ts';
import { ROOT, runTool, tool } from './tools.ts';

const UNIT = join(ROOT, 'deploy/systemd/evenkeel.service');
const setting = (name: string): string =>
  new RegExp(`^${name}=(.*)`, 'm').exec(readFileSync(UNIT, 'utf8'))![1]!;

it('systemd accepts the unit without a warning', () => {
  const { status, stderr } = spawnSync(tool('systemd-analyze'), ['verify', UNIT], { encoding: 'utf8' });
  expect(stderr).not.toContain('evenkeel');
  expect(status).toBe(0);
});

it('systemd rates its exposure at 2.0 of 10 at most', () => {
  const rating = runTool('systemd-analyze', ['security', '--offline=true', '--threshold=20', UNIT]);
  expect(rating).toContain('Overall exposure level');
});

it('the environment file forms a secured quorum, and a node that needs a person is not restarted', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'evenkeel-systemd-'));
  const started: Process[] = [];
  onTestFinished(async () => {
    await Promise.all(started.map((node) => node.kill()));
    rmSync(directory, { recursive: true, force: true });
  });
  const ports = await freePorts(6);
  const secrets = join(directory, 'secrets');
  const start = (n: number, changes: Record<string, string> = {}): Process => {
    const text =
      `${setting('Environment')}\n${readFileSync(join(ROOT, 'deploy/systemd/evenkeel.env'), 'utf8')}`
        .replace('NODE_ID=n1', `NODE_ID=n${n}`)
        .replace('10.0.0.1:7401', `127.0.0.1:${ports[n + 2]}`)
        .replaceAll(/10\.0\.0\.(\d):7501/g, (_all, member) => `127.0.0.1:${ports[member - 1]}`)
        .replaceAll('/etc/evenkeel/tls', join(secrets, `member/n${n}`))
        .replaceAll('/var/lib/evenkeel', join(directory, `n${n}`))
        .replaceAll('/var/log/evenkeel/', join(directory, `n${n}-`));
    const args = setting('ExecStart').split(' evenkeel ')[1]!.split(' ');
    const node = new Process(args, { ...(parseEnv(text) as Record<string, string>), ...changes });
    started.push(node);
    return node;
  };
  const members = 'n1=localhost,n2=localhost,n3=localhost';
  await new Process(['security', 'init', '--dir', secrets, '--cluster-id', 'prod', '--members', members])
    .exited;

  const nodes = [1, 2, 3].map((n) => start(n));
  await Promise.all(nodes.map((node) => node.line(/^ready /)));
  expect(nodes[0]!.stderr).not.toContain('not a known variable');
  expect((await nodes[0]!.kill('SIGTERM')).code).toBe(0);

  const wrongOption = await start(1, { EVENKEEL_LISTEN: 'nonsense' }).exited;
  const wrongDirectory = await start(1, { EVENKEEL_DATA_DIR: join(directory, 'n2') }).exited;
  const noKeys = await start(1, { EVENKEEL_TLS_DIR: directory }).exited;
  writeFileSync(join(directory, 'n1/identity.json'), 'damaged');
  const damaged = await start(1).exited;
  expect(damaged.code).toBe(70);
  for (const { code } of [wrongOption, wrongDirectory, noKeys, damaged])
    expect(setting('RestartPreventExitStatus').split(' ')).toContain(String(code));
});
