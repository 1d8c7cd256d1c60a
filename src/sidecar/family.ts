// Runs the program, so that none of its processes outlives the sidecar. The cluster hears of the sidecar's death in two ways,
// and both come after the program's end: from an exit listener of the library, which runs last, and from the next sidecar
// with the same id, which waits for that end.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readlinkSync } from 'node:fs';
import { extname } from 'node:path';
import { fileURLToPath } from 'node:url';
import { EvenkeelError } from '../errors.ts';
import type { Clock } from '../platform/clock.ts';
import { withInheritedMask } from '../platform/process/harden.ts';
import { sleep, within } from '../platform/waits.ts';
import { endFamily, listProcesses, MARK_VARIABLE, signal } from './processes.ts';

/**
 * Nothing runs in a sidecar that gets SIGKILL, but its end closes the pipe to this shell. A waiting shell costs far less
 * memory than a second Node.js.
 */
const WATCHDOG = `trap '' HUP INT TERM; read leader; read end; exec "$0" "$1" "\${leader:-0}"`;
/** How long the watchdog of an earlier sidecar gets for its work, ms. It knows more than its successor: the command's session. */
const WATCHDOG_MS = 2_000;
/** How long the program may take to exit after SIGTERM, ms. Its shards are closed by then. */
const TERMINATE_MS = 3_000;

export interface Family {
  /** The id of the command's own process. */
  readonly pid: number;
  /** Resolves with a description of the end of the command's own process. */
  readonly ended: Promise<string>;
  /** Asks the program to exit, and waits for that a while. What is left ends with this process. */
  terminate(): Promise<void>;
}

/** Starts a command with these further variables. */
export async function startFamily(
  id: string,
  [file = '', ...args]: readonly string[],
  variables: Readonly<Record<string, string>>,
  clock: Clock,
): Promise<Family> {
  // A process id means something only in its own namespace.
  const namespace = process.platform === 'linux' ? readlinkSync('/proc/self/ns/pid') : '';
  const prefix = `${id} ${namespace} `;
  await endOrphans(prefix, clock);
  const mark = `${prefix}${process.pid}`;
  const ender = fileURLToPath(new URL(`./end-family${extname(import.meta.url)}`, import.meta.url));
  const watchdog = spawn('/bin/sh', ['-c', WATCHDOG, process.execPath, ender], {
    env: { [MARK_VARIABLE]: mark },
    stdio: ['pipe', 'ignore', 'ignore'],
    detached: true,
  });
  await once(watchdog, 'spawn');
  // In a session of its own, the program does not get the Ctrl-C that begins the hand-over.
  const child = withInheritedMask(() =>
    spawn(file, args, {
      env: { ...process.env, ...variables, [MARK_VARIABLE]: mark },
      stdio: ['ignore', 'inherit', 'inherit'],
      detached: true,
    }),
  );
  const { pid = 0 } = child;
  watchdog.stdin.on('error', () => {}).write(`${pid}\n`);
  process.on('exit', () => {
    // SIGKILL keeps the library from reporting a death while a part of the program may still work.
    if (!endFamily(mark, pid)) process.kill(process.pid, 'SIGKILL');
  });
  const ended = new Promise<string>((resolve) => {
    child.on('error', ({ message }) => resolve(`the program cannot be started: ${message}`));
    child.on('exit', (code, name) => resolve(`the program has ended with ${name ?? `exit code ${code}`}`));
  });
  const unwatched = once(watchdog, 'exit').then(() => 'the watchdog of the program has ended');
  return {
    pid,
    ended: Promise.race([ended, unwatched]),
    async terminate() {
      signal(-pid, 'SIGTERM');
      await within(clock, TERMINATE_MS, ended, () => {});
    },
  };
}

/** Waits until nothing is left of the programs of dead sidecars with this prefix in their marks. */
async function endOrphans(prefix: string, clock: Clock): Promise<void> {
  const endMs = clock.now() + WATCHDOG_MS;
  for (; ; await sleep(clock, 20)) {
    const all = listProcesses();
    const living = new Set(all.map(({ pid }) => `${prefix}${pid}`));
    const marks = all.flatMap(({ mark }) =>
      mark?.startsWith(prefix) === true && !living.has(mark) ? mark : [],
    );
    if (marks.length === 0) return;
    if (clock.now() < endMs || [...new Set(marks)].every((mark) => endFamily(mark, 0))) continue;
    throw new EvenkeelError(
      'conflict',
      'the program of an earlier sidecar with this id still runs, and cannot be ended',
    );
  }
}
