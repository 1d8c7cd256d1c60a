import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { gunzipSync } from 'node:zlib';
import { expect, it, onTestFinished } from 'vitest';

const SCRIPT = join(import.meta.dirname, '../../scripts/audit.mjs');
const ADVISORY = { id: 1, title: 'A flaw', url: 'a-flaw', severity: 'high', vulnerable_versions: '*' };

/** Runs the script against a registry that knows a flaw in one package; with `null`, one that has no audit. */
async function audit(flawed: string | null) {
  const asked: string[] = [];
  const registry = createServer((request, response) => {
    void buffer(request).then((body) => {
      if (flawed === null || !request.url!.endsWith('/advisories/bulk'))
        return response.writeHead(404).end('{}');
      asked.push(...Object.keys(JSON.parse(gunzipSync(body).toString())));
      return response.end(JSON.stringify(asked.includes(flawed) ? { [flawed]: [ADVISORY] } : {}));
    });
  });
  await once(registry.listen(0, '127.0.0.1'), 'listening');
  const home = mkdtempSync(join(tmpdir(), 'evenkeel-test-'));
  onTestFinished(() => {
    registry.close().closeAllConnections();
    rmSync(home, { recursive: true });
  });
  // None of the machine's settings, such as a proxy, apply.
  const env = {
    PATH: process.env['PATH'],
    HOME: home,
    npm_config_globalconfig: join(home, 'none'),
    npm_config_registry: `http://127.0.0.1:${(registry.address() as AddressInfo).port}/`,
    npm_config_update_notifier: 'false',
  };
  return new Promise<{ code: unknown; output: string; asked: string[] }>((resolve) => {
    execFile(process.execPath, [SCRIPT], { env }, (error, stdout, stderr) =>
      resolve({ code: error?.code ?? 0, output: stdout + stderr, asked }),
    );
  });
}

it('a flaw in a package of the console fails the audit', async () => {
  expect(await audit('preact')).toMatchObject({ code: 1, output: expect.stringContaining('A flaw') });
});

it('the audit covers what ships, and no build tool', async () => {
  const { code, asked } = await audit('vite');
  expect(code).toBe(0);
  expect(asked).toEqual(
    expect.arrayContaining(['@fontsource-variable/inter', 'marked', 'preact', 'zod', 'ws', 'abstract-level']),
  );
  expect(asked).not.toContain('vite');
});

it('a registry without an audit is reported, and fails nothing', async () => {
  expect(await audit(null)).toMatchObject({ code: 0, output: expect.stringContaining('NOT AUDITED') });
});
