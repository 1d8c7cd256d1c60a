import { spawn, type ChildProcessWithoutNullStreams } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { createInterface } from 'node:readline';
import { MAIN } from '../support/processes/cluster.ts';
import type { Command } from './blocks.ts';
import { ROOT } from '../../scripts/reference/pages.ts';

const END = 'end of the command: ';

/** A reader's shell, in a new home with the package installed and its examples at hand. */
export class Shell {
  readonly directory = mkdtempSync(join(tmpdir(), 'evenkeel-docs-'));
  readonly #bash: ChildProcessWithoutNullStreams;
  readonly #lines: AsyncIterator<string>;
  readonly #exited: Promise<unknown>;

  constructor(env: Readonly<Record<string, string>>) {
    const bin = join(this.directory, 'node_modules', '.bin');
    mkdirSync(bin, { recursive: true });
    symlinkSync(MAIN, join(bin, 'evenkeel'));
    symlinkSync(ROOT, join(bin, '..', 'evenkeel'));
    mkdirSync(join(bin, '..', '@evenkeel'));
    symlinkSync(join(ROOT, 'dist', 'client'), join(bin, '..', '@evenkeel', 'client'));
    symlinkSync(join(ROOT, 'examples'), join(this.directory, 'examples'));
    // With `failglob` an unquoted `?` fails, as it does in zsh.
    this.#bash = spawn('bash', ['--norc', '-o', 'pipefail', '-O', 'failglob'], {
      cwd: this.directory,
      env: { PATH: `${bin}${delimiter}${process.env['PATH']}`, HOME: this.directory, ...env },
      detached: true,
    });
    this.#exited = once(this.#bash, 'exit');
    this.#lines = createInterface(this.#bash.stdout)[Symbol.asyncIterator]();
    this.#bash.stdin.write('exec 2>&1\n');
  }

  async run({ line, staysRunning }: Command): Promise<{ output: string; exitCode: number }> {
    const script = staysRunning
      ? `exec {out}< <(exec 2>/dev/null; ${line}\n); read -ru $out && echo "$REPLY"`
      : line;
    this.#bash.stdin.write(`{ ${script}\n} </dev/null\nprintf '\\n${END}%d\\n' $?\n`);
    let output = '';
    for (;;) {
      const next = await this.#lines.next();
      if (next.done === true) throw new Error(`the shell ended at: ${line}\n${output}`);
      if (next.value.startsWith(END)) return { output, exitCode: Number(next.value.slice(END.length)) };
      output += `${next.value}\n`;
    }
  }

  /** Ends the shell and everything that it started. */
  async close(): Promise<void> {
    const { pid, exitCode } = this.#bash;
    if (pid !== undefined && exitCode === null) process.kill(-pid, 'SIGKILL');
    await this.#exited;
    rmSync(this.directory, { recursive: true, force: true, maxRetries: 3 });
  }
}
