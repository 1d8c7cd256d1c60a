import { isatty } from 'node:tty';
import type { Clock } from '../../platform/clock.ts';
import { createSystemClock } from '../../platform/clock.ts';
import { lazyNet } from '../../platform/net/lazy-net.ts';
import type { Net } from '../../platform/net/net.ts';
import { readTextFile } from '../../platform/encoding/text-file.ts';
import { printable } from '../../command/names.ts';
import { printableLines } from './output/output.ts';
import { openStandardOutput } from './output/standard-output.ts';

/** The exit code if standard output cannot be written. */
export const OUTPUT_FAILED = 1;

/**
 * The signals that ask a command to end in an orderly way. Without a listener, SIGHUP would end the process
 * at once, even under `nohup`.
 */
const INTERRUPTS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

/** Everything outside the process that a command uses. Tests replace it. */
export interface CliEnvironment {
  readonly net: Net;
  readonly clock: Clock;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Prints data to standard output. */
  readonly out: (data: string | Uint8Array) => void;
  /** Resolves once all output has left this process, or is on disk if it goes to a file. */
  readonly flush: () => Promise<void>;
  /** Prints messages to standard error. Control characters are escaped. */
  readonly note: (text: string) => void;
  /** Whether `out` is a terminal. */
  readonly terminal: boolean;
  /** Returns the present size of that terminal; 80 by 24 without one. */
  readonly size: () => { readonly columns: number; readonly rows: number };
  /** Replaces the last line of standard error. Null unless that is a terminal. */
  readonly status: ((line: string) => void) | null;
  /** Asks a question and resolves with the reply. Null unless standard input and error are a terminal. */
  readonly ask: ((question: string) => Promise<string>) | null;
  /** Reads a file's text; `-` is standard input. Rejects with `not_found`, `invalid_argument` or `limit_exceeded`. */
  readonly readText: (path: string, maxBytes?: number) => Promise<string>;
  /** Calls back at the first SIGINT, SIGTERM or SIGHUP. Returns a function that removes the callback. */
  readonly onInterrupt: (callback: (signal: string) => void) => () => void;
  /**
   * Makes a failed write to standard output call back with the system's error code, in place of ending the
   * process. It is for commands that can keep running without output.
   */
  readonly onOutputLost: (callback: (code: string) => void) => void;
}

/** Returns the environment of this process. */
export function processEnvironment(): CliEnvironment {
  let onLost: (code: string) => void = outputFailed;
  const output = openStandardOutput((code) => onLost(code));
  // A message that cannot be written must not end a command halfway.
  process.stderr.on('error', () => {});
  const canDraw = process.env['TERM'] !== 'dumb';
  return {
    net: lazyNet(),
    clock: createSystemClock(),
    env: process.env,
    out: (data) => output.write(data),
    flush: () => output.flush(),
    note: (data) => void process.stderr.write(printableLines(data)),
    terminal: isatty(1) && canDraw,
    size: () => ({ columns: process.stdout.columns || 80, rows: process.stdout.rows || 24 }),
    status: isatty(2) && canDraw ? status : null,
    ask: isatty(0) && isatty(2) ? ask : null,
    readText: readTextFile,
    onInterrupt(callback) {
      for (const signal of INTERRUPTS) process.once(signal, callback);
      return () => {
        for (const signal of INTERRUPTS) process.removeListener(signal, callback);
      };
    },
    onOutputLost: (callback) => void (onLost = callback),
  };
}

function status(line: string): void {
  // The line is cut to the terminal's width, because a wrapped line could not be replaced. Ctrl-C adds two
  // characters to it.
  process.stderr.write(`\r\u001b[2K${printable(line).slice(0, (process.stderr.columns || 80) - 3)}`);
}

function ask(question: string): Promise<string> {
  process.stderr.write(printable(question));
  return new Promise<string>((resolve) => {
    process.stdin
      .once('data', (line) => resolve(String(line)))
      .once('end', () => resolve(''))
      .resume();
  }).finally(() => process.stdin.pause());
}

/**
 * Ends the process after a failed write to standard output. A closed pipe, as in `| head`, does not count as
 * an error, but an incomplete file does.
 */
function outputFailed(code: string): never {
  if (code === 'EPIPE') process.exit(process.exitCode);
  process.stderr.write(`error: cannot write the output: ${code}; the output is not complete\n`);
  process.exit(OUTPUT_FAILED);
}
