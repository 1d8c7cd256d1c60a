import { connect } from 'node:net';
import type { Backup } from '../../../backup/index.ts';
import { idProblem, quote } from '../../../command/names.ts';
import { EvenkeelError } from '../../../errors.ts';
import { parseAddress } from '../../../platform/net/address.ts';
import type { CliCommand } from '../../framework/command.ts';
import type { CliEnvironment } from '../../framework/environment.ts';
import { outputOption } from '../../framework/output/output.ts';
import { print } from '../../framework/output/print.ts';
import { placeOf, readBackup } from './files.ts';

const PROBE_MS = 2_000;

interface Options {
  readonly dataDir: string;
  readonly nodeId?: string;
  readonly peerAddress?: string;
  readonly force?: boolean;
}

/** Defines `restore`, which makes the first node of a new quorum from a backup. */
export function defineRestore(command: CliCommand, environment: CliEnvironment): void {
  command
    .argument('<path>', 'the backup; - is standard input')
    .example('restore cluster.backup --data-dir /var/lib/evenkeel --node-id n1')
    .requiredOption('--data-dir <dir>', 'an empty directory for the first node')
    .option('--node-id <id>', 'the id of that node; by default the member that made the backup');
  addSharedOptions(command).action(async (path: string, options: Options) => {
    const { restoreDirectory } = await import('../../../backup/index.ts');
    const backup = await readBackup(path);
    const founder = await checkedFounder(backup, options);
    const revision = await restoreDirectory(
      backup,
      founder,
      await placeOf(options.dataDir, 'write', environment),
    ).catch(async (error: unknown) => {
      if (!(error instanceof EvenkeelError) || error.code !== 'already_exists') throw error;
      const advice = await usedDirectoryAdvice(options.dataDir, backup, environment);
      throw new EvenkeelError(error.code, `${error.message}. ${advice}`);
    });
    await warnOfBackup(backup, environment);
    report(command, environment, backup, { ...founder, revision });
  });
}

/** Defines `recover`, which makes the last node of a lost quorum the first of a new one. */
export function defineRecover(command: CliCommand, environment: CliEnvironment): void {
  command
    .example('recover --data-dir /var/lib/evenkeel')
    .requiredOption('--data-dir <dir>', 'the directory of the stopped node');
  addSharedOptions(command).action(async (options: Options) => {
    const { backupOfDirectory, decodeBackup, recoverDirectory } = await import('../../../backup/index.ts');
    const { dataDir } = options;
    const backup = decodeBackup(
      await backupOfDirectory(await placeOf(dataDir, 'read', environment)),
      dataDir,
    );
    const founder = await checkedFounder(backup, options);
    const { revision, saved } = await recoverDirectory(
      founder.address,
      await placeOf(dataDir, 'write', environment),
    );
    environment.note(`saved the state from before in ${saved}\n`);
    await warnOfBackup(backup, environment);
    report(command, environment, backup, { ...founder, revision });
  });
}

/**
 * Returns advice for a directory that is not empty. It recommends `recover` only if the directory is known to
 * be newer than the backup.
 */
async function usedDirectoryAdvice(
  directory: string,
  backup: Backup,
  environment: CliEnvironment,
): Promise<string> {
  const { backupOfDirectory, decodeBackup } = await import('../../../backup/index.ts');
  const { knowsDisks } = await import('../../../command/index.ts');
  const found = await backupOfDirectory(await placeOf(directory, 'read', environment)).then(
    (file) => decodeBackup(file, directory).state,
    () => null,
  );
  if (found === null)
    return 'If an earlier restore was interrupted there, empty the directory and repeat the command';
  const { lineage, restore } = found.origin;
  const { origin, revision } = backup.state;
  if (lineage !== undefined && lineage === origin.lineage && found.revision > revision)
    return `It has revision ${found.revision} of this cluster, and the backup only ${revision}, so \`evenkeel recover\` loses less`;
  const what =
    restore !== undefined
      ? 'was restored already, or its restore was interrupted'
      : knowsDisks(found)
        ? "is not newer than the backup, or is another cluster's"
        : 'has a cluster without brokers';
  return `It ${what}: to restore this backup, move the directory aside and repeat the command`;
}

