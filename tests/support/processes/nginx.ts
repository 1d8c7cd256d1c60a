import { spawn } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { findProgram } from './installed.ts';

export const NGINX = findProgram('nginx');

/** Returns the errors that nginx has logged, apart from those about backends that do not run. */
export function nginxErrors(directory: string): string {
  const lines = readFileSync(join(directory, 'nginx.log'), 'utf8').split('\n');
  return lines.filter((line) => !line.includes('connect() failed (111')).join('\n');
}

/** Runs nginx until the test ends. It keeps its connections, and is never told which of the backends run. */
export function startNginx(directory: string, port: number, backends: readonly number[]): void {
  const temporary = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(
    (kind) => `${kind}_temp_path ${kind};`,
  );
  const settings = `
    daemon off; master_process off; pid nginx.pid; error_log nginx.log;
    events { worker_connections 4096; }
    http {
      access_log off; client_max_body_size 0; ${temporary.join(' ')}
      map $http_upgrade $upgrade { default upgrade; '' ''; }
      upstream app {
        ${backends.map((backend) => `server 127.0.0.1:${backend} max_fails=0;`).join(' ')}
        keepalive 32; keepalive_timeout 4s;
      }
      server {
        listen 127.0.0.1:${port};
        location / {
          proxy_pass http://app; proxy_http_version 1.1; proxy_buffering off; proxy_request_buffering off;
          proxy_set_header Host $http_host; proxy_set_header Upgrade $http_upgrade; proxy_set_header Connection $upgrade;
        }
      }
    }`;
  writeFileSync(join(directory, 'nginx.conf'), settings);
  const nginx = spawn(NGINX!, ['-p', directory, '-c', 'nginx.conf', '-e', 'nginx.log'], { stdio: 'ignore' });
  onTestFinished(() => void nginx.kill('SIGKILL'));
}
