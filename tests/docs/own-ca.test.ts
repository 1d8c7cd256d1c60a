import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { runCli } from '../support/worlds/cli.ts';
import { lacksProgram, needs } from '../support/processes/installed.ts';
import { SecuredNodes } from '../support/worlds/secured-nodes.ts';

test('a node starts with the files that docs/reference/security.md makes with openssl, and its admin gets in', async (context) => {
  needs(context, 'openssl');
  if (!/^OpenSSL [3-9]/.test(execFileSync('openssl', ['version']).toString()))
    lacksProgram(context, 'needs OpenSSL 3');
  const page = readFileSync(new URL('../../docs/reference/security.md', import.meta.url), 'utf8');
  const nodes = new SecuredNodes();
  context.onTestFinished(() => nodes.stop());
  const at = (file: string): string => join(nodes.directory, file);
  execFileSync('sh', ['-ec', /```sh\n(umask[^`]*)/.exec(page)?.[1] ?? ''], {
    cwd: nodes.directory,
    stdio: 'pipe',
  });
  await nodes.start(1, { clusterId: 'prod', tlsDir: at('n1'), clientTls: 'accept' });
  const command = ['security', 'token', 'list', '--endpoints', nodes.address(), '--ca', at('ca.crt')];
  expect((await runCli(command)).code).toBe(77);
  expect((await runCli([...command, '--cert', at('ann/tls.crt'), '--key', at('ann/tls.key')])).code).toBe(0);
});