/** Warns of the effects of a restore that cause no error, such as revoked tokens that work again. */
async function warnOfBackup({ state }: Backup, environment: CliEnvironment): Promise<void> {
  const { hasNarrowEpochs } = await import('../../../state/index.ts');
  environment.note(
    'warning: revoked tokens work again if this state is older than their revocation, and newer tokens are lost: check `evenkeel security token list`\n',
  );
  if (hasNarrowEpochs(state))
    environment.note(
      'warning: a restored cluster has epochs of 15 digits: give them 64 bits in your own stores before you start it\n',
    );
  if (state.brokers.size === 0)
    environment.note(
      'warning: this state has no brokers, so it may be of a cluster that formed empty. Brokers bring their streams back, but ' +
        'only an older backup has their settings\n',
    );
}

function addSharedOptions(command: CliCommand): CliCommand {
  return command
    .option('--peer-address <host:port>', 'where other nodes reach this one; by default as before')
    .option('--force', 'go on although something listens at the address of an old member')
    .addOption(outputOption());
}

async function checkedFounder(
  { header }: Backup,
  { nodeId = header.member, peerAddress, force }: Options,
): Promise<{ nodeId: string; address: string }> {
  const members = new Map(Object.entries(header.members));
  const problem = idProblem('node id', nodeId);
  if (problem !== null) throw new EvenkeelError('invalid_argument', problem);
  const address = peerAddress ?? members.get(nodeId);
  if (address === undefined)
    throw new EvenkeelError('invalid_argument', `${nodeId} was not a member: give its --peer-address`);
  if ((parseAddress(address)?.port ?? 0) === 0)
    throw new EvenkeelError('invalid_argument', `the peer address ${quote(address)} is not host:port`);
  if (force !== true) await checkStopped(members);
  return { nodeId, address };
}

/**
 * Refuses if any member of the old cluster still listens, since two quorums would grant leases for the same
 * shards.
 */
async function checkStopped(members: ReadonlyMap<string, string>): Promise<void> {
  const probes = [...members].map(async ([id, address]) =>
    (await listens(address)) ? [`${id} at ${address}`] : [],
  );
  const running = (await Promise.all(probes)).flat();
  if (running.length === 0) return;
  throw new EvenkeelError(
    'refused',
    `members of the cluster still run: ${running.join(', ')}. If they have a quorum, use \`evenkeel member replace\` ` +
      'for the others. If not, stop them first. Nothing was changed',
  );
}

/** Whether something listens at the address. It only opens a TCP connection, so it needs no certificate. */
function listens(address: string): Promise<boolean> {
  const target = parseAddress(address);
  if (target === null) return Promise.resolve(false);
  const socket = connect({ ...target, signal: AbortSignal.timeout(PROBE_MS) });
  return new Promise<boolean>((resolve) => {
    socket.once('connect', () => resolve(true)).on('error', () => resolve(false));
  }).finally(() => socket.destroy());
}

function report(
  command: CliCommand,
  environment: CliEnvironment,
  { header: { clusterId }, state }: Backup,
  made: { readonly nodeId: string; readonly address: string; readonly revision: number },
): void {
  const text = (): string =>
    [
      `${made.nodeId} at ${made.address} is now the only member of cluster ${clusterId}, with the state of revision ${state.revision}`,
      'Start it. Then start each other node on an empty directory, and run `evenkeel member add` for it.',
      'Run this command on no other node: that would make a second quorum.',
      'The node waits until old leases have ended, 20 s by default. Then the brokers return by themselves: `evenkeel cluster health` names those that shards still wait for. Start any that have exited.',
    ].join('\n');
  print(command, environment, { data: { clusterId, ...made, fromRevision: state.revision }, text });
}
