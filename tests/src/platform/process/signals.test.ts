import { spawnSync } from 'node:child_process';
import { expect, it } from 'vitest';

const MODULE = new URL('../../../../src/platform/process/signals.ts', import.meta.url).href;

it('a signal goes to its listener, and ends the process with the exit code of a shell once there is none', () => {
  const script = `
    (await import('${MODULE}')).endOnUnhandledSignals();
    process.once('SIGINT', () => process.kill(process.pid, 'SIGTERM'));
    process.kill(process.pid, 'SIGINT');
    setTimeout(() => {}, 60_000);`;
  expect(spawnSync(process.execPath, ['--input-type=module', '-e', script]).status).toBe(143);
});
