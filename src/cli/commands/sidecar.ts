import { once } from 'node:events';
import { InvalidArgumentError, Option } from 'commander';
import { resourceKey } from '../../../placement/model/fields/names.ts';
import { EvenkeelError } from '../../errors.ts';
import { isDialable, parseAddress, withPortOf } from '../../platform/net/address.ts';
import { describeThrown } from '../../platform/thrown.ts';
import type { SidecarOptions } from '../../sidecar/index.ts';
import { checkRunnable } from '../check/program.ts';
import { collectLabels, parseDuration, parsePositive, resourceArgument } from '../framework/arguments.ts';
import type { CliCommand } from '../framework/command.ts';
import { addConnectionOptions, resolveConnection } from '../framework/connection.ts';
import type { CliEnvironment } from '../framework/environment.ts';
import { CliExit } from '../framework/run.ts';

const LIMITS_GROUP = 'Time limits:';
const DRAIN_MS = 15_000;

interface Flags {
  readonly id: string;
  readonly listen: string;
  readonly resource: string;
  readonly shards: number;
  readonly keyPattern?: RegExp;
  readonly keyHeader?: string;
  readonly programPort?: number;
  readonly advertise?: string;
  readonly probeListen?: string;
  readonly tlsDir?: string;
  readonly ordered?: true;
  readonly release?: string;
  readonly clusterId?: string;
  readonly zone?: string;
  readonly weight?: number;
  readonly label?: Record<string, string>;
  readonly startTimeout?: number;
  readonly openTimeout?: number;
  readonly closeTimeout?: number;
  readonly requestTimeout?: number;
  readonly hangTimeout?: number;
  readonly handOverTimeout?: number;
  readonly waitTimeout?: number;
  readonly moveWait?: number;
  readonly stopWait?: number;
  readonly linger?: number;
  readonly drainTimeout?: number;
}

/** The flag, the description and the bounds in seconds of each time limit. */
const LIMITS = [
  ['start-timeout', 'how long the program may take to answer its first health check (60s)', 0, 3_600],
  ['open-timeout', 'how long the hook open may take (60s)', 0, 3_600],
  ['close-timeout', 'how long the hook close may take (5s)', 0, 60],
  ['request-timeout', 'how long the program may send nothing while a request is open (30s)', 0, 3_600],
  ['hang-timeout', 'how long the program may send nothing beyond those limits (5s)', 3, 3_600],
  ['hand-over-timeout', 'how long a hand-over waits for the requests of a shard (5s)', 0, 60],
  ['wait-timeout', 'how long a request waits for the owner of its key (18s)', 0, 3_600],
  [
    'move-wait',
    'how long a planned move waits for running requests, while the shard is served (5m)',
    0,
    3_600,
  ],
  ['stop-wait', 'how long a stop waits for running requests, while the shards are served (0s)', 0, 3_600],
  ['linger', 'how long a stop still takes requests after its hand-over (500ms)', 0, 3_600],
  [
    'drain-timeout',
    'how long a stop then waits for the answers that it passes on (15s, and never less than a hand-over)',
    DRAIN_MS / 1_000,
    3_600,
  ],
] as const;

export function defineSidecar(command: CliCommand, environment: CliEnvironment): void {
  command
    .argument('[command...]', 'the program and its arguments, after --; it listens on 127.0.0.1:$PORT')
    .example(
      'sidecar --id w1 --listen 127.0.0.1:8080 --resource visits --shards 16 --key-pattern ^/visits/([^/?]+) -- python3 app.py',
      'sidecar --id w1 --listen 10.0.0.7:8080 --resource carts --shards 64 --key-header x-cart --program-port 3000',
    )
    .addOption(new Option('--id <id>', 'id of the worker').env('EVENKEEL_ID').makeOptionMandatory())
    .requiredOption('--listen <host:port>', 'address for callers and other sidecars', parseListen)
    .requiredOption(
      '--resource <resource>',
      'name of the service; it is created if need be, and if the credentials allow that',
    )
    .requiredOption('--shards <n>', 'its number of shards', parsePositive)
    .option(
      '--key-pattern <regexp>',
      "the key is this pattern's one group in the path and query",
      parsePattern,
    )
    .addOption(
      new Option('--key-header <name>', 'the key is the value of this header')
        .argParser(parseHeaderName)
        .conflicts('keyPattern'),
    )
    .option(
      '--program-port <n>',
      "the program's port on 127.0.0.1 (a free one); required without a command",
      parsePort,
    )
    .option('--advertise <host[:port]>', 'address at which other sidecars reach this one (that of --listen)')
    .option('--probe-listen <host:port>', 'address for /livez, /readyz and /metrics', parseListen)
    .option('--tls-dir <dir>', 'directory with ca.crt, tls.crt and tls.key, for HTTPS at --listen')
    .option('--ordered', 'pass the requests of a key on one at a time')
    .option(
      '--release <version>',
      'version of the program; with it, a deploy tries a release before it moves shards',
    )
    .option('--cluster-id <id>', 'refuse any other cluster')
    .option('--zone <zone>', 'zone of the worker (a zone of its own)')
    .option('--weight <n>', 'its share of the shards, relative to other workers (1)', parsePositive)
    .option('--label <key=value>', 'label of the worker; repeatable', collectLabels(false));
  for (const [name, description, least, most] of LIMITS) {
    const option = new Option(`--${name} <duration>`, description).helpGroup(LIMITS_GROUP);
    command.addOption(option.argParser((text) => parseLimit(text, least, most)));
  }
  addConnectionOptions(command).action(async (words: string[]) => {
    const options = await optionsOf(command, words, environment);
    const { startSidecar } = await import('../../sidecar/index.ts');
    environment.onOutputLost(() => {});
    environment.out(`ready worker=${options.worker.id} listen=${await startSidecar(options)}\n`);
    await once(process, 'beforeExit');
    throw new CliExit(Number(process.exitCode ?? 0));
  });
}

