import { buffer } from 'node:stream/consumers';
import { Option } from 'commander';
import { EvenkeelError } from '../../../errors.ts';
import { writeWholeFile } from '../../../platform/disk/whole-file.ts';
import { bytesText } from '../../../platform/text/byte-sizes.ts';
import { parsePositive } from '../../framework/arguments.ts';
import { clusterCommand, type Session } from '../../framework/cluster-command.ts';
import type { CliCommand } from '../../framework/command.ts';
import { OUTPUT_FAILED, type CliEnvironment } from '../../framework/environment.ts';
import { outputOption } from '../../framework/output/output.ts';
import { print } from '../../framework/output/print.ts';
import { CliExit } from '../../framework/run.ts';
import { readBackup } from './files.ts';
import { fromCluster, fromDirectory } from './sources.ts';

/** A backup is readable only by its owner, since it has the verifiers of tokens. */
const FILE_MODE = 0o600;

interface BackupOptions {
  readonly local?: boolean;
  readonly dataDir?: string;
  readonly keep?: number;
}

/** Defines `backup FILE`, which is short for `backup create FILE`, and `backup verify FILE`. */
export function defineBackup(noun: CliCommand, environment: CliEnvironment): void {
  noun.example('backup cluster.backup', 'backup verify cluster.backup');
  const create = noun
    .command('create <path>')
    .description('write a backup; - is standard output. The word `create` may be left out')
    .example(
      'backup create cluster.backup',
      'backup create cluster.backup --data-dir /var/lib/evenkeel',
      'backup create backups --keep 48',
    )
    .option(
      '--keep <n>',
      'the path is a folder: add a verified backup to it, and keep the latest n',
      parsePositive,
    )
    .option('--local', 'take the state of the node that answers, without a quorum; it may be behind')
    .addOption(
      new Option('--data-dir <dir>', 'read the directory of a stopped node instead').conflicts('local'),
    );
  noun.defaultVerb = create;
  clusterCommand(create, environment, (session, options: BackupOptions, [path = '']) =>
    writeBackup(session, path, options),
  );
  const verify = noun
    .command('verify <path>')
    .description('check a backup and say what it has, without a cluster; - is standard input')
    .example('backup verify cluster.backup')
    .addOption(outputOption());
  verify.action(async (path: string) => {
    const { header, state } = await readBackup(path);
    const { clusterId, member, release, createdAtMs } = header;
    const counts = {
      brokers: state.brokers.size,
      resources: state.resources.size,
      shards: state.shardCount,
      tokens: state.tokens.size,
      events: state.history.size,
    };
    const text = (): string =>
      [
        `a backup of cluster ${clusterId} at revision ${state.revision}`,
        `made from ${member} at ${new Date(createdAtMs).toISOString()} by release ${release}`,
        Object.entries(counts)
          .map(([name, count]) => `${name}: ${count}`)
          .join(', '),
        'no damage found',
      ].join('\n');
    const data = { clusterId, member, release, createdAtMs, revision: state.revision, ...counts };
    print(verify, environment, { data, text });
  });
}

async function writeBackup(session: Session, path: string, options: BackupOptions): Promise<void> {
  const { client, environment, format } = session;
  const { local, dataDir, keep } = options;
  if (path === '-' && keep !== undefined) throw new EvenkeelError('usage', '--keep needs a folder, not -');
  if (path === '-' && (environment.terminal || (format !== 'table' && format !== 'wide')))
    throw new EvenkeelError('usage', 'a backup is binary: with -, redirect standard output and leave out -o');
  const { member, revision, parts, confirm } =
    dataDir === undefined
      ? await fromCluster(client, local === true)
      : await fromDirectory(dataDir, environment);
  let bytes = 0;
  async function* counted(): AsyncGenerator<Uint8Array, void> {
    for await (const part of parts) {
      bytes += part.length;
      yield part;
    }
  }
  let file: string | undefined;
  if (keep !== undefined) {
    const { storeInRotation } = await import('./rotation.ts');
    const onSpared = (old: string): void =>
      environment.note(`${old} stays: no later backup continues it. Delete it once you no longer need it\n`);
    const rotation = { folder: path, keep, mode: FILE_MODE, nowMs: environment.clock.wallNow(), onSpared };
    file = await storeInRotation(await buffer(counted()), rotation);
  } else if (path === '-') await writeToOutput(counted(), environment);
  else {
    const { replacing } = await import('./rotation.ts');
    await writeWholeFile(path, replacing(path, counted()), FILE_MODE);
  }
  await confirm().catch((error: unknown) => {
    if (!(error instanceof EvenkeelError)) throw error;
    environment.note(`warning: the backup is stored, but ${member} has not counted it: ${error.message}\n`);
  });
  const place = file === undefined ? '' : ` in ${file}`;
  session.done(`backed up revision ${revision} of ${member}: ${bytesText(bytes)}${place}`, {
    member,
    revision,
    bytes,
    ...(file !== undefined && { file }),
  });
}

/**
 * Writes a backup to standard output. Unlike other commands, it fails if the reader goes away, since the
 * backup is then not stored.
 */
async function writeToOutput(parts: AsyncIterable<Uint8Array>, environment: CliEnvironment): Promise<void> {
  let failure: string | undefined;
  environment.onOutputLost((code) => (failure = code));
  for await (const part of parts) {
    if (failure !== undefined) break;
    environment.out(part);
  }
  await environment.flush();
  if (failure === undefined) return;
  environment.note(`error: cannot write the output: ${failure}; the backup is not complete\n`);
  throw new CliExit(OUTPUT_FAILED);
}
