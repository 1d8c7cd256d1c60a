// Stands in front of an HTTP server, and is its worker. The library has all rules about shards, leases and requests.
import { setFlagsFromString } from 'node:v8';
import { joinCluster, type Worker } from '../client/index.ts';
import { EvenkeelError } from '../errors.ts';
import { isDialable, parseAddress, withPortOf } from '../platform/net/address.ts';
import { describeThrown } from '../platform/thrown.ts';
import { unawaited } from '../platform/unawaited.ts';
import { within } from '../platform/waits.ts';
import { answerBrokerCheck } from './broker-check.ts';
import { Certificates } from './certificates.ts';
import { PROGRAM_HOST, SIDECAR_VARIABLE } from './contract.ts';
import { startFamily, type Family } from './family.ts';
import { Front } from './front.ts';
import type { SidecarOptions } from './options.ts';
import { claimProgram, findPorts, listen } from './ports.ts';
import { createProbeServer } from './probes.ts';
import { Program } from './program.ts';
import { ShardHooks, type Opening } from './shard-hooks.ts';
import { greet } from './start-check.ts';

/** A program that ends closes its port first. Its exit code says more, and follows within this time. */
const EXIT_MS = 50;
/** The sidecar gives the hook `close` up this much earlier than the library would, ms. */
const CLOSE_MARGIN_MS = 10;

/**
 * Starts or finds the program, joins the cluster and serves. From then on the sidecar ends the process by itself.
 *
 * @returns the address at which it listens
 * @throws {EvenkeelError} if the program or an option is refused, or the sidecar cannot join
 */
export async function startSidecar(options: SidecarOptions): Promise<string> {
  const { clock, command, limits, probeListen, tlsDir } = options;
  // During the first burst, V8 takes the objects of requests for long-lived ones, and creates all later ones in its old
  // generation. That makes each request a third dearer for good.
  setFlagsFromString('--no-allocation-site-pretenuring');
  const certificates = tlsDir === undefined ? null : new Certificates(tlsDir, clock);
  let serving: Worker<string, Opening> | null = null;
  if (probeListen !== undefined)
    await listen(
      createProbeServer(() => serving),
      probeListen,
      '--probe-listen',
    );
  // The server listens only once the sidecar has joined. Until then, other sidecars are refused, and so try again.
  const [address = '', own = `${PROGRAM_HOST}:${options.programPort}`] = await findPorts({
    '--listen': options.listen,
    ...(command.length > 0 && { '--program-port': `${PROGRAM_HOST}:${options.programPort}` }),
  });
  const { port } = parseAddress(own)!;
  await claimProgram(port);
  const origin = `${certificates === null ? 'http' : 'https'}://${withPortOf(options.advertise ?? address, address)}`;
  // The certificate names the advertised host. Without one, the program needs no route to that host, which may be behind NAT.
  const near =
    certificates === null
      ? `http://${isDialable(address) ? address : withPortOf(PROGRAM_HOST, address)}`
      : origin;
  const variables = { HOST: PROGRAM_HOST, PORT: `${port}`, [SIDECAR_VARIABLE]: near };
  const family =
    command.length === 0 ? null : await startFamily(options.worker.id, command, variables, clock);
  const ended = family?.ended.then((how) => new Error(how)) ?? new Promise<never>(() => {});

  const greeting = await unless(ended, greet(port, clock, limits.startMs));
  const program = new Program(port, greeting, family?.pid, clock, limits);
  const lost = Promise.race([
    ended,
    program.lost.then((cause) => within(clock, EXIT_MS, ended, () => cause)),
  ]);
  const hooks = new ShardHooks(program);
  await unless(lost, hooks.closeLeftovers(family === null ? options.shards : 1));

  const worker = await unless(lost, join(options, origin, program, hooks));
  let isEnding = false;
  unawaited(lost.then((cause) => isEnding || giveUp(cause, family, options)));
  await listen(new Front(worker, program, certificates, options).server, address, '--listen');
  serving = worker;
  worker.exitOnSignal({
    ...options.exit,
    signals: ['SIGTERM', 'SIGINT', 'SIGHUP'],
    onExit: () => {
      isEnding = true;
      program.stopWatching();
      return family?.terminate();
    },
  });
  answerBrokerCheck(worker);
  return address;
}

function join(
  { worker, clock, resource, shards, command, limits, note }: SidecarOptions,
  address: string,
  program: Program,
  hooks: ShardHooks,
): Promise<Worker<string, Opening>> {
  // The hook stores nothing, so a shard that leaves without it has lost nothing, and the library must not say so.
  const close = async (opening: Opening): Promise<void> => {
    const late = (): Promise<never> =>
      Promise.reject(new Error('it has not answered in time (--close-timeout)'));
    await within(clock, limits.closeMs - CLOSE_MARGIN_MS, hooks.close(opening), late).catch(
      (cause: unknown) =>
        note(
          `the shard ${opening.shard} leaves although the hook close has failed: ${describeThrown(cause)}`,
        ),
    );
  };
  return joinCluster({
    ...worker,
    clock,
    address,
    resources: { [resource]: { shards } },
    // The end of this process proves nothing about a program that it has not started.
    reportDeath: command.length > 0,
    activateMs: limits.openMs,
    saveMs: limits.closeMs,
    check: () => program.check(),
    onActivate: (shard) => hooks.open(shard),
    onDeactivate: ({ state }) => close(state),
    onError: ({ message, data }) => {
      if (data['reason'] !== 'not_saved') note(`evenkeel: worker ${worker.id}: ${message}`);
    },
  });
}

/** Settles like the work, unless the program is lost first. */
function unless<T>(lost: Promise<Error>, work: Promise<T>): Promise<T> {
  const refused = lost.then(({ message }) => Promise.reject(new EvenkeelError('unavailable', message)));
  return Promise.race([work, refused]);
}

/** Ends this sidecar like a crash, since a lost program can take no part in a hand-over. */
function giveUp(cause: Error, family: Family | null, { note }: SidecarOptions): void {
  if (family === null && !(cause instanceof EvenkeelError)) {
    note(`${cause.message}; the sidecar begins again, and its shards wait for the end of its lease`);
    process.execve!(process.execPath, [process.execPath, ...process.execArgv, ...process.argv.slice(1)]);
  }
  note(`error: ${cause.message}`);
  // The library tells the cluster of an uncaught error, so that health and history show the cause.
  process.once('uncaughtException', () => process.exit(1));
  process.nextTick(() => {
    throw cause;
  });
}