async function optionsOf(
  command: CliCommand,
  words: readonly string[],
  environment: CliEnvironment,
): Promise<SidecarOptions> {
  const flags = command.opts<Flags>();
  const { id, listen, advertise, clusterId, release, weight, programPort = 0 } = flags;
  const key = flags.keyPattern ?? flags.keyHeader;
  if (key === undefined) throw usage('say where a request has its key: give --key-pattern or --key-header');
  if (words.length === 0 && programPort === 0)
    throw usage('give the program after --, or the --program-port of a program that runs already');
  if (!isDialable(advertise ?? withPortOf(listen.replace(/:\d+$/, ''), 'any:1')))
    throw usage(
      `other sidecars cannot dial ${advertise ?? listen}: give --advertise with this machine's address`,
    );
  if (words[0] !== undefined) checkRunnable(words[0], environment.env);
  const { net, endpoints, token, clock } = await resolveConnection(command, environment);
  // An empty zone counts as none, since a template leaves it empty for a machine without one.
  const traits = { release, weight, zone: flags.zone || undefined, labels: flags.label };
  const times = { handOverMs: flags.handOverTimeout, moveWaitMs: flags.moveWait, stopWaitMs: flags.stopWait };
  return {
    worker: { id, clusterId, ...traits, ...times, net, endpoints, token },
    clock,
    resource: resourceKey(resourceArgument(flags.resource, undefined)),
    shards: flags.shards,
    listen,
    advertise,
    probeListen: flags.probeListen,
    tlsDir: flags.tlsDir,
    key,
    ordered: flags.ordered ?? false,
    waitMs: flags.waitTimeout,
    exit: {
      lingerMs: flags.linger,
      drainMs: Math.max(flags.drainTimeout ?? DRAIN_MS, flags.handOverTimeout ?? 0),
    },
    command: words,
    programPort,
    limits: {
      startMs: flags.startTimeout ?? 60_000,
      openMs: flags.openTimeout ?? 60_000,
      closeMs: flags.closeTimeout ?? 5_000,
      requestMs: flags.requestTimeout ?? 30_000,
      hangMs: flags.hangTimeout ?? 5_000,
    },
    note: (line) => environment.note(`${line}\n`),
  };
}

function parseListen(text: string): string {
  if (parseAddress(text) !== null) return text;
  throw new InvalidArgumentError('It must be host:port, as in 10.0.0.7:8080.');
}

function parsePort(text: string): number {
  const port = parsePositive(text);
  if (port > 65_535) throw new InvalidArgumentError('It must be a port, from 1 to 65535.');
  return port;
}

function parsePattern(text: string): RegExp {
  let pattern: RegExp;
  try {
    pattern = new RegExp(text);
  } catch (error) {
    throw new InvalidArgumentError(`${describeThrown(error)}.`);
  }
  // With an empty alternative the pattern matches any text, and the match has an entry for each group.
  const groups = new RegExp(`${text}|`).exec('')!.length - 1;
  if (groups === 1) return pattern;
  throw new InvalidArgumentError(
    groups === 0
      ? "It needs a group around the key, as in '^/visits/([^/?]+)'."
      : `It has ${groups} groups, and only the key may be one. Begin the others with '(?:', as in '^/(?:v1|v2)/visits/([^/?]+)'.`,
  );
}

function parseHeaderName(text: string): string {
  if (/^[\w-]+$/.test(text)) return text.toLowerCase();
  throw new InvalidArgumentError('It must be the name of a header, such as x-customer.');
}

function parseLimit(text: string, leastSeconds: number, mostSeconds: number): number {
  const ms = parseDuration(text);
  if (ms < 1_000 * leastSeconds) throw new InvalidArgumentError(`It must be at least ${leastSeconds}s.`);
  if (ms > 1_000 * mostSeconds) throw new InvalidArgumentError(`It must be at most ${mostSeconds}s.`);
  return ms;
}

function usage(message: string): EvenkeelError {
  return new EvenkeelError('usage', message);
}
