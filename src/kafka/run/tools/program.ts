import { spawn } from 'node:child_process';
import { closeSync, openSync } from 'node:fs';
import { invalid } from '../../words.ts';
import type { ToolResult } from './failures.ts';

export const IS_WINDOWS = process.platform === 'win32';
/**
 * How long a tool may run before it is killed as hung. The tools give up by themselves after a minute without
 * an answer.
 */
const TIMEOUT_MS = 10 * 60_000;
/**
 * How long to wait for the remaining output of a killed tool. A killed wrapper may leave a child that keeps
 * the pipes open.
 */
const LAST_WORDS_MS = 1_000;

interface ProgramOptions {
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly signal: AbortSignal | undefined;
  /**
   * A file to use as the program's standard input. Node's pipes are sockets, which the program could not open
   * as /dev/stdin.
   */
  readonly input?: string | undefined;
}

/**
 * Returns the line for `cmd.exe`, without which Windows runs no batch file.
 * @throws EvenkeelError `invalid_argument` for a character that quotes do not protect there
 */
export function windowsCommandLine(words: readonly string[]): string {
  const unsafe = words.find((word) => /["%\r\n]/.test(word));
  if (unsafe !== undefined) throw invalid(`Windows cannot pass ${unsafe} to a tool: it contains " or %`);
  return words.map((word) => (/^[\w.:-]+$/.test(word) ? word : `"${word}"`)).join(' ');
}

/** Runs a program to its end, or until the signal ends it. */
export function runProgram(
  words: readonly string[],
  { env, signal, input }: ProgramOptions,
): Promise<ToolResult> {
  const [command = '', ...args] = IS_WINDOWS ? [windowsCommandLine(words)] : words;
  const stdin = input === undefined ? 'ignore' : openSync(input, 'r');
  const child = spawn(command, args, {
    env,
    signal,
    shell: IS_WINDOWS,
    stdio: [stdin, 'pipe', 'pipe'],
    timeout: TIMEOUT_MS,
  });
  if (stdin !== 'ignore') closeSync(stdin);
  let stdout = '';
  let stderr = '';
  child.stdout!.setEncoding('utf8').on('data', (text: string) => (stdout += text));
  child.stderr!.setEncoding('utf8').on('data', (text: string) => (stderr += text));
  return new Promise((settle) => {
    const closePipes = (): void => [child.stdout!, child.stderr!].forEach((pipe) => pipe.destroy());
    child.on('error', (error) => {
      closePipes();
      settle({ isOk: false, stdout: '', stderr: error.message });
    });
    child.once('exit', (_code, by) => by !== null && setTimeout(closePipes, LAST_WORDS_MS).unref());
    child.once('close', (code, by) => {
      const ending = child.killed
        ? `it has not ended within ${TIMEOUT_MS / 60_000} minutes`
        : `it was ended by ${by}`;
      settle({ isOk: code === 0, stdout, stderr, ...(by !== null && { ending }) });
    });
  });
}
