import { spawn } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { until } from './cluster.ts';
import { findProgram } from './installed.ts';

/** Runs HAProxy in front of one server until the test ends. Its buffer takes heads as large as the sidecar does. */
export async function startHaproxy(directory: string, port: number, backend: number): Promise<void> {
  const settings = `
global
  tune.bufsize 131072
  maxconn 200
listen app
  mode http
  option forwardfor
  option http-server-close
  timeout connect 60s
  timeout client 60s
  timeout server 60s
  bind 127.0.0.1:${port}
  server program 127.0.0.1:${backend}
`;
  const file = join(directory, 'haproxy.cfg');
  writeFileSync(file, settings);
  const haproxy = spawn(findProgram('haproxy')!, ['-db', '-f', file], { stdio: 'ignore' });
  onTestFinished(() => void haproxy.kill('SIGKILL'));
  await until('HAProxy', async () => (await fetch(`http://127.0.0.1:${port}/`)).ok);
}
