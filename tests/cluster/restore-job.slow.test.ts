// The first job of restore.sh, against a real node with keys whose only host is the service, as docs/guides/kubernetes.md makes them.
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { temporaryDirectory } from '../support/data-directories.ts';
import { freePorts, MAIN, until } from '../support/processes/cluster.ts';

const ROOT = join(import.meta.dirname, '../..');
const DOMAIN = 'evenkeel-peers.prod.svc';
const { path, remove } = await temporaryDirectory();
const [port, peerPort] = await freePorts(2);
const env = {
  ...process.env,
  PATH: `${path}:${process.env['PATH']}`,
  NODE_OPTIONS: `--require ${join(ROOT, 'tests/support/processes/service-names.cjs')}`,
  EVENKEEL_CA: join(path, 'secrets/ca.crt'),
  EVENKEEL_TOKEN_FILE: join(path, 'secrets/admin.token'),
};

function shell(script: string, more = {}): Promise<{ code: number; text: string }> {
  return new Promise((resolve) => {
    execFile('sh', ['-ec', script], { cwd: path, env: { ...env, ...more } }, (error, out, err) =>
      resolve({ code: Number(error?.code ?? 0), text: out + err }),
    );
  });
}

function check(more = {}) {
  const job = readFileSync(join(ROOT, 'deploy/helm/evenkeel/files/restore-job.sh'), 'utf8');
  const settings = {
    STEP: 'check',
    FILE: 'first.backup',
    BACKUPS: path,
    CLUSTER_ID: 'evenkeel',
    PODS: 'evenkeel-0',
    DOMAIN,
  };
  return shell(job.replaceAll(':7401', `:${port}`), { ...settings, ...more });
}

const saved = () => readdirSync(path).filter((name) => name.startsWith('before-restore-'));
let node;

beforeAll(async () => {
  writeFileSync(join(path, 'evenkeel'), `#!/bin/sh\nexec "${process.execPath}" "${MAIN}" "$@"\n`, {
    mode: 0o755,
  });
  await shell(
    'evenkeel security init --dir secrets --members evenkeel-0=evenkeel-0 --hosts evenkeel.prod.svc',
  );
  const keys = 'secrets/member/evenkeel-0';
  const flags =
    `serve --node-id evenkeel-0 --cluster-id evenkeel --members evenkeel-0=127.0.0.1:${peerPort} --listen 127.0.0.1:${port} ` +
    `--data-dir data --initial-cluster-state new --tls-dir ${keys} --admin-verifier-file ${keys}/admin.verifier ` +
    `--allowed-hosts evenkeel-0.${DOMAIN}`;
  node = spawn(process.execPath, [MAIN, ...flags.split(' ')], { cwd: path, stdio: 'ignore' });
  const backup = `evenkeel backup first.backup --endpoints evenkeel.prod.svc:${port}`;
  await until('a backup', async () => (await shell(backup)).code === 0);
});

afterAll(async () => {
  node?.kill('SIGKILL');
  await remove();
});

it('a node that answers and cannot be saved stops the restore, unless its state is given up', async () => {
  const stranger = { EVENKEEL_TOKEN_FILE: '', EVENKEEL_TOKEN: 'not-a-token' };
  expect(await check(stranger)).toEqual({ code: 1, text: expect.stringContaining('--unsaved evenkeel-0') });
  expect((await check({ ...stranger, UNSAVED: 'evenkeel-1' })).code).toBe(1);
  expect((await check({ ...stranger, UNSAVED: 'evenkeel-1 evenkeel-0' })).code).toBe(0);
  expect(saved()).toEqual([]);
});

it('a node is saved through its own name, which its certificate lacks', async () => {
  expect((await shell(`evenkeel cluster status --endpoints evenkeel-0.${DOMAIN}:${port}`)).text).toContain(
    'its certificate',
  );
  expect(await check()).toMatchObject({ code: 0 });
  expect(saved()).toHaveLength(1);
});

it('the restore goes on without a node that does not run', async () => {
  node.kill('SIGKILL');
  await once(node, 'exit');
  expect(await check()).toEqual({ code: 0, text: expect.stringContaining('evenkeel-0 does not run') });
});

it('a running pod that the job cannot find stops the restore', async () => {
  const hidden = { PODS: 'evenkeel-0', DOMAIN: 'hidden.invalid' };
  expect((await check(hidden)).code).toBe(0);
  const stopped = { code: 1, text: expect.stringContaining('--unsaved evenkeel-0') };
  expect(await check({ ...hidden, RUNNING: 'evenkeel-0 evenkeel-1' })).toEqual(stopped);
});
