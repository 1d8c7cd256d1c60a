import { createSystemClock } from '../../../src/platform/clock.ts';
import { buildProgram, runProgram, type CliCommand, type CliEnvironment } from '../../../src/cli/index.ts';
import { EvenkeelError } from '../../../src/errors.ts';
import { createWebSocketNet } from '../../../src/platform/net/websocket-net.ts';

const SERVE = {
  name: 'serve',
  summary: 'run one control-plane node',
  load: async () => (await import('../../../src/serve.ts')).defineServe,
};

export interface CliRun {
  readonly code: number;
  readonly out: string;
  readonly note: string;
}

export interface CliOptions {
  readonly env?: Readonly<Record<string, string>>;
  readonly files?: Readonly<Record<string, string>>;
  /** Replaces parts of the environment, for example to act like a terminal. */
  readonly environment?: Partial<CliEnvironment>;
  /** Gets a function that acts like SIGINT. */
  readonly onStart?: (interrupt: () => void, seen: () => CliRun) => void;
}

/** Runs a command line in this process, over real sockets. */
export async function runCli(args: readonly string[], options: CliOptions = {}): Promise<CliRun> {
  let out = '';
  let note = '';
  const interrupts = new Set<(signal: string) => void>();
  const environment: CliEnvironment = {
    net: createWebSocketNet(),
    clock: createSystemClock(),
    env: options.env ?? {},
    out: (text) => void (out += text),
    flush: async () => {},
    note: (text) => void (note += text),
    terminal: false,
    size: () => ({ columns: 80, rows: 24 }),
    status: null,
    ask: null,
    async readText(path) {
      const text = options.files?.[path];
      if (text === undefined) throw new EvenkeelError('not_found', `no such file: ${path}`);
      return text;
    },
    onInterrupt(callback) {
      interrupts.add(callback);
      return () => void interrupts.delete(callback);
    },
    onOutputLost() {},
    ...options.environment,
  };
  const interrupt = (): void => {
    for (const callback of interrupts) callback('SIGINT');
  };
  options.onStart?.(interrupt, () => ({ code: -1, out, note }));
  const code = await runProgram(
    buildProgram(environment, [SERVE]),
    ['node', 'evenkeel', ...args],
    environment,
  );
  return { code, out, note };
}

/** Every command that does something, with its words: `broker drain`, `plan`. They cannot be run. */
export async function allCommands(): Promise<[string, CliCommand][]> {
  const nouns = buildProgram({} as CliEnvironment, [SERVE]).commands.filter(
    (noun) => noun.description() !== '',
  );
  await Promise.all(nouns.map((noun) => noun.loadAll()));
  const leaves = (command: CliCommand): CliCommand[] =>
    command.commands.length === 0 ? [command] : command.commands.flatMap(leaves);
  return nouns.flatMap(leaves).map((command) => [command.path, command]);
}
