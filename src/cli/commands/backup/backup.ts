import { Option } from 'commander';
import type { AdminClient } from '../../../client/index.ts';
import { EvenkeelError } from '../../../errors.ts';
import { writeWholeFile } from '../../../platform/disk/whole-file.ts';
import { bytesText } from '../../../platform/text/byte-sizes.ts';
import { clusterCommand, type Session } from '../../framework/cluster-command.ts';
import type { CliCommand } from '../../framework/command.ts';
import type { CliEnvironment } from '../../framework/environment.ts';
import { outputOption } from '../../framework/output/output.ts';
import { print } from '../../framework/output/print.ts';
import { placeOf, readBackup } from './files.ts';

/** A backup has the verifiers of tokens. */
const FILE_MODE = 0o600;

interface BackupOptions {
  readonly local?: boolean;
  readonly dataDir?: string;
}

interface Source {
  readonly member: string;
  readonly revision: number;
  readonly parts: Iterable<Uint8Array> | AsyncIterable<Uint8Array>;
}

/** Defines `backup FILE`, which is short for `backup create FILE`, and `backup verify FILE`. */
export function defineBackup(noun: CliCommand, environment: CliEnvironment): void {
  noun.example('backup cluster.backup', 'backup verify cluster.backup');
  const create = noun
    .command('create <path>')
    .description('write a backup; - is standard output. The word `create` may be left out')
    .example('backup create cluster.backup', 'backup create cluster.backup --data-dir /var/lib/evenkeel')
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

async function writeBackup(session: Session, path: string, { local, dataDir }: BackupOptions): Promise<void> {
  const { client, environment, format } = session;
  if (path === '-' && (environment.terminal || (format !== 'table' && format !== 'wide')))
    throw new EvenkeelError('usage', 'a backup is binary: with -, redirect standard output and leave out -o');
  const { member, revision, parts } =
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
  if (path === '-') for await (const part of counted()) environment.out(part);
  else await writeWholeFile(path, counted(), FILE_MODE);
  session.done(`backed up revision ${revision} of ${member}: ${bytesText(bytes)}`, {
    member,
    revision,
    bytes,
  });
}

async function fromCluster(client: AdminClient, isLocal: boolean): Promise<Source> {
  const { checkedParts } = await import('../../../backup/index.ts');
  const { member, backupId, revision } = await client
    .call('backup.begin', { consistency: isLocal ? 'local' : 'linearizable' })
    .catch(suggestLocal(isLocal));
  async function* chunks(): AsyncGenerator<Uint8Array, void> {
    for (let chunk = 0; ; chunk++) {
      const { data, done } = await client.call('backup.read', {
        member,
        backupId,
        chunk,
        consistency: 'local',
      });
      yield Buffer.from(data, 'base64');
      if (done) return;
    }
  }
  return { member, revision, parts: checkedParts(chunks()) };
}

async function fromDirectory(directory: string, environment: CliEnvironment): Promise<Source> {
  const { backupOfDirectory, decodeBackup } = await import('../../../backup/index.ts');
  const file = await backupOfDirectory(await placeOf(directory, 'read', environment));
  const { header, state } = decodeBackup(file, directory);
  return { member: header.member, revision: state.revision, parts: [file] };
}

/** Returns a handler that adds the way out to the error of a read that has found no quorum. */
export function suggestLocal(isLocal: boolean): (error: unknown) => never {
  return (error) => {
    if (isLocal || !(error instanceof EvenkeelError) || error.code !== 'no_leader') throw error;
    throw new EvenkeelError(error.code, `${error.message}. Without a quorum, add --local`, error.data);
  };
}
