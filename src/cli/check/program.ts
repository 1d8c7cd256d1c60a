import { spawn, type ChildProcessWithoutNullStreams } from 'node:child_process';
import { accessSync, constants, statSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { createInterface } from 'node:readline';
import { EvenkeelError } from '../../errors.ts';
import { quote } from '../../platform/text/printable.ts';

const LINES_KEPT = 15;
const MAX_LINE_LENGTH = 500;

type Env = Readonly<Record<string, string | undefined>>;

/** One process of the checked command, with any processes that it starts. */
export class Program {
  /** The last lines of the process's output, apart from its answers. */
  readonly output: string[] = [];
  /** How the process has ended, such as `code 1`, or `null` while it runs. */
  end: string | null = null;
  /** The shards that the process has printed for `EVENKEEL_CHECK_KEYS`, or `null` if it has not. */
  shardsOfKeys: number[] | null = null;
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #questions: ((answer: string | null) => void)[] = [];

  constructor([file = '', ...args]: readonly string[], env: Env) {
    // The child gets its own process group, so that signals also reach a program behind a shell or npx.
    this.#child = spawn(file, args, { env, detached: true });
    this.#child.once('error', (error) => this.#ended(error.message));
    this.#child.once('close', (code, signal) => this.#ended(signal ?? `code ${code}`));
    // Writing a question to a process that has just ended fails, which is ignored.
    this.#child.stdin.on('error', () => {});
    createInterface(this.#child.stderr).on('line', (line) => this.#keep(line));
    createInterface(this.#child.stdout).on('line', (line) => {
      const answer = /^serving((?:\s+\S+=\d+)*)\s*$/.exec(line)?.[1];
      const shards = /^shards-of-keys((?:\s+-?\d+)+)\s*$/.exec(line)?.[1];
      if (answer !== undefined) this.#questions.shift()?.(answer);
      else if (shards !== undefined) this.shardsOfKeys = shards.trim().split(/\s+/).map(Number);
      else this.#keep(line);
    });
  }

  /**
   * Asks the process what it serves. Resolves with the epoch of each shard, or with `null` if the process
   * ends first.
   */
  async ask(): Promise<Map<string, number> | null> {
    if (this.end !== null) return null;
    this.#child.stdin.write('serving?\n');
    const answer = await new Promise<string | null>((resolve) => this.#questions.push(resolve));
    if (answer === null) return null;
    return new Map(
      Array.from(answer.matchAll(/(\S+)=(\d+)/g), ([, shard = '', epoch]) => [shard, Number(epoch)]),
    );
  }

  signal(signal: NodeJS.Signals): void {
    const { pid } = this.#child;
    try {
      if (pid !== undefined && this.end === null) process.kill(-pid, signal);
    } catch {
      // The signal fails if the group's last process has just ended.
    }
  }

  #keep(line: string): void {
    if (this.output.push(line.slice(0, MAX_LINE_LENGTH)) > LINES_KEPT) this.output.shift();
  }

  #ended(how: string): void {
    this.end ??= how;
    for (const resolve of this.#questions.splice(0)) resolve(null);
  }
}

/** @throws `not_found` unless a shell would find this program. */
export function checkRunnable(file: string, env: Env): void {
  const places = file.includes('/')
    ? [file]
    : (env['PATH'] ?? '').split(delimiter).map((at) => join(at, file));
  if (places.some(isExecutable)) return;
  const advice = 'give a program and its arguments as separate words, as in `-- python3 worker.py`';
  throw new EvenkeelError('not_found', `cannot run ${quote(file)}: ${advice}`);
}

function isExecutable(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return statSync(path).isFile();
  } catch {
    return false;
  }
}
