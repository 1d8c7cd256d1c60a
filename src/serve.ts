import {
  CLIENT_VARIABLES,
  CliExit,
  demoOfParent,
  joinList,
  type CliCommand,
  type CliEnvironment,
} from './cli/index.ts';
import { createSystemClock } from './platform/clock.ts';
import { readServeConfig, SERVE_OPTIONS, type ServeConfig } from './config.ts';
import { SplitPlanner } from './control/index.ts';
import { createLevelDisk } from './platform/disk/leveldb-disk.ts';
import { ERRORS, EvenkeelError } from './errors.ts';
import { createLogger } from './platform/logging/logger.ts';
import { createProcessMetrics } from './metrics/index.ts';
import { createWebSocketNet } from './platform/net/websocket-net.ts';
import { onUncaughtError } from './platform/process/uncaught-errors.ts';
import { createSystemRandom } from './platform/random.ts';
import { didYouMean } from './platform/text/similar.ts';
import { unknownVariables } from './platform/process/variables.ts';
import { startNode, type RunningNode } from './server.ts';

/** The exit code of a node that has stopped itself, because of a failed disk or a broken invariant. */
const EXIT_STOPPED_ITSELF = 70;

/** The signal that told the node to stop. */
interface Interrupt {
  readonly signal: string;
}

/** Defines `evenkeel serve`, which runs one control-plane node until a signal stops it. */
export function defineServe(command: CliCommand, environment: CliEnvironment): void {
  command
    .usage('[options] --node-id <id> --cluster-id <id> --members <list> --data-dir <dir>')
    .example(
      'serve --node-id n1 --cluster-id demo --members n1=127.0.0.1:7501 --data-dir n1 --initial-cluster-state new',
    )
    .action(async (flags: Record<string, unknown>) => {
      throw new CliExit(await serve(readConfig(command, flags), environment));
    });
  for (const { flag, value, environment, description, fallback } of SERVE_OPTIONS) {
    const ending = fallback === null || fallback === '' ? '' : `; default ${fallback}`;
    const flags = value === null ? flag : `${flag} <${value}>`;
    const option = command.createOption(flags, `${description} (${environment}${ending})`);
    command.addOption(value === 'list' ? option.argParser(joinList) : option);
  }
}

/** Reports a missing or invalid option as a usage error, like every other command. */
function readConfig(command: CliCommand, flags: Readonly<Record<string, unknown>>): ServeConfig {
  try {
    return readServeConfig(flags, process.env);
  } catch (error) {
    if (!(error instanceof EvenkeelError)) throw error;
    const warnings = variableWarnings().map((warning) => `\nwarning: ${warning}`);
    return command.error(`error: ${error.message} (${error.code})${warnings.join('')}`);
  }
}

/**
 * Returns a warning for each unknown `EVENKEEL_` variable. A mistyped one would silently leave its option at
 * the default, for example a node without TLS.
 */
function variableWarnings(): string[] {
  const known = [...SERVE_OPTIONS.map(({ environment }) => environment), ...CLIENT_VARIABLES];
  return unknownVariables(process.env, known).map(
    ({ name, meant }) => `${name} is not a known variable; ${didYouMean(meant) ?? 'it has no effect'}`,
  );
}

async function serve(config: ServeConfig, environment: CliEnvironment): Promise<number> {
  const logger = createLogger({ level: config.logLevel, node: config.nodeId });
  for (const warning of variableWarnings()) logger.warn({}, warning);
  const interrupted = new Promise<Interrupt>((resolve) => {
    environment.onInterrupt((signal) => resolve({ signal }));
  });
  environment.onOutputLost((code) =>
    logger.warn({ code }, 'standard output cannot be written; the node continues without it'),
  );
  const { promise: fatal, resolve: stoppedItself } = Promise.withResolvers<Error>();
  const forget = onUncaughtError((error) => {
    logger.fatal({ error: error.message, stack: error.stack }, 'the node stops because of an internal error');
    stoppedItself(error);
  });
  const clock = createSystemClock();
  const starting = startNode({
    config,
    clock,
    net: createWebSocketNet(),
    disk: createLevelDisk(),
    random: createSystemRandom(),
    logger,
    planner: (state, feed, turns) => new SplitPlanner(state, feed, { clock: turns, log: logger }),
    processMetrics: createProcessMetrics(config.nodeId),
    demo: demoOfParent(),
    onFatal: stoppedItself,
  });
  const hasAuditFile = (config.access?.auditLog?.path ?? '-') !== '-';
  if (config.tls !== undefined || hasAuditFile) {
    // SIGHUP reloads the keys and does not stop the node, since tools that renew keys or rotate logs send it.
    // A failed start is reported below.
    const reload = (): void => void starting.then((node) => node.reloadKeys()).catch(() => {});
    process.removeAllListeners('SIGHUP').on('SIGHUP', reload);
  }
  let node: RunningNode | Interrupt | Error;
  try {
    node = await Promise.race([starting, interrupted, fatal]);
  } catch (error) {
    if (!(error instanceof EvenkeelError)) throw error;
    logger.fatal({ code: error.code }, error.message);
    return ERRORS[error.code].exit;
  }
  if (node instanceof Error) return exitOf(node);
  if ('signal' in node) {
    // The node still waits for its group and has acknowledged nothing, so it may simply exit.
    logger.info(node, 'stopping before the node is ready');
    return 0;
  }
  environment.out(`ready node=${config.nodeId} listen=${node.address}\n`);
  const ended = await Promise.race([fatal, interrupted]);
  if (!('signal' in ended)) return exitOf(ended);
  logger.info(ended, 'stopping');
  await node.stop();
  forget();
  return node.gaveUp === null ? 0 : exitOf(node.gaveUp);
}

/** Returns the exit code for the error that has stopped the node, such as its removal from the group. */
function exitOf(error: Error): number {
  return error instanceof EvenkeelError ? ERRORS[error.code].exit : EXIT_STOPPED_ITSELF;
}
