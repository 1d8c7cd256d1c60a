import { accessSync, constants, statSync } from 'node:fs';
import { basename, delimiter, join, resolve } from 'node:path';
import { EvenkeelError } from '../../../errors.ts';
import { BROKER_SILENT, SLOW_MS, UNREACHABLE } from '../call-failure.ts';
import type { ClientOptions } from '../client.ts';
import type { ToolResult } from './failures.ts';
import { IS_WINDOWS, runProgram } from './program.ts';

const TOOLS = [
  'kafka-topics',
  'kafka-reassign-partitions',
  'kafka-leader-election',
  'kafka-configs',
  'kafka-log-dirs',
  'kafka-broker-api-versions',
] as const;
export type Tool = (typeof TOOLS)[number];

/**
 * The tools that a run cannot do without. If one of the others is missing, the run says what it cannot do.
 */
const NEEDED_TO_RUN = TOOLS.slice(0, 3);

const REQUEST_FLAGS = ['--reassignment-json-file', '--path-to-json-file'];
const UNREADABLE = /Unable to read|NoSuchFile|FileNotFound|AccessDenied|No such file|Permission denied/i;
const BY_INPUT =
  "the tools cannot read the plan's directory, so they get each request on standard input. A wrapper must pass that on, as kubectl exec -i and docker exec -i do";
/**
 * The most characters in one argument. Windows allows 8,191 in a command line, and Kafka's class path takes
 * part of that.
 */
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

/**
 * Finds the tools of Apache Kafka, which end in `.sh` or `.bat`, or those of Confluent.
 * @throws EvenkeelError `not_found`
 */
export function findTools(options: ClientOptions, needed: readonly Tool[] = NEEDED_TO_RUN): FoundTools {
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
      `cannot find ${missing} in ${kafkaBin ?? 'the PATH'}: give the directory of Kafka's tools with --kafka-bin or KAFKA_BIN, or do without them with --via direct. Nothing was changed`,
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
  const start = async (
    tool: Tool,
    args: readonly string[],
    signal?: AbortSignal,
    input?: string,
  ): Promise<ToolResult> => {
    const timer = clock.setTimeout(() => {
      note(
        `${[tool, ...args.slice(0, 1)].join(' ')} has not answered for ${SLOW_MS / 1_000} s. ${hasReached ? BROKER_SILENT : UNREACHABLE}`,
      );
    }, SLOW_MS);
    const result = await runProgram(commandOf(tool, args), { env, signal, input }).finally(() =>
      clock.clearTimeout(timer),
    );
    hasReached ||= result.isOk;
    return result;
  };
  return { commandOf, has: (tool) => paths.get(tool) !== undefined, run: withRequestsOnInput(start, note) };
}

/**
 * Wraps `start` so that request files go to standard input once a tool fails to read one, as a tool in a
 * container does. That failure comes before any change, and Kafka's `Utils.readFileAsString` reads a pipe as
 * well as a file.
 */
function withRequestsOnInput(
  start: (tool: Tool, args: readonly string[], signal?: AbortSignal, input?: string) => Promise<ToolResult>,
  note: ClientOptions['note'],
): Tools['run'] {
  let seesFiles = true;
  return async (tool, args, signal) => {
    const at = args.findIndex((arg) => REQUEST_FLAGS.includes(arg)) + 1;
    if (at === 0) return start(tool, args, signal);
    const file = args[at]!;
    if (seesFiles) {
      const result = await start(tool, args, signal);
      const lines = `${result.stdout}\n${result.stderr}`.split('\n');
      if (!lines.some((line) => line.includes(basename(file)) && UNREADABLE.test(line))) return result;
      seesFiles = false;
      note(BY_INPUT);
    }
    return start(tool, args.with(at, '/dev/stdin'), signal, file);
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
