import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { expect, it, onTestFinished } from 'vitest';

const PRELOAD = new URL('../../../../src/cli/dev/exit-with-parent.ts', import.meta.url).href;
/** Loads the module only once the parent's end of the channel is closed, and then runs until it is ended. */
const CHILD = `
  const begin = () => import(${JSON.stringify(PRELOAD)}).then(() => setInterval(() => {}, 1_000));
  if (process.connected) process.once('disconnect', begin); else begin();
`;

it('a child of dev ends though its parent ended before the child was ready to notice', async () => {
  const child = spawn(process.execPath, ['-e', CHILD], {
    stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
  });
  onTestFinished(() => void child.kill('SIGKILL'));
  child.disconnect();
  const [code, signal] = await once(child, 'exit');
  expect([code, signal]).toEqual([null, 'SIGTERM']);
});
