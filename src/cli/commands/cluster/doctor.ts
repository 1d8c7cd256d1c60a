import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import type { BrokerContent } from '../../../broker/index.ts';
import { EvenkeelError } from '../../../errors.ts';
import type { MemberContent } from '../../../log/index.ts';
import { bytesText } from '../../../platform/text/byte-sizes.ts';
import { diskError, isSystemRefusal, reasonOf } from '../../../platform/disk/errors.ts';
import { createSystemRandom } from '../../../platform/random.ts';
import type { CliEnvironment } from '../../framework/environment.ts';
import { outputOption } from '../../framework/output/output.ts';
import { CliExit } from '../../framework/run.ts';
import type { CliCommand } from '../../framework/command.ts';
import { print } from '../../framework/output/print.ts';

/** The exit code if the directory is damaged or void: that of a node or broker that is started on it. */
const DAMAGED = 70;

interface Diagnosis {
  readonly kind: 'node' | 'broker';
  readonly clusterId: string;
  readonly id: string;
  /** What is wrong and what to do, or `null` if the directory is intact. */
  readonly problem: string | null;
  /** The directory's contents, or `null` if there is a problem. */
  readonly content: MemberContent | BrokerContent | null;
}

/** Defines `doctor`, which checks the data directory of a node or broker without changing it. */
export function defineDoctor(command: CliCommand, environment: CliEnvironment): void {
  command
    .argument('<dir>')
    .example('doctor /var/lib/evenkeel')
    .addOption(outputOption())
    .action(async (directory: string) => {
      const found = await examine(directory).catch((error: unknown) => {
        // A refusal by the system becomes `invalid_argument`, since the exit code of `disk_failed` would tell
        // a script that the directory is damaged.
        throw isSystemRefusal(error) ? new EvenkeelError('invalid_argument', reasonOf(error)) : error;
      });
      print(command, environment, { data: found, text: () => diagnosisText(found) });
      if (found.problem !== null) throw new CliExit(DAMAGED);
    });
}

async function examine(directory: string): Promise<Diagnosis> {
  const isDirectory = await stat(directory).then(
    (found) => found.isDirectory(),
    (error: unknown) => {
      if (isSystemRefusal(error)) throw diskError(error, `cannot open ${directory}`);
      return false;
    },
  );
  if (!isDirectory) throw new EvenkeelError('not_found', `no such directory: ${directory}`);
  const { createReadOnlyDisk } = await import('../../../platform/disk/read-only-disk.ts');
  const { inspectDataDirectory } = await import('../../../log/index.ts');
  const { inspectBrokerDirectory } = await import('../../../broker/index.ts');
  const { readGroup } = await import('../../../node/index.ts');
  const { upgradeNodeDirectory: upgrade } = await import('../../../upgrade/index.ts');
  const disk = createReadOnlyDisk();
  const random = createSystemRandom();
  const member = await inspectDataDirectory({ disk, directory, random, upgrade });
  if (member !== null) {
    const { clusterId, memberId: id } = member.identity;
    return diagnose({ kind: 'node', clusterId, id }, async () => {
      const content = await member.check();
      const group = join(directory, 'group.json');
      if (content.lastIndex > 0 && (await readGroup(disk, group)) === null)
        throw new EvenkeelError('corrupt', `${group} is missing, but the directory has a log`);
      return content;
    });
  }
  const broker = await inspectBrokerDirectory(disk, directory, random);
  if (broker !== null) {
    const { clusterId, broker: id } = broker.identity;
    return diagnose({ kind: 'broker', clusterId, id }, () => broker.check());
  }
  throw new EvenkeelError(
    'not_found',
    `${directory} is not the data directory of a node or broker: it has neither identity.json nor broker.json`,
  );
}

async function diagnose(
  whose: Pick<Diagnosis, 'kind' | 'clusterId' | 'id'>,
  check: () => Promise<MemberContent | BrokerContent>,
): Promise<Diagnosis> {
  try {
    return { ...whose, problem: null, content: await check() };
  } catch (error) {
    const isProblem = error instanceof EvenkeelError && ['corrupt', 'old_directory'].includes(error.code);
    if (!isProblem) throw error;
    return { ...whose, problem: error.message, content: null };
  }
}

function diagnosisText({ kind, clusterId, id, problem, content }: Diagnosis): string {
  const whose = `the data directory of ${kind} ${id} in cluster ${clusterId}`;
  if (content === null) return `${whose}\n${problem}`;
  return [
    whose,
    ...('shards' in content ? brokerLines(content) : memberLines(content)),
    ...(content.migrates ? ['release 0.0.0 wrote it: the next start migrates it'] : []),
    'no damage found',
  ].join('\n');
}

function brokerLines({ shards, records, dropped }: BrokerContent): string[] {
  const asideLines = (label: string, logs: BrokerContent['dropped']): string[] =>
    logs.length === 0
      ? []
      : [
          `${label}: ${logs.length}, records: ${logs.reduce((sum, { start = 0, end }) => sum + end - start, 0)}`,
        ];
  return [
    `shards: ${shards}, records: ${records}`,
    ...asideLines(
      'dropped copies',
      dropped.filter(({ kept }) => !kept),
    ),
    ...asideLines(
      'copies kept until you delete them',
      dropped.filter(({ kept }) => kept),
    ),
  ];
}

function memberLines({ starts, term, votedFor, snapshot, entries, lastIndex }: MemberContent): string[] {
  const covers = snapshot && `a snapshot of entries 1 to ${snapshot.index}, ${bytesText(snapshot.bytes)}`;
  return [
    `starts: ${starts}, term: ${term}, vote: ${votedFor ?? 'none'}`,
    covers ?? 'no snapshot',
    entries === 0 ? 'no entries after it' : `entries ${lastIndex - entries + 1} to ${lastIndex}`,
  ];
}
