import { spawn } from 'node:child_process';
import { accessSync, constants, statSync } from 'node:fs';
import { delimiter, join, resolve } from 'node:path';
import { EvenkeelError } from '../../errors.ts';
import type { Clock } from '../../platform/clock.ts';
import { invalid } from '../words.ts';
import { BROKER_SILENT, UNREACHABLE, type ToolResult } from './failures.ts';

const TOOLS = [
  'kafka-topics',
  'kafka-reassign-partitions',
  'kafka-leader-election',
  'kafka-configs',
  'kafka-log-dirs',
  'kafka-broker-api-versions',
] as const;
export type Tool = (typeof TOOLS)[number];

/** A run does without the others, and says what it then cannot do. */
const NEEDED_TO_RUN = TOOLS.slice(0, 3);

/** A tool needs a few seconds to start. One that takes longer than this is named. */
const SLOW_MS = 15_000;
/** The tools give up by themselves after a minute without an answer. This limit is for one that hangs. */
const TOOL_TIMEOUT_MS = 10 * 60_000;
const IS_WINDOWS = process.platform === 'win32';
/** The longest argument. Windows allows 8,191 characters in a line, which Kafka's class path shares. */
export const MAX_LIST_CHARS = IS_WINDOWS ? 2_000 : 100_000;

/** Kafka's command-line tools, for one cluster. */
export interface Tools {
  has(tool: Tool): boolean;
  /** Runs a tool to its end, or until the signal ends it. It never rejects. */
  run(tool: Tool, args: readonly string[], signal?: AbortSignal): Promise<ToolResult>;
}

export interface FoundTools extends Tools {
  /** The program and the arguments that `run` starts. */
  commandOf(tool: Tool, args: readonly string[]): string[];
}

export interface ToolOptions {
  readonly bootstrapServer: string;
  /** The directory of the tools, or of the Kafka installation. Default: the PATH. */
  readonly kafkaBin?: string | undefined;
  readonly commandConfig?: string | undefined;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly clock: Clock;
  /** Gets a line about a tool that takes long. */
  readonly note: (text: string) => void;
}

/**
 * Finds the tools of Apache Kafka, which end in `.sh` or `.bat`, or those of Confluent.
 * @throws EvenkeelError `not_found`
 */
export function findTools(options: ToolOptions, needed: readonly Tool[] = NEEDED_TO_RUN): FoundTools {
  const { bootstrapServer, kafkaBin, commandConfig, env, clock, note } = options;
  const directories =
    kafkaBin === undefined
      ? (env['PATH'] ?? '').split(delimiter).filter((each) => each !== '')
      : ['.', 'bin', 'windows', 'bin/windows'].map((each) => resolve(kafkaBin, each));
  const endings = IS_WINDOWS ? ['.bat', '.cmd'] : ['.sh', ''];
  const paths = new Map(
    TOOLS.map((tool) => {
      const places = directories.flatMap((each) => endings.map((ending) => join(each, tool + ending)));
      return [tool, places.find(isProgram)];
    }),
  );
  const missing = needed.find((tool) => paths.get(tool) === undefined);
  if (missing !== undefined) {
    throw new EvenkeelError(
      'not_found',
      `cannot find ${missing} in ${kafkaBin ?? 'the PATH'}: give the directory of Kafka's tools with --kafka-bin or KAFKA_BIN. Nothing was changed`,
    );
  }
  const commandOf = (tool: Tool, args: readonly string[]): string[] => {
    const flag = tool === 'kafka-leader-election' ? '--admin.config' : '--command-config';
    const config = commandConfig === undefined ? [] : [flag, commandConfig];
    return [
      paths.get(tool) ?? `${tool}${endings[0]}`,
      '--bootstrap-server',
      bootstrapServer,
      ...args,
      ...config,
    ];
  };
  let hasReached = false;
  return {
    commandOf,
    has: (tool) => paths.get(tool) !== undefined,
    async run(tool, args, signal) {
      const timer = clock.setTimeout(() => {
        note(
          `${[tool, ...args.slice(0, 1)].join(' ')} has not answered for ${SLOW_MS / 1_000} s. ${hasReached ? BROKER_SILENT : UNREACHABLE}`,
        );
      }, SLOW_MS);
      const result = await runProgram(commandOf(tool, args), env, signal).finally(() =>
        clock.clearTimeout(timer),
      );
      hasReached ||= result.isOk;
      return result;
    },
  };
}

function isProgram(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return statSync(path).isFile();
  } catch {
    return false;
  }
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

function runProgram(
  words: readonly string[],
  env: ToolOptions['env'],
  signal: AbortSignal | undefined,
): Promise<ToolResult> {
  const [command = '', ...args] = IS_WINDOWS ? [windowsCommandLine(words)] : words;
  const child = spawn(command, args, {
    env,
    signal,
    shell: IS_WINDOWS,
    stdio: ['ignore', 'pipe', 'pipe'],
    timeout: TOOL_TIMEOUT_MS,
  });
  let stdout = '';
  let stderr = '';
  child.stdout.setEncoding('utf8').on('data', (text: string) => (stdout += text));
  child.stderr.setEncoding('utf8').on('data', (text: string) => (stderr += text));
  return new Promise((settle) => {
    // A wrapper that is killed may leave a child that keeps the pipes open.
    const abandon = (why: string): void => {
      child.stdout.destroy();
      child.stderr.destroy();
      settle({ isOk: false, stdout: '', stderr: why });
    };
    child.on('error', (error) => abandon(error.message));
    child.once('exit', (_code, by) => {
      if (by !== null)
        abandon(
          child.killed
            ? `it has not ended within ${TOOL_TIMEOUT_MS / 60_000} minutes`
            : `it was ended by ${by}`,
        );
    });
    child.once('close', (code) => settle({ isOk: code === 0, stdout, stderr }));
  });
}
