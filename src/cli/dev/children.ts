import { spawn, type ChildProcess } from 'node:child_process';
import { createWriteStream } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { createInterface } from 'node:readline';
import { EvenkeelError } from '../../errors.ts';
import { timedOut } from '../../platform/give-up.ts';
import type { Demo } from '../../wire/index.ts';
import { CREDENTIAL_VARIABLES } from '../framework/connection.ts';
import { CHILD_VARIABLE, serveDemo } from './demo-channel.ts';

const STOP_TIMEOUT_MS = 5_000;
/** How many lines of a child's log an error shows. */
const LINES_OF_LOG = 5;

/** One process of this same program. */
export class Child {
  readonly name: string;
  readonly logPath: string;
  readonly #process: ChildProcess;
  readonly #exited: Promise<void>;
  /** Where the child listens, once it has said that it is ready. */
  address: string | null = null;

  /** @param demo - handles the console's buttons, if the child is a node. */
  constructor(name: string, args: readonly string[], logPath: string, demo?: Demo) {
    this.name = name;
    this.logPath = logPath;
    const [main = ''] = process.argv.slice(1);
    const extension = import.meta.filename.endsWith('.ts') ? '.ts' : '.js';
    const preload = new URL(`./exit-with-parent${extension}`, import.meta.url);
    const child = spawn(process.execPath, [...process.execArgv, '--import', preload.href, main, ...args], {
      stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
      // The credential variables are cleared, since the user's shell may have those of another cluster.
      env: {
        ...process.env,
        ...Object.fromEntries(CREDENTIAL_VARIABLES.map((name) => [name, undefined])),
        [CHILD_VARIABLE]: demo && '1',
      },
      // The child is detached so that Ctrl-C reaches only `dev`, which stops the brokers before the nodes.
      detached: true,
    });
    // On a full disk the rest of the log is dropped.
    child.stderr
      ?.pipe(createWriteStream(this.logPath, { flags: 'a' }))
      .on('error', () => child.stderr?.resume());
    this.#process = child;
    if (demo !== undefined) serveDemo(child, demo);
    this.#exited = new Promise((resolve) => {
      child.once('exit', () => resolve());
      child.once('error', () => resolve());
    });
    if (child.stdout === null) return;
    createInterface(child.stdout).on('line', (line) => {
      this.address ??= /^ready .*listen=(\S+)/.exec(line)?.[1] ?? null;
    });
  }

  get running(): boolean {
    return this.#process.exitCode === null && this.#process.signalCode === null;
  }

  /** Rejects with `internal` and the end of its log if the child has ended. */
  async check(): Promise<void> {
    if (this.running) return;
    const log = await readFile(this.logPath, 'utf8').catch(() => '');
    const last = log.trimEnd().split('\n').slice(-LINES_OF_LOG).join('\n');
    throw new EvenkeelError('internal', `${this.name} ended during the start; see ${this.logPath}:\n${last}`);
  }

  /** Ends the process as a crash would. */
  kill(): Promise<void> {
    this.#process.kill('SIGKILL');
    return this.#exited;
  }

  /** Resolves with an error if the process had to be killed. */
  async stop(): Promise<EvenkeelError | null> {
    if (!this.running) return null;
    this.#process.kill('SIGTERM');
    const timer = setTimeout(() => this.#process.kill('SIGKILL'), STOP_TIMEOUT_MS);
    await this.#exited;
    clearTimeout(timer);
    if (this.#process.signalCode !== 'SIGKILL') return null;
    const wait = {
      until: 'it has stopped in order',
      undone: `${this.name} still ran`,
      afterwards: 'dev killed it',
    };
    return timedOut(wait, STOP_TIMEOUT_MS);
  }
}
