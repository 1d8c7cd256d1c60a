import { InvalidArgumentError, Option } from 'commander';
import type { BrokerSettings } from '../../../../placement/model/index.ts';
import { ERRORS, EvenkeelError } from '../../../errors.ts';
import { LOG_LEVELS, type LogLevel } from '../../../platform/logging/levels.ts';
import { isDialable, parseAddress } from '../../../platform/net/address.ts';
import {
  collectLabels,
  parseCount,
  parseAnySize,
  parseDuration,
  parsePositive,
  parseSize,
} from '../../framework/arguments.ts';
import type { CliEnvironment } from '../../framework/environment.ts';
import { CliExit } from '../../framework/run.ts';
import { addConnectionOptions, resolveConnection } from '../../framework/connection.ts';
import type { CliCommand } from '../../framework/command.ts';
import { probeListenOptions } from './probes.ts';
import { MAX_STOPPING_MS } from '../../../../placement/model/broker/shutdown.ts';

/** The exit code after a failed disk, a damaged store or an internal error. */
const EXIT_STOPPED_ITSELF = 70;

interface RunOptions extends Partial<BrokerSettings> {
  readonly id: string;
  readonly clusterId: string;
  readonly dataDir: string;
  readonly listen: string;
  readonly advertise?: string;
  readonly tlsDir?: string;
  readonly copyTls?: 'require' | 'accept';
  readonly insecure?: true;
  readonly probeListen?: string;
  readonly label?: Record<string, string>;
  readonly copyRate?: number;
  readonly copyBandwidth?: number;
  readonly maxShardSize?: number;
  readonly seedRecords: number;
  readonly keepDropped?: number;
  readonly keepFree?: number;
  readonly deleteKept?: boolean;
  readonly shutdownTimeout?: number;
  readonly logLevel: LogLevel;
}

/** Adds `broker run`, which runs the reference broker in this process until a signal or a failure. */
export function addBrokerRun(noun: CliCommand, environment: CliEnvironment): void {
  const command = noun
    .command('run')
    .description('run a reference broker, for trials and tests')
    .example('broker run --id b4 --cluster-id dev --data-dir b4 --zone a')
    .requiredOption('--id <id>', 'id of the broker')
    .requiredOption('--cluster-id <id>', 'cluster that the broker belongs to')
    .requiredOption('--data-dir <dir>', 'directory for its records')
    .option('--listen <host:port>', 'address for other brokers and clients', '127.0.0.1:0')
    .option(
      '--advertise <host[:port]>',
      'address at which other brokers and clients reach this broker (the address of --listen)',
      parseAdvertised,
    )
    .option(
      '--probe-listen <host:port>',
      'address for /livez, /readyz and /metrics; the broker is ready while it has a lease and its copies are in sync',
      parseProbeAddress,
    )
    .option('--tls-dir <dir>', 'directory with ca.crt, tls.crt and tls.key, for mutual TLS at --listen')
    .addOption(
      new Option(
        '--copy-tls <mode>',
        'with --tls-dir: require TLS (default), or also accept brokers and clients without it',
      ).choices(['require', 'accept']),
    )
    .option('--insecure', 'allow a --listen beyond loopback that does not require TLS')
    .option('--zone <zone>', 'zone of the broker (a zone of its own)')
    .option('--max-shards <n>', 'the most copies on the broker (no limit)', parseCount)
    .option('--weight <n>', 'its share of leaders and copies, relative to other brokers (1)', parseCount)
    .option('--label <key=value>', 'label of the broker; repeatable', collectLabels(false))
    .option(
      '--copy-bandwidth <size>',
      'bytes a second for the backlogs of all copies that are not in sync (64MiB)',
      parseSize,
    )
    .option(
      '--copy-rate <n>',
      'records of backlog a second to each copy that is not in sync (no limit)',
      parsePositive,
    )
    .option(
      '--max-shard-size <size>',
      "delete a shard's oldest records beyond this size (keep all)",
      parseSize,
    )
    .option('--seed-records <n>', 'records to append to a shard that opens empty', parseCount, 0)
    .option(
      '--keep-free <size>',
      'disk space that new copies must leave free; below it, health warns (0)',
      parseAnySize,
    )
    .option(
      '--keep-dropped <duration>',
      'how long a copy that the cluster took away stays on disk (24h)',
      parseDuration,
    )
    .option(
      '--delete-kept',
      'delete the copies that a restored cluster could not take; `broker delete-kept` deletes the other kept copies',
    )
    .option(
      '--shutdown-timeout <duration>',
      'how long the broker may take to hand its leaderships over after a signal (20s, at most 5m)',
      parseShutdownTimeout,
    )
    .addOption(new Option('--log-level <level>', 'lowest level to log').choices(LOG_LEVELS).default('info'));
  addConnectionOptions(command).action(() => runBroker(command, environment));
}

