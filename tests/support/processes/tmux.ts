import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { until } from './cluster.ts';

/** A shell in a real terminal, on a tmux server of its own. It starts in the root of the repository. */
export class Tmux {
  readonly #directory = mkdtempSync(join(tmpdir(), 'evenkeel-tmux-'));
  readonly #server = ['-u', '-f', '/dev/null', '-S', join(this.#directory, 'socket')];

  /** When `shows` last began to look in vain: the text that it found came later. From `performance.now`. */
  missedAtMs = 0;

  constructor(columns: number, rows: number) {
    this.#run(
      'new-session',
      '-d',
      '-c',
      join(import.meta.dirname, '../../..'),
      'sh',
      ';',
      'set',
      'status',
      'off',
    );
    this.resize(columns, rows);
  }

  resize(columns: number, rows: number): void {
    this.#run('resize-window', '-x', String(columns), '-y', String(rows));
  }

  /** Sends texts and keys such as `Enter` and `C-c`. */
  type(...keys: readonly string[]): void {
    this.#run('send-keys', ...keys);
  }

  /** Waits until the visible text matches, and returns it. */
  shows(pattern: RegExp): Promise<string> {
    return until(String(pattern), async () => {
      const nowMs = performance.now();
      const text = this.#run('capture-pane', '-p');
      if (pattern.test(text)) return text;
      this.missedAtMs = nowMs;
      throw new Error(`the terminal shows:\n${text}`);
    });
  }

  /** Whether the cursor is visible on the normal screen. */
  get isRestored(): boolean {
    return this.#run('display', '-p', '#{cursor_flag} #{alternate_on}') === '1 0';
  }

  close(): void {
    spawnSync('tmux', [...this.#server, 'kill-server']);
    rmSync(this.#directory, { recursive: true, force: true });
  }

  #run(...args: readonly string[]): string {
    const env = { PATH: process.env['PATH'], LANG: 'C.UTF-8' };
    return execFileSync('tmux', [...this.#server, ...args], { encoding: 'utf8', env }).trimEnd();
  }
}