function parseAdvertised(text: string): string {
  if (isDialable(text)) return text;
  throw new InvalidArgumentError('it must be a host or host:port that other brokers can dial');
}

function parseProbeAddress(text: string): string {
  if ((parseAddress(text)?.port ?? 0) > 0) return text;
  throw new InvalidArgumentError('it must be host:port, as in 0.0.0.0:7602');
}

function parseShutdownTimeout(text: string): number {
  const ms = parseDuration(text);
  if (ms > MAX_STOPPING_MS) throw new InvalidArgumentError('it must be at most 5m');
  return ms;
}

/**
 * Runs a broker until a signal arrives or it stops itself. It waits three times: for the start, for the first
 * word on its lease, and for the end. A signal or a failure cuts each of these waits short.
 */
async function runBroker(command: CliCommand, environment: CliEnvironment): Promise<void> {
  const options = command.opts<RunOptions>();
  const connection = await resolveConnection(command, environment);
  const {
    id,
    clusterId,
    dataDir,
    listen,
    advertise,
    probeListen,
    copyRate = Infinity,
    seedRecords,
  } = options;
  const { ReferenceBroker } = await import('../../../broker/index.ts');
  const { createLevelDisk } = await import('../../../platform/disk/leveldb-disk.ts');
  const { createLogger } = await import('../../../platform/logging/logger.ts');
  const { waitingForOwnName } = await import('../../../platform/net/own-name.ts');
  const { createSystemRandom } = await import('../../../platform/random.ts');
  const { onUncaughtError } = await import('../../../platform/process/uncaught-errors.ts');
  const { settingsOf } = await import('../../../../placement/model/broker/broker.ts');
  const { logLease } = await import('./lease-log.ts');
  const log = createLogger({ level: options.logLevel, node: id });
  const interrupted = new Promise<string>((resolve) => void environment.onInterrupt(resolve));
  environment.onOutputLost((code) =>
    log.warn({ code }, 'standard output cannot be written; the broker continues without it'),
  );
  const { promise: stopped, resolve: stoppedItself } = Promise.withResolvers<Error>();
  onUncaughtError(stoppedItself);
  const net = waitingForOwnName(environment.net, environment.clock, (reason) => log.warn({}, reason));
  const broker = new ReferenceBroker({
    id,
    clusterId,
    dataDir,
    listen,
    advertise,
    tlsDir: options.tlsDir,
    copyTls: options.copyTls,
    insecure: options.insecure,
    ...connection,
    net,
    controlNet: connection.net,
    // An empty zone counts as none, since a template leaves it empty for a machine without one.
    ...settingsOf({ ...options, zone: options.zone || null }),
    ...(options.label !== undefined && { labels: options.label }),
    copyRate,
    copyBytesPerSecond: options.copyBandwidth,
    maxShardBytes: options.maxShardSize,
    seedRecords,
    keepDroppedMs: options.keepDropped,
    keepFreeBytes: options.keepFree,
    deleteKept: options.deleteKept,
    random: createSystemRandom(),
    disk: createLevelDisk(),
    log,
    onStopped: stoppedItself,
  });
  const start = async (): Promise<{ readonly address: string }> => {
    if (probeListen !== undefined) await net.listen(probeListen, probeListenOptions(broker));
    const started = await broker.start();
    if (advertise === undefined && !isDialable(started.address))
      log.warn({}, `other machines cannot reach this broker at ${started.address}: give --advertise`);
    return started;
  };
  const started = await Promise.race([start(), interrupted, stopped]);
  // The broker has not registered yet, so it has nothing to hand over.
  if (typeof started === 'string')
    return log.info({ signal: started }, 'stopping before the broker is ready');
  const lease = logLease(broker, connection, log);
  const first = await Promise.race([lease.known, interrupted, stopped]);
  // The line `ready` is for scripts, so it is left out if the start has failed or the cluster refuses the broker.
  if (!(started instanceof Error) && !isRefusal(first))
    environment.out(`ready broker=${id} listen=${started.address}\n`);
  const reason = await Promise.race([interrupted, stopped]);
  lease.stop();
  if (typeof reason === 'string') {
    log.info({ signal: reason }, 'stopping');
    await broker.close({ timeoutMs: options.shutdownTimeout });
    const [gaveUp] = broker.gaveUp;
    if (gaveUp !== undefined) throw new CliExit(ERRORS[gaveUp.code].exit);
    return;
  }
  // The broker has stopped itself.
  if (isRefusal(reason)) throw reason;
  const fields = reason instanceof EvenkeelError ? { code: reason.code } : {};
  log.fatal(fields, `the broker stops: ${reason.message}`);
  throw new CliExit(EXIT_STOPPED_ITSELF);
}

/**
 * Whether the broker stopped for a usage error or because another process replaced it. The command reports
 * those like any other error.
 */
function isRefusal(reason: unknown): boolean {
  return reason instanceof EvenkeelError && ERRORS[reason.code].exit !== EXIT_STOPPED_ITSELF;
}
